// Anti-entropy: what a round compares, and what it proves.
#include <algorithm>
#include <iterator>
#include <utility>

#include "server/core/repair/exchange.h"

namespace gyre {

// What this node compares, range by range: all that it shares with members above it.
std::vector<Exchange::Task> Exchange::Shared(const Turn& turn) {
  std::vector<Task> tasks;
  const std::shared_ptr<const View>& view = turn.reads();
  for (const KeyspaceSpec& keyspace : view->layout.keyspaces) {
    for (const ReplicaRange& range : ranges_.OwnOf(view, keyspace, turn.self)) {
      for (const MemberIndex member : range.members) {
        const Task task = {view->ring.members()[member].id, keyspace.id, range};
        if (task.peer == turn.self || (task.peer < turn.self && !filling_)) continue;
        if (turn.layouts.GaveUp(task.peer)) continue;
        tasks.push_back(task);
      }
    }
  }
  // After rows from one peer, those of another must wait (ComparesRowsWithAnother).
  if (filling_) std::ranges::stable_sort(tasks, {}, &Task::peer);
  return tasks;
}

void Exchange::BeginRound(const Turn& turn) {
  round_ = true;
  proves_ = filling_ || turn.layouts.cut_rests() ? 0 : confirmed_;
  soon_ = false;
  for (Waiting& w : waiting_) ++w.rounds;
  shared_.clear();
  const std::vector<Task> tasks = Shared(turn);
  for (const Task& task : tasks) shared_.insert(task.Key());
  // What is shared no longer is nobody's concern; what was never compared is not known to be equal.
  const auto gone = [&](const TaskKey& key) { return !shared_.contains(key); };
  std::erase_if(unequal_, gone);
  std::erase_if(compared_, gone);
  std::erase_if(filled_, gone);
  for (const TaskKey& key : shared_) {
    if (!compared_.contains(key)) unequal_.insert(key);
  }
  std::vector<RangeSurvey::Range> ranges;
  for (const Task& task : tasks) {
    if (turn.Up(task.peer) && !streamed_to_) {
      ranges.push_back({.peer = task.peer,
                        .whole = {task.keyspace, task.range.begin, task.range.end},
                        .descends = !filling_ || compared_.contains(task.Key())});
    } else {
      proves_ = 0;  // it is not compared, and stays as it was found last
    }
  }
  survey_.emplace(turn, std::move(ranges), next_op_);
  NoticeSurveyDone(turn);
}

void Exchange::NoticeSurveyDone(const Turn& turn) {
  if (!survey_ || !survey_->done()) return;
  for (RangeSurvey::Range& range : survey_->TakeRanges()) {
    const TaskKey key = TaskOf(range).Key();
    if (range.peer_fills) proves_ = 0;
    if (range.failed) {
      NoteFailed(key);
    } else if (range.unequal.empty()) {
      if (filling_ && !range.peer_fills) unread_.Note(RangeOfTask(key), range.peer, {});
      NoteEqual(key);
    } else {
      tasks_.push_back(std::move(range));
    }
  }
  survey_.reset();
  if (!work_) NextTask(turn);  // else the errand under way does
}

void Exchange::NextTask(const Turn& turn) {
  while (!errands_.empty()) {
    const Task task = errands_.front();
    errands_.pop_front();
    if (turn.Up(task.peer)) return Begin(turn, task);
    errand_ends_.push_back({task.errand, false});
  }
  const bool part_first = !std::exchange(part_was_last_, false);
  if (part_first && BeginPart(turn)) return;
  if (round_ && !survey_) {
    while (!tasks_.empty()) {
      const RangeSurvey::Range task = std::move(tasks_.front());
      tasks_.pop_front();
      if (turn.Up(task.peer) && !streamed_to_) return BeginRest(turn, task);
      NoteFailed(TaskOf(task).Key());
    }
    EndRound(turn);
  }
  if (!part_first) BeginPart(turn);
}

void Exchange::NoteEqual(const TaskKey& key) {
  compared_.insert(key);
  unequal_.erase(key);
  if (filling_) filled_.insert(key);
}

void Exchange::NoteFailed(const TaskKey& key) {
  proves_ = 0;
  unequal_.insert(key);
}

void Exchange::EndRound(const Turn& turn) {
  round_ = false;
  exchanged_ = std::max(exchanged_, proves_);
  ++counters_.rounds;
  // Who joins shares nothing yet by the layout that reads go by: it fills until it does.
  const bool joins = turn.reads()->ring.IndexOf(turn.self) < 0 && turn.view()->ring.IndexOf(turn.self) >= 0;
  // One that shares nothing by the layout on its disk first gives the others time to tell it of a later one.
  if (!first_round_at_) first_round_at_ = turn.now.steady;
  const bool alone = turn.view()->ring.IndexOf(turn.self) >= 0 && turn.view()->layout.members.size() == 1;
  const bool early = shared_.empty() && !alone && turn.now.steady - *first_round_at_ < kLayoutArrives;
  if (filling_ && !joins) FillPastDamage();
  if (filling_ && !joins && !early && std::ranges::includes(filled_, shared_)) {
    filling_ = false;
    unread_ = {};
    turn.out.filled = true;
  }
  if (filling_) full_ranges_ = FullRanges(turn);
  std::erase_if(waiting_, [&](const Waiting& w) {
    if (w.rounds == 0 || (!unequal_.empty() && w.rounds < kRoundsMax)) return false;
    turn.out.replies.push_back({w.ticket, {}});
    return true;
  });
  if (!waiting_.empty()) soon_ = true;
  // One hot key may call for round after round, and each sends the sums of all ranges.
  const Micros rest = std::min(kRoundEvery, Millis(static_cast<int64_t>(shared_.size()) / 2));
  round_at_ = turn.now.steady + std::max(rest, soon_ ? kSoon : filling_ ? kFillEvery : kRoundEvery);
}

// None during a rebalance, and none before a member was heard that might know a later layout.
KeySpans Exchange::FullRanges(const Turn& turn) {
  if (turn.layouts.moving() || !replica_.cuts().known) return {};
  std::vector<KeySpan> spans;
  for (const KeyspaceSpec& keyspace : turn.view()->layout.keyspaces) {
    for (const ReplicaRange& range : ranges_.OwnOf(turn.view(), keyspace, turn.self)) {
      const auto is_done = [&](MemberIndex member) {
        const NodeId node = turn.view()->ring.members()[member].id;
        return node == turn.self || turn.layouts.GaveUp(node) ||
               filled_.contains(Task{node, keyspace.id, range}.Key());
      };
      if (std::ranges::all_of(range.members, is_done))
        std::ranges::move(SpansOf(keyspace.id, range), std::back_inserter(spans));
    }
  }
  return KeySpans(std::move(spans));
}

}  // namespace gyre
