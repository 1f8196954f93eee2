// The replica's half of the protocol: rows that peers (this node among them) store and fetch, and what is
// durable.
#pragma once

#include <absl/status/status.h>
#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "server/core/base/headroom.h"
#include "server/core/layout/key_span.h"
#include "server/core/message/message.h"
#include "server/core/message/turn.h"
#include "server/core/replica/disk_admission.h"
#include "server/core/replica/expected_hints.h"
#include "server/core/replica/hint_accounting.h"
#include "server/core/replica/merge_policy.h"
#include "server/core/replica/recent_writes.h"
#include "server/core/replica/replica_state.h"
#include "server/core/replica/row_cuts.h"
#include "server/core/replica/row_table.h"
#include "server/core/replica/span_probes.h"
#include "server/core/replica/watermarks.h"
#include "storage/causal/actor_clock.h"

namespace gyre {

class Replica {
 public:
  // `stored` is what the last run left on disk.
  Replica(const NodeLimits& limits, Headroom& headroom, ActorClock clock, const CutMarks& stored,
          ReplicaState state)
      : headroom_(headroom),
        drift_ms_(limits.drift_ms),
        slow_(limits.slow),
        hints_(limits.hint_bytes),
        state_(std::move(state)),
        watermarks_(stored, state_.refilling()),
        rows_(limits.row_cache_bytes),
        clock_(clock) {}

  // Before the first row is stored.
  void Begin(const Turn& turn) {
    recent_.Begin(turn.now.steady);
    attempts_.Begin(turn.now.steady);
  }
  // A retry will be told of this attempt (coordinator/write_retry.h).
  void RememberAttempt(const Turn& turn, const peer::Attempt& attempt) {
    if (attempt.witnesses != 0) attempts_.Add(attempt, turn.now.steady);
  }

  // `input` holds the message of the type that the name says.
  void StoreRow(const Turn& turn, FromPeer&& input);
  void FetchRow(const Turn& turn, FromPeer&& input);
  void FetchPage(const Turn& turn, FromPeer input) const;

  // Asks the disk for a page. Its rows are read some time later, and arrive later still. A page under a cut
  // says that what it lacks below that cut was deleted, so it gets the cut of now: a later one may cover rows
  // that came after it was read.
  void ReadPage(const Turn& turn, PageRequest request) const;
  // False when what this node is to hold has changed since: it may have erased rows that the cut covers.
  bool IsCurrent(const PageRequest& request) const { return request.state_version == state_.version(); }

  // To be told of each part in a client's call that this node answers: `since`, as FromPeer::arrived.
  void NoteTime(const Turn& turn, RequestId request, SlowRow::Work work, std::string_view row_key,
                Instant since, absl::StatusCode code) const {
    if (since == Instant() || request.op == 0 || KindOf(request.op) != OpKind::kCall) return;
    // While this node receives a stream, its stores wait behind large batches. But the other replicas make
    // the quorum, so clients do not wait. A refusal is quick, and no sign that all is well.
    if (state_.all_complete() && code == absl::StatusCode::kOk) headroom_.PartEnded(turn.now.steady - since);
    if (slow_ == Duration() || turn.now.steady - since < slow_) return;
    turn.out.slow.push_back(SlowRow{request, work, std::string(row_key), turn.now.steady - since, code});
  }

  // A batch ended, well or badly. Tells those who asked.
  void Committed(const Turn& turn, gyre::Committed batch);

  // Puts the clock's state on its way to disk when that is due.
  void PersistClock(const Turn& turn, Timestamp bound = {});
  // True once after the clock's state came back from disk: what waits for it should be tried again.
  bool TakeClockAdvanced() { return std::exchange(clock_advanced_, false); }

  // Makes a write durable that this node coordinates, on a row that rows() gave. A StoreReply answers `op`.
  void Write(const Turn& turn, OpId op, const std::string& row_key, RowTable::Entry& row, RecordBytes record);

  // The one door through which a row, a hint or a value leaves the disk without a write that supersedes it.
  // Each request is answered once, by TakeErased.
  void Erase(const Turn& turn, EraseRow asked);
  // Its row cannot be read.
  void CannotErase(const EraseRow& asked) { erased_.push_back({asked.cause, asked.op, RowErased::kFailed}); }
  bool has_erased() const { return !erased_.empty(); }
  std::vector<RowErased> TakeErased() { return std::exchange(erased_, {}); }

  // JudgeAndMerge for a row that is about to be changed. It counts what is healed, and notes what is
  // disputed.
  absl::StatusOr<Intake> Take(const Turn& turn, const std::string& row_key, const RecordBytes& own,
                              const CutRecord& theirs, ConflictRule rule);
  // Row keys that wait to be vetted (repair/vetter.h).
  std::set<std::string>& disputed() { return disputed_; }
  // Rows that this full replica lacked below its stable cut, and got back. A rising number.
  uint64_t rows_healed() const { return rows_healed_; }
  // Changes of rows since the start. They end in the order in which they began.
  uint64_t commits_begun() const { return commits_begun_; }
  uint64_t commits_ended() const { return commits_ended_; }

  // A record that knows more of this node's own writes than its row does shows that the row lost some: ends
  // the actor.
  void NoticeOwnDots(const RecordBytes& ours, const RecordBytes& theirs);
  // The same of what a client's context claims.
  void NoticeOwnDots(const RecordBytes& ours, const CausalContext& claimed);

  // Tries to store a hint for `node`: a marker if `record` is empty, else a data hint (repair/handoff.h). It
  // sends this node a StoreRow, which may be refused for lack of room. A node declared dead gets no markers.
  void Owe(const Turn& turn, NodeId node, const std::string& row_key, const RecordBytes& record) const;
  void SetLimits(const NodeLimits& limits) {
    slow_ = limits.slow;
    hints_.OnLimitChanged(limits.hint_bytes);
  }
  // Records with a counter further ahead of this node's clock than clocks may be.
  uint64_t records_from_the_future() const { return records_from_the_future_; }
  // Stores that no peer in its right mind asks for.
  uint64_t stores_refused() const { return stores_refused_; }
  // As HintAccounting::Admit, for the hint that `row` holds.
  bool HintFits(const Turn& turn, const std::string& hint_key, const RowTable::Entry& row,
                const RecordBytes& after) {
    return hints_.Admit(turn, hint_key, row.latest, after, disk_.refuses_hints());
  }

  ReplicaState& state() { return state_; }
  const ReplicaState& state() const { return state_; }
  Watermarks& watermarks() { return watermarks_; }
  const Watermarks& watermarks() const { return watermarks_; }
  DiskAdmission& disk() { return disk_; }
  const DiskAdmission& disk() const { return disk_; }
  HintAccounting& hints() { return hints_; }
  const HintAccounting& hints() const { return hints_; }
  RowCuts row_cuts() const { return {state_, watermarks_}; }
  // The two facts that nearly every part asks for.
  const Cuts& cuts() const { return watermarks_.cuts(); }
  bool refilling() const { return state_.refilling(); }

  // Nothing is held for others that only they and this node may have, nor about to be.
  bool holds_no_data_hints() const { return !hints_.has_data_hints() && !hints_on_their_way(); }
  bool holds_no_hints() const { return hints_.by_node().empty() && !hints_on_their_way(); }

  // Whether a row or the clock's state is on its way to the disk.
  bool awaits_disk() const { return commits_begun_ != commits_ended_ || clock_on_its_way_; }
  // The memory that changes hold until they are durable.
  uint64_t bytes_on_the_way() const { return bytes_on_the_way_; }
  // Too much waits for the disk already: whoever can wait with what leads to more commits should.
  bool disk_is_behind() const {
    return bytes_on_the_way_ > kBytesOnTheWayMax || disputed_.size() > kDisputedMax / 8;
  }
  // So much waits for the disk that further records are refused. A hint or anti-entropy brings them later.
  bool disk_is_overloaded() const { return bytes_on_the_way_ + rows_.parked_bytes() > kBytesOnTheWayFull; }
  // Not even a small write that this node coordinates may be added.
  bool disk_refuses_all() const { return bytes_on_the_way_ > kBytesOnTheWayFull + kBytesOnTheWayFull / 4; }
  RowTable& rows() { return rows_; }
  const RowTable& rows() const { return rows_; }
  ExpectedHints& expected_hints() { return expected_hints_; }
  SpanProbes& probes() { return probes_; }
  ActorClock& clock() { return clock_; }
  const ActorClock& clock() const { return clock_; }

 private:
  // Two of the lane's largest batches, so that the next one can be merged while one is being synced.
  static constexpr uint64_t kBytesOnTheWayMax = 8 << 20;
  static constexpr uint64_t kBytesOnTheWayFull = 128 << 20;
  static constexpr size_t kDisputedMax = 32768;  // the next comparison finds the others again

  bool hints_on_their_way() const { return hints_.is_committing() || rows_.parked_hints() > 0; }
  Timestamp KnownOf(const Actor& actor, const RecordBytes& row) const;
  void Commit(const Turn& turn, RowCommit change);  // fills in `before`
  absl::StatusCode CheckStore(const Turn& turn, NodeId from, const peer::StoreRow& store) const;
  void CheckOrder(const peer::StoreRow& store, RowCommit& change) const;
  void Confirm(const Turn& turn, const RowCommit& change, absl::StatusCode code, uint32_t rows);
  void RowsCommitted(const Turn& turn, std::span<const RowCommit> rows, absl::StatusCode code);
  void Remember(const Turn& turn, const std::string& record, const RecordBytes& before);
  void Recall(const Turn& turn, const peer::FetchRow& fetch, peer::FetchReply& reply);
  RecordBytes Remains(const Turn& turn, const EraseRow& asked, const RecordBytes& row) const;

  Headroom& headroom_;
  const uint64_t drift_ms_;
  Duration slow_ = {};
  uint64_t stores_refused_ = 0;
  uint64_t records_from_the_future_ = 0;
  uint64_t bytes_on_the_way_ = 0;  // of rows and hints that are becoming durable
  DiskAdmission disk_;
  HintAccounting hints_;
  ReplicaState state_;
  Watermarks watermarks_;
  std::vector<RowErased> erased_;
  std::set<std::string> disputed_;
  uint64_t rows_healed_ = 0;
  uint64_t commits_begun_ = 0;
  uint64_t commits_ended_ = 0;
  RowTable rows_;
  ExpectedHints expected_hints_;
  SpanProbes probes_;
  RecentWrites recent_;
  RecentAttempts attempts_;
  ActorClock clock_;
  bool clock_on_its_way_ = false;
  bool clock_advanced_ = false;
};

}  // namespace gyre
