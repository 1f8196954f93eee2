// This node's part in a rebalance: it obtains the ranges that the newest layout gives it, its *incoming*
// ranges.
//
// During a rebalance two layouts are active (layout/layouts.h). Reads use the old one, and writes need a
// quorum in both. Each node reports two steps to the others: that it is *ready* (its *ack*), and that it has
// *synced*. Reads switch to the new layout when the nodes have synced. Then the rebalance ends, and
// range_cleanup.h erases what has moved away.
//
//   1. Checking           A node that joins again waits to hear whether its leftover rows are suspect
//                         (replica/replica_state.h).
//   2. Clearing           If they are, it erases them in its incoming ranges, or everywhere if it joins. They
//                         may hold deleted values. Trusted rows stay, because they may be the last copies,
//                         and so do all rows of orphaned ranges (replica/orphans.h).
//   3. Saving readiness   It saves that the clearing is over, so that a restart does not erase new writes.
//   4. Awaiting acks      It is ready, and accepts writes in those ranges. It waits until so many members are
//                         ready that no write can reach a quorum under the old layout alone.
//   5. Fetching           It copies the ranges (range_fetcher.h), and saves its progress as it goes.
//   6. Saving completion  It saves that all ranges are here.
//   7. Synced             The ranges are complete, and it can serve reads from them.
#pragma once

#include <optional>
#include <vector>

#include "server/core/message/request_router.h"
#include "server/core/movement/range_fetcher.h"
#include "server/core/movement/span_eraser.h"

namespace gyre {

// Invariant: the ReplicaState has the incoming ranges as clearing in stages 1 to 3, as pending in stages 4 to
// 6, and as normal in stage 7. Without a rebalance, the node is in stage 7. Not thread-safe.
class Rebalance final : public BackgroundJob {
 public:
  // `saved` is what the last run left on disk. The references must outlive this.
  Rebalance(Replica& replica, Exchange& exchange, Streams& streams, RequestRouter& router, MoveState saved);

  void Tick(const Turn& turn) override;
  std::optional<Instant> next_deadline() const override;
  void OnReplicasChanged(const Turn& turn) override;
  void OnLayoutsChanged(const Turn& turn) override;
  void OnPageRead(const Turn& turn, OpId op, peer::FetchPageReply& page) override {
    eraser_.OnPageRead(turn, op, page);
  }
  void OnErased(const Turn& turn, const RowErased& answer) override { eraser_.OnErased(turn, answer); }
  void OnRepairEnded(const Turn& turn, const RepairOutcome& outcome) override;
  void OnStreamNews(const Turn& turn, const Streams::News& news);
  // A batch with Outbox::moves has ended.
  void OnCommitted(const Turn& turn, bool ok);
  // An operator pauses, resumes or limits the copying.
  void OnControl(const Turn& turn, const ControlMoves& control);

  bool ready() const { return stage_ >= Stage::kAwaitingAcks; }
  bool synced() const { return stage_ >= Stage::kSynced; }
  // False while it waits for acks, or for replicas that are down.
  bool advances() const { return all_acked_ && !fetcher_.is_stalled(); }
  const std::vector<MoveTask>& tasks() const { return fetcher_.tasks(); }
  bool running(size_t task) const { return fetcher_.running(task); }
  const MoveControl& control() const { return saved_.control; }

 private:
  static constexpr Duration kSavePausePerTask{50};

  // The stages follow each other in this order. A restart or a new rebalance begins at kChecking, or at the
  // stage that was saved. A keyspace that is created meanwhile can lead back to kFetching.
  enum class Stage : uint8_t {
    kChecking,
    kClearing,
    kSavingReadiness,
    kAwaitingAcks,
    kFetching,
    kSavingCompletion,
    kSynced,
    kEndedWhileSaving,  // As kSynced, but the rebalance has ended before stage 3 or 6 was durable.
  };

  // The stages.
  void Begin(const Turn& turn);
  void Advance(const Turn& turn);
  void BeginClearing(const Turn& turn);
  void EndFinishedTasks(const Turn& turn);
  void Enter(Stage stage);
  Stage FetchStage() const { return all_acked_ ? Stage::kFetching : Stage::kAwaitingAcks; }
  bool is_saving() const {
    return stage_ == Stage::kSavingReadiness || stage_ == Stage::kSavingCompletion ||
           stage_ == Stage::kEndedWhileSaving;
  }
  bool MayFetch() const { return stage_ == Stage::kFetching && !saved_.control.paused; }
  bool MayErase() const { return !eraser_.done() && !eraser_.awaits_disk(); }

  // The tasks.
  void PlanTasks(const Turn& turn);
  MoveProgress ProgressOfNewTasks(bool keyspaces_changed) const;
  void FollowKeyspaces(const Turn& turn);
  std::vector<KeySpan> IncomingSpans() const;
  void AdoptOrphans(const Turn& turn);

  // The state on disk.
  void NoteProgress(const Turn& turn);
  void Save(const Turn& turn);
  void SaveSoon(const Turn& turn);

  Replica& replica_;
  OpSequence ids_;
  Stage stage_ = Stage::kChecking;
  RangeFetcher fetcher_;
  ErasePace pace_;
  SpanEraser eraser_;
  KeySpans orphans_;                        // Among the incoming ranges.
  std::optional<Timestamp> orphans_until_;  // Orphans::until_cut, once they are adopted.
  MoveState saved_;                         // As last handed to the disk, or about to be.
  Instant save_at_;                         // Progress is not saved before.
  bool has_unsaved_progress_ = false;
  // Of the newest layout.
  uint64_t epoch_ = 0;
  size_t dead_nodes_ = 0;
  bool all_acked_ = false;
};

}  // namespace gyre
