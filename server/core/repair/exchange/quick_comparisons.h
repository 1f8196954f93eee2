// Runs small comparisons side by side, in a cluster with several regions.
//
// W1 is 60 ms from E1, so a write to a hot key is nearly always in flight, and its range never looks equal.
// Each such range costs three round trips, and a rebalance that changes copies compares every range. One
// after another, that would take minutes. So each comparison first gets a quick attempt, which waits for no
// other, and whose requests leave in one batch with theirs. It proves what any comparison proves. But it
// gives up as soon as it meets many differences, damage or a peer that refills. Then Exchange runs it alone.
//
// A value of Exchange. Not thread-safe.
#pragma once

#include <deque>
#include <list>
#include <map>
#include <optional>
#include <vector>

#include "server/core/repair/exchange/comparison.h"

namespace gyre {

class QuickComparisons {
 public:
  static constexpr size_t kAtOnce = 24;

  struct Job {
    RepairTask task;
    RangeSurvey::Range range;  // What is known of it already.
  };
  struct Ended {
    Job job;
    RepairResult result;
  };

  explicit QuickComparisons(const RangeComparison::Parts& parts) : parts_(parts) {}

  // The job begins in a later call of Advance. Repairs on demand go before those of a round.
  void Add(Job job);
  // Begins the jobs for which there is room, and returns those that have ended.
  std::vector<Ended> Advance(const Turn& turn);
  // Visits the comparisons under way. Advance must follow.
  void ForEach(auto visit) {
    for (Run& run : runs_) visit(run.comparison);
  }
  // The comparison that waits for an answer to `op`, or nullptr. Advance must follow if it may have ended.
  RangeComparison* Find(OpId op);
  // As Exchange::Cancel.
  void Cancel(bool give_only);
  void Clear();

  bool empty() const { return runs_.empty() && waiting_.empty(); }
  bool works_for_round() const { return of_round_ > 0; }
  std::optional<Instant> next_deadline() const;

 private:
  struct Run {
    Run(const Turn& turn, const RangeComparison::Parts& parts, Job begun);
    Job job;
    RangeComparison comparison;
  };
  bool HasRoom(const Turn& turn, NodeId peer) const;

  const RangeComparison::Parts parts_;
  std::map<NodeId, std::deque<Job>> waiting_;
  std::list<Run> runs_;
  size_t of_round_ = 0;  // jobs that wait or run
};

}  // namespace gyre
