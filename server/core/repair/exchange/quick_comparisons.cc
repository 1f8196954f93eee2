// Which small comparisons run now.
#include "server/core/repair/exchange/quick_comparisons.h"

#include <algorithm>
#include <utility>

namespace gyre {

QuickComparisons::Run::Run(const Turn& turn, const RangeComparison::Parts& parts, Job begun)
    : job(std::move(begun)),
      comparison(turn, parts, job.task,
                 {.slices = job.range.unequal,
                  .looked_twice = job.range.looked_twice,
                  .peer_fills = job.range.peer_fills,
                  .quick = true}) {}

void QuickComparisons::Add(Job job) {
  std::deque<Job>& jobs = waiting_[job.task.peer];
  auto place = jobs.end();
  if (job.task.on_demand()) {
    place = std::ranges::find_if(jobs, [](const Job& each) { return !each.task.on_demand(); });
  } else {
    ++of_round_;
  }
  jobs.insert(place, std::move(job));
}

// A slow link gets fewer at a time, and must leave room for the peers in this region.
bool QuickComparisons::HasRoom(const Turn& turn, NodeId peer) const {
  if (runs_.size() >= (turn.IsFar(peer) ? kAtOnce - 2 : kAtOnce)) return false;
  const auto with_peer = std::ranges::count(runs_, peer, [](const Run& run) { return run.job.task.peer; });
  if (with_peer > 0 && turn.IsFar(peer) && turn.PaceOf(peer).IsFull(turn.now.steady)) return false;
  return static_cast<size_t>(with_peer) * RangeComparison::kQuickBytesMax < turn.links.Window(peer);
}

std::vector<QuickComparisons::Ended> QuickComparisons::Advance(const Turn& turn) {
  std::vector<Ended> ended;
  for (Run& run : runs_) {
    if (const RepairResult* const result = run.comparison.result())
      ended.push_back({std::move(run.job), *result});
  }
  runs_.remove_if([](const Run& run) { return run.comparison.result() != nullptr; });
  for (auto& [peer, jobs] : waiting_) {
    for (; !jobs.empty() && !turn.Up(peer); jobs.pop_front())
      ended.push_back({std::move(jobs.front()), {.abandoned = true}});
    for (; !jobs.empty() && HasRoom(turn, peer); jobs.pop_front())
      runs_.emplace_back(turn, parts_, std::move(jobs.front()));
  }
  std::erase_if(waiting_, [](const auto& each) { return each.second.empty(); });
  for (const Ended& each : ended) of_round_ -= each.job.task.on_demand() ? 0 : 1;
  return ended;
}

RangeComparison* QuickComparisons::Find(OpId op) {
  const auto run = std::ranges::find_if(runs_, [&](const Run& each) { return each.comparison.Owns(op); });
  return run == runs_.end() ? nullptr : &run->comparison;
}

void QuickComparisons::Cancel(bool give_only) {
  for (auto& [peer, jobs] : waiting_)
    std::erase_if(jobs,
                  [&](const Job& job) { return job.task.on_demand() && job.task.give_only == give_only; });
}

void QuickComparisons::Clear() {
  waiting_.clear();
  runs_.clear();
  of_round_ = 0;
}

std::optional<Instant> QuickComparisons::next_deadline() const {
  std::optional<Instant> next;
  for (const Run& run : runs_) next = Earlier(next, run.comparison.next_deadline());
  return next;
}

}  // namespace gyre
