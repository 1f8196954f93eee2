// Copies the ranges that a rebalance gives this node. Each MoveTask is one range, and has up to two steps:
//
//   1. Fetch    streams the range from one old replica (streams.h).
//   2. Compare  runs anti-entropy with the other old replicas, because one replica alone may lack writes.
//
// Usually the first step suffices. Suppose that D takes the place of C. Once fetching may begin, every write
// needs a quorum of the new replicas, too (rebalance.h). So D needs only the earlier writes that C has
// acknowledged, and one pass over C's rows finds them. C is then the *giver*.
//
// There is no giver if C is down, is refilling or has not reported that it is ready. D then fetches from the
// nearest old replica that is up, and compares. Nor is there a giver if the replication factor falls, or the
// regions of a keyspace change. Replicas that stay then compare, too.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "server/core/message/request_router.h"
#include "server/core/movement/movement_task.h"
#include "server/core/movement/streams.h"
#include "server/core/repair/exchange/exchange.h"

namespace gyre {

// Invariants: a task's progress covers only rows that are durable. While any task is not done, one is
// running. Not thread-safe.
class RangeFetcher {
 public:
  // The references must outlive this.
  RangeFetcher(const Replica& replica, Exchange& exchange, Streams& streams, OpSequence& ids)
      : replica_(replica), exchange_(exchange), streams_(streams), ids_(ids) {}

  // Replaces the tasks. A running task goes on if one of the new tasks has its range.
  void SetTasks(std::vector<MoveTask> tasks);
  // Abandons all streams and comparisons, and drops the tasks.
  void Clear();
  // Continues from the durable progress, without the sources that were declared dead.
  void OnSourcesDead(const Turn& turn);
  void OnLayoutsChanged(const Turn& turn);

  // Sends the requests that are due.
  void Advance(const Turn& turn);
  std::optional<Instant> next_deadline() const;
  // These return true if the progress of a task has changed.
  bool OnStreamNews(const Turn& turn, const Streams::News& news);
  bool OnRepairEnded(const Turn& turn, const RepairOutcome& outcome);
  // Replaces the running tasks that are done by further ones. Returns false if none was done.
  bool EndFinishedTasks();

  const std::vector<MoveTask>& tasks() const { return tasks_; }
  bool running(size_t task) const { return runs_.contains(task); }
  bool idle() const { return runs_.empty(); }
  bool AllDone() const;
  // Every running task waits for a replica that is down.
  bool is_stalled() const;

 private:
  static constexpr Duration kSourcePatience = Seconds(30);  // A source that is down may return.
  static constexpr Duration kRetryAfter = Millis(500);

  // A task under way.
  struct Run {
    Streams::Id stream = 0;  // Or 0.
    std::map<OpId, NodeId> comparisons;
    Instant next_at;  // For the next stream or comparisons.
    bool waits_for_replica = false;
    std::optional<Instant> source_lost_at;
    NodeId bad_giver;  // It is refilling, or cannot read some rows.
  };

  void BeginRuns();
  void AbandonRuns();
  size_t RunsMax(const MoveTask& next) const;
  void Advance(const Turn& turn, MoveTask& task, Run& run);
  void Fetch(const Turn& turn, MoveTask& task, Run& run);
  void Compare(const Turn& turn, MoveTask& task, Run& run);
  static bool ChooseSource(const Turn& turn, MoveTask& task, Run& run);
  static bool IsGiver(const Turn& turn, const MoveTask& task, const Run& run);
  bool HasOwnRows(const MoveTask& task) const { return task.stays && !replica_.refilling(); }
  std::vector<NodeId> ToCompare(const Turn& turn, const MoveTask& task, const Run& run) const;

  const Replica& replica_;
  Exchange& exchange_;
  Streams& streams_;
  OpSequence& ids_;
  std::vector<MoveTask> tasks_;
  std::map<size_t, Run> runs_;  // By the index of the task.
  bool spans_regions_ = false;
};

}  // namespace gyre
