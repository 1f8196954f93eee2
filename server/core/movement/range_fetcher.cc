// From whom each range is copied, and what happens when that fails.
#include "server/core/movement/range_fetcher.h"

#include <algorithm>
#include <utility>

#include "server/core/layout/needed.h"

namespace gyre {

void RangeFetcher::SetTasks(std::vector<MoveTask> tasks) {
  const std::vector<MoveTask> before = std::exchange(tasks_, std::move(tasks));
  for (auto& [index, run] : std::exchange(runs_, {})) {
    const auto same =
        std::ranges::find(tasks_, before[index].span.begin,
                          [](const MoveTask& task) -> const std::string& { return task.span.begin; });
    if (same == tasks_.end()) {
      streams_.End(run.stream);
    } else {
      runs_[static_cast<size_t>(same - tasks_.begin())] = std::move(run);
    }
  }
  BeginRuns();
}

void RangeFetcher::Clear() {
  AbandonRuns();
  tasks_.clear();
}

void RangeFetcher::OnSourcesDead(const Turn& turn) {
  for (MoveTask& task : tasks_)
    std::erase_if(task.before, [&](NodeId node) { return turn.layouts.GaveUp(node); });
  AbandonRuns();
  BeginRuns();
}

void RangeFetcher::OnLayoutsChanged(const Turn& turn) {
  spans_regions_ = turn.spans_regions();
  for (auto& [task, run] : runs_) run.next_at = {};
}

bool RangeFetcher::AllDone() const {
  return std::ranges::all_of(tasks_, [](const MoveTask& task) { return task.progress.done; });
}

bool RangeFetcher::is_stalled() const {
  return !idle() &&
         std::ranges::all_of(runs_, [](const auto& each) { return each.second.waits_for_replica; });
}

// Neighbouring ranges often come from the same node, and each source has a pace of its own. So sources
// with no running task come first.
void RangeFetcher::BeginRuns() {
  const auto gives = [&](NodeId node) {
    return std::ranges::any_of(runs_, [&](const auto& each) { return tasks_[each.first].leaver == node; });
  };
  for (size_t i = 0; i < tasks_.size() && runs_.size() < Streams::kAtOnce; ++i) {
    if (!tasks_[i].progress.done && !gives(tasks_[i].leaver)) runs_.try_emplace(i);
  }
  for (size_t i = 0; i < tasks_.size() && runs_.size() < RunsMax(tasks_[i]); ++i) {
    if (!tasks_[i].progress.done) runs_.try_emplace(i);
  }
}

// A task that only compares spends its time waiting for other regions, so more of those run side by side. On
// a store that refills they may fail again and again, and must leave room for its rounds.
size_t RangeFetcher::RunsMax(const MoveTask& next) const {
  if (!spans_regions_ || replica_.refilling()) return Streams::kAtOnce;
  const auto fetches = [&](const auto& each) { return !tasks_[each.first].progress.fetched; };
  const bool has_room =
      next.progress.fetched || std::cmp_less(std::ranges::count_if(runs_, fetches), Streams::kAtOnce);
  return has_room ? QuickComparisons::kAtOnce : Streams::kAtOnce;
}

bool RangeFetcher::EndFinishedTasks() {
  if (std::erase_if(runs_, [&](const auto& each) { return tasks_[each.first].progress.done; }) == 0)
    return false;
  BeginRuns();
  return true;
}

void RangeFetcher::AbandonRuns() {
  for (const auto& [task, run] : std::exchange(runs_, {})) streams_.End(run.stream);
  exchange_.Cancel(/*give_only=*/false);
}

void RangeFetcher::Advance(const Turn& turn) {
  for (auto& [task, run] : runs_) Advance(turn, tasks_[task], run);
}

std::optional<Instant> RangeFetcher::next_deadline() const {
  std::optional<Instant> next;
  for (const auto& [task, run] : runs_) {
    if (run.comparisons.empty())
      next = Earlier(next, run.stream == 0 ? run.next_at : streams_.next_ask(run.stream));
  }
  return next;
}

void RangeFetcher::Advance(const Turn& turn, MoveTask& task, Run& run) {
  if (!run.comparisons.empty() || (run.stream == 0 && turn.now.steady < run.next_at)) return;
  if (task.before.empty()) {  // All old replicas are declared dead.
    task.progress.done = true;
  } else if (task.progress.fetched) {
    Compare(turn, task, run);
  } else {
    Fetch(turn, task, run);
  }
}

bool RangeFetcher::IsGiver(const Turn& turn, const MoveTask& task, const Run& run) {
  return task.leaver && task.leaver != run.bad_giver && turn.Up(task.leaver) &&
         turn.layouts.HasAcked(task.leaver) && IsAmong(task.before, task.leaver);
}

bool RangeFetcher::ChooseSource(const Turn& turn, MoveTask& task, Run& run) {
  MoveProgress& progress = task.progress;
  if (progress.source && progress.source != run.bad_giver && IsAmong(task.before, progress.source)) {
    if (turn.Up(progress.source)) {
      run.source_lost_at.reset();
      return true;
    }
    if (!run.source_lost_at) run.source_lost_at = turn.now.steady;
    if (turn.now.steady < *run.source_lost_at + kSourcePatience) return false;
  }
  run.source_lost_at.reset();
  NodeId next = IsGiver(turn, task, run) ? task.leaver : NodeId{};
  for (const NodeId node : task.before) {
    const bool nearer = !next || (turn.IsFar(next) && !turn.IsFar(node));
    if (nearer && turn.Up(node) && node != run.bad_giver) next = node;
  }
  if (!next) {
    run.bad_giver = {};  // There is no other source, and this one may recover.
    return false;
  }
  if (next != task.leaver || progress.source) progress.mixed = true;
  progress.source = next;
  return true;
}

void RangeFetcher::Fetch(const Turn& turn, MoveTask& task, Run& run) {
  // Pages that have arrived still become durable when their source is gone.
  if (run.stream != 0 && !streams_.next_ask(run.stream)) return;
  const NodeId source = task.progress.source;
  run.waits_for_replica = !ChooseSource(turn, task, run);
  if (run.waits_for_replica || task.progress.source != source) streams_.End(std::exchange(run.stream, 0));
  if (run.waits_for_replica) {
    run.next_at = turn.now.steady + kRetryAfter;
    return;
  }
  if (run.stream == 0) {
    run.stream =
        streams_.Begin(task.progress.source, std::max(task.span.begin, task.progress.after), task.span.end);
  }
  // If any member holds a cut, all have exchanged for it, including a giver that does not hold it yet. So the
  // page is valid under the highest cut that this node knows now.
  streams_.AskMore(turn, run.stream, replica_.row_cuts().ForIntake(turn, task.span.begin));
}

bool RangeFetcher::OnStreamNews(const Turn& turn, const Streams::News& news) {
  using Kind = Streams::News::Kind;
  const auto found =
      std::ranges::find_if(runs_, [&](const auto& each) { return each.second.stream == news.id; });
  if (found == runs_.end()) return false;
  MoveTask& task = tasks_[found->first];
  MoveProgress& progress = task.progress;
  Run& run = found->second;
  if (news.kind != Kind::kDurable) run.stream = 0;
  if (news.failed()) {
    if (news.kind == Kind::kSourceFills) run.bad_giver = progress.source;
    run.next_at = turn.now.steady + kRetryAfter;
    return false;
  }
  if (news.skipped) {
    if (progress.source == task.leaver) run.bad_giver = task.leaver;
    progress.mixed = true;
  }
  progress.keys += news.keys;
  progress.bytes += news.bytes;
  if (news.kind == Kind::kDurable) progress.after = news.after;
  progress.fetched = news.kind == Kind::kComplete;
  progress.done = progress.fetched && !progress.mixed;
  if (spans_regions_ && progress.fetched) BeginRuns();
  return true;
}

std::vector<NodeId> RangeFetcher::ToCompare(const Turn& turn, const MoveTask& task, const Run& run) const {
  if (IsGiver(turn, task, run)) return {task.leaver};
  std::vector<NodeId> others = task.before;
  if (task.shrinks) {
    // A node is often removed because it is dead. It is not awaited if the others meet every quorum.
    std::erase_if(others, [&](NodeId node) {
      return turn.view()->ring.IndexOf(node) < 0 && !turn.Up(node) && !IsAmong(task.progress.compared, node);
    });
    const View& old = *turn.layouts.other;
    const size_t needed = ReadersNeeded(old.ReplicationOf(*old.Keyspace(task.keyspace)));
    return others.size() + (HasOwnRows(task) ? 1 : 0) >= needed ? others : task.before;
  }
  std::erase(others, task.leaver);
  // Where the leaver was a whole group, it alone has acknowledged writes, and no other node will do.
  const bool local = turn.layouts.other->Keyspace(task.keyspace)->local_quorums;
  const auto is_of_group = [&](NodeId node) { return !local || !turn.IsFar(node); };
  return std::ranges::any_of(others, is_of_group) ? others : task.before;
}

void RangeFetcher::Compare(const Turn& turn, MoveTask& task, Run& run) {
  bool all = true;
  const std::vector<NodeId> sources = ToCompare(turn, task, run);
  for (const NodeId node : sources) {
    if (IsAmong(task.progress.compared, node)) continue;
    all = false;
    if (!turn.Up(node)) continue;
    const OpId id = ids_.Next();
    run.comparisons[id] = node;
    RepairTask repair = {id, node, task.keyspace, task.range};
    if (!IsGiver(turn, task, run)) {  // What one source cannot read may come from another.
      repair.skips_unreadable =
          !task.progress.compared.empty() || ((task.shrinks || task.regroups) && HasOwnRows(task));
      repair.sources = sources.size();
    }
    exchange_.Ask(turn, repair);
  }
  run.waits_for_replica = !all && run.comparisons.empty();
  task.progress.done = all;
  run.next_at = turn.now.steady + kRetryAfter;
}

bool RangeFetcher::OnRepairEnded(const Turn& turn, const RepairOutcome& outcome) {
  for (auto& [index, run] : runs_) {
    const auto comparison = run.comparisons.extract(outcome.id);
    if (comparison.empty()) continue;
    MoveTask& task = tasks_[index];
    if (outcome.ok) task.progress.compared.push_back(comparison.mapped());
    if (!outcome.ok && comparison.mapped() == task.leaver) run.bad_giver = task.leaver;
    if (run.comparisons.empty()) run.next_at = outcome.ok ? Instant() : turn.now.steady + kRetryAfter;
    return outcome.ok;
  }
  return false;
}

}  // namespace gyre
