// A store that takes the place of a lost one gets its rows in bulk, before anti-entropy looks at it.
//
// Anti-entropy would list and compare what is all missing anyway. So each range that this node shares is
// streamed once, in pieces, from several replicas at a time. That proves nothing: the node is full only when
// it has compared with the other replicas (StoreState::kRefilling). So a piece that nobody can give is simply
// left to that comparison, and progress that is lost only costs time.
//
// A value driven by its node.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/core/layout/replica_ranges_cache.h"
#include "server/core/message/background_job.h"
#include "server/core/message/turn.h"
#include "server/core/movement/movement_task.h"
#include "server/core/movement/streams.h"
#include "server/core/repair/exchange/exchange.h"
#include "server/core/replica/replica.h"

namespace gyre {

class Refill final : public BackgroundJob {
 public:
  // `state`: what the last life left on disk. nullopt: the store was not new, and nothing is streamed.
  Refill(const Replica& replica, Exchange& exchange, Streams& streams, std::optional<MoveState> state)
      : replica_(replica), exchange_(exchange), streams_(streams), state_(std::move(state)) {}

  void OnLayoutsChanged(const Turn& turn) override;
  void Tick(const Turn& turn) override;
  std::optional<Instant> next_deadline() const override;
  void StreamMoved(const Turn& turn, const Streams::News& news);

  // Rows are on their way. It waits for this node's disk, but never for a replica that is down.
  bool streaming() const { return !runs_.empty(); }
  // Empty when the node is full. A task's `leaver` is the replica that is asked first.
  const std::vector<MoveTask>& tasks() const { return tasks_; }
  bool running(size_t task) const { return runs_.contains(task); }

 private:
  static constexpr int kPieceBits = 61;  // of tokens: one range around the whole ring makes eight pieces
  static constexpr int kFailuresMax =
      4;  // in a row; then the source is not asked for that piece until another is done
  static constexpr Duration kRetryAfter = Millis(500);
  static constexpr Duration kLookEvery = Millis(100);  // for a source that has come up

  // A task under way.
  struct Run {
    Streams::Id stream = 0;  // 0: it is begun at `next_at`
    Instant next_at;
    int failures = 0;
  };

  void AddTasks(const Turn& turn, uint32_t keyspace, const ReplicaRange& range);
  NodeId SourceOf(const Turn& turn, size_t index) const;
  NodeId FirstSourceWith(const Turn& turn, size_t index, auto fits) const;
  void AdvanceAll(const Turn& turn);
  bool Advance(const Turn& turn, size_t index, Run& run);
  void Persist(const Turn& turn);

  const Replica& replica_;
  Exchange& exchange_;
  Streams& streams_;
  std::optional<MoveState> state_;  // the progress of the tasks that were begun
  ReplicaRangesCache ranges_;
  std::shared_ptr<const View> view_;  // that the tasks go by
  std::vector<MoveTask> tasks_;
  std::map<size_t, Run> runs_;                  // by task
  std::set<std::pair<size_t, NodeId>> failed_;  // a task, and a source that is not asked for it any more
  Instant persist_at_;
  std::optional<Instant> look_at_;  // for tasks to begin; nullopt: there is none, or no room for one
};

}  // namespace gyre
