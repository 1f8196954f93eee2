// What a round of anti-entropy compares, and when the next one begins.
#include "server/core/repair/exchange/rounds.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace gyre {
namespace {

constexpr int kRoundsInRegionMax = 3;  // in a row

// Partitions and counters may be written without a pause.
bool HasBusyLeaves(const Turn& turn, uint32_t id) {
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(id);
  return keyspace != nullptr && (keyspace->partition || keyspace->linearizable());
}

}  // namespace

void RepairRounds::Wake(const Turn& turn) {
  const Instant soon = turn.now.steady + kSoon;
  round_at_ = soon_ && !running_ ? std::min(round_at_, soon) : soon;
  soon_ = true;
}

std::vector<RepairTask> RepairRounds::Shared(const Turn& turn) {
  const bool refills = !refill_.complete();
  std::vector<RepairTask> tasks;
  const std::shared_ptr<const View>& view = turn.reads();
  for (const KeyspaceSpec& keyspace : view->layout.keyspaces) {
    for (const ReplicaRange& range : ranges_.OwnOf(view, keyspace, turn.self)) {
      for (const MemberIndex member : range.members) {
        const RepairTask task = {
            .peer = view->ring.members()[member].id, .keyspace = keyspace.id, .range = range};
        if (task.peer == turn.self || (task.peer < turn.self && !refills)) continue;
        if (turn.layouts.GaveUp(task.peer)) continue;
        tasks.push_back(task);
      }
    }
  }
  // Each change of the peer costs a wait (row_partner.h).
  if (refills) std::ranges::stable_sort(tasks, {}, &RepairTask::peer);
  return tasks;
}

// A range that was never compared is not known to be equal.
void RepairRounds::SetShared(const std::vector<RepairTask>& tasks) {
  shared_.clear();
  for (const RepairTask& task : tasks) shared_.insert(task.key());
  const auto gone = [&](const RepairTask::Key& key) { return !shared_.contains(key); };
  std::erase_if(unequal_, gone);
  std::erase_if(compared_, gone);
  for (const RepairTask::Key& key : shared_) {
    if (!compared_.contains(key)) unequal_.insert(key);
  }
}

// A refill answers reads after a round that has covered its group, so its first rounds do not wait for other
// regions. But a disputed row, or a peer that refills too, may need those. So they get a turn now and then.
bool RepairRounds::StaysInRegion(const Turn& turn, const std::vector<RepairTask>& tasks) {
  if (!turn.spans_regions() || refill_.complete() || streamed_to_) return false;
  const bool near_left = std::ranges::any_of(tasks, [&](const RepairTask& task) {
    return !turn.IsFar(task.peer) && turn.Up(task.peer) && !refill_.HasFilled(task.key());
  });
  rounds_in_region_ = near_left && rounds_in_region_ < kRoundsInRegionMax ? rounds_in_region_ + 1 : 0;
  return rounds_in_region_ > 0;
}

bool RepairRounds::BeginIfDue(const Turn& turn, OpSequence& ids) {
  if (running_ || turn.now.steady < round_at_) return false;
  if (turn.view() == nullptr) {
    round_at_ = turn.now.steady + kRoundEvery;  // The first layout calls Wake.
    return false;
  }
  running_ = true;
  soon_ = false;
  proves_ = !refill_.complete() || turn.layouts.cut_rests() ? Timestamp() : confirmed_;
  const std::vector<RepairTask> tasks = Shared(turn);
  SetShared(tasks);
  refill_.RoundBegun(shared_);
  const bool near_only = StaysInRegion(turn, tasks);
  std::vector<RangeSurvey::Range> ranges;
  for (const RepairTask& task : tasks) {
    if (turn.Up(task.peer) && !streamed_to_ && !(near_only && turn.IsFar(task.peer))) {
      ranges.push_back({.peer = task.peer,
                        .whole = {task.keyspace, task.range.begin, task.range.end},
                        .descends = !ExpectsDifferences(task)});
    } else {
      proves_ = Timestamp();  // it is not compared, and stays as it was found last
    }
  }
  survey_.emplace(turn, std::move(ranges), ids);
  return true;
}

bool RepairRounds::EndSurveyIfDone() {
  if (!survey_ || !survey_->done()) return false;
  for (RangeSurvey::Range& range : survey_->TakeRanges()) {
    const RepairTask::Key key = TaskOf(range).key();
    if (range.peer_fills) proves_ = Timestamp();
    if (range.failed) {
      NoteFailed(key);
    } else if (range.unequal.empty()) {
      refill_.FoundEqual(key, range.peer_fills);
      compared_.insert(key);
      unequal_.erase(key);
    } else {
      left_.push_back(std::move(range));
    }
  }
  survey_.reset();
  return true;
}

std::optional<RangeSurvey::Range> RepairRounds::TakeNext(const Turn& turn) {
  assert(compares());
  // Two stores that refill may differ in old rows, which only a full replica can settle. So full peers go
  // first, and a round within the region is followed by one with all regions.
  if (!refill_.complete() && !left_.empty() && left_.front().peer_fills) {
    std::ranges::stable_partition(left_, [](const RangeSurvey::Range& range) { return !range.peer_fills; });
    if (rounds_in_region_ > 0) rounds_in_region_ = kRoundsInRegionMax;
  }
  while (!left_.empty()) {
    RangeSurvey::Range range = std::move(left_.front());
    left_.pop_front();
    if (turn.Up(range.peer) && !streamed_to_) return range;
    NoteFailed(TaskOf(range).key());
  }
  return std::nullopt;
}

// In the order of the peers, because each change of the peer costs a wait (row_partner.h).
void RepairRounds::PutBack(RangeSurvey::Range range) {
  assert(compares());
  const auto place = std::ranges::upper_bound(left_, range.peer, {}, &RangeSurvey::Range::peer);
  left_.insert(place, std::move(range));
}

// A range in which rows have moved still counts as unequal. The next round shows whether it is equal now.
void RepairRounds::Compared(const Turn& turn, const RepairTask& task, const RepairResult& result) {
  assert(compares());
  const RepairTask::Key key = task.key();
  if (result.abandoned) return NoteFailed(key);
  if (!result.confirmed || result.withheld) proves_ = Timestamp();
  const bool differed_before = !compared_.insert(key).second && unequal_.contains(key);
  refill_.Compared(key, result, differed_before);
  if (result.equal) {
    unequal_.erase(key);
    return;
  }
  unequal_.insert(key);
  // Hurrying helps neither with an unreadable leaf, nor with one that is written without a pause.
  const bool restless =
      differed_before && result.confirmed && (HasBusyLeaves(turn, task.keyspace) || turn.IsFar(task.peer));
  if (!result.skipped && !restless) soon_ = true;
}

void RepairRounds::NoteFailed(const RepairTask::Key& key) {
  proves_ = Timestamp();
  unequal_.insert(key);
}

void RepairRounds::End(const Turn& turn, bool again_soon) {
  assert(compares() && left_.empty());  // A round proves nothing about a range that it has left out.
  running_ = false;
  exchanged_ = std::max(exchanged_, proves_);
  refill_.RoundEnded(turn, shared_, ranges_);
  soon_ = soon_ || again_soon;
  // One hot key may call for round after round, and each sends the hashes of all ranges.
  const Duration rest = std::min(kRoundEvery, Millis(static_cast<int64_t>(shared_.size()) / 2));
  const Duration usual = refill_.complete() ? kRoundEvery : kFillEvery;
  round_at_ = turn.now.steady + std::max(rest, soon_ ? kSoon : usual);
}

bool RepairRounds::LayoutsChanged(const Turn& turn) {
  proves_ = exchanged_ = Timestamp();
  left_.clear();
  survey_.reset();
  if (!std::exchange(running_, false)) return false;
  Wake(turn);
  return true;
}

}  // namespace gyre
