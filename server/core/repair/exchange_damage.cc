// Anti-entropy, where a refill, a rebalance or a vote needs rows that cannot be read. unread_spans.h has the
// rule.
#include <algorithm>
#include <utility>

#include "server/core/repair/exchange.h"

namespace gyre {

// A recovery waits for the task under way.
bool Exchange::Recovers() const {
  const Task& task = work_->task;
  return task.errand == 0 ? filling_ : !task.give_only && KindOf(task.errand) != OpKind::kExchange;
}

// Of several leaves, only the one that cannot be read is skipped.
void Exchange::SkipUnreadable(const Turn& turn, OpId op, NodeId reader, absl::StatusCode code) {
  const UnequalLeaves::Span& span = work_->questions.at(op).span;
  if (span.leaves.size() > 1) {
    work_->unequal.PutBackSingly(span);
    return EndQuestion(turn, op);
  }
  work_->skipped = true;
  const bool needed = code == absl::StatusCode::kDataLoss && Recovers();
  if (needed && reader != turn.self) {
    work_->unread.push_back(span.keys);
  } else {
    work_->succeeded = false;
    if (needed) awaited_rebuilds_.insert(turn.self);
  }
  EndQuestion(turn, op);
}

// The errand has brought all that its peer can read. Whether that will do.
bool Exchange::DoesWithoutUnread() {
  const Task& task = work_->task;
  if (task.skips_unreadable) return true;
  if (task.sources == 0) return false;
  unread_.Note(RangeOfTask(task.Key()), task.peer, std::move(work_->unread));
  if (unread_.Covered(RangeOfTask(task.Key()))) return true;
  const std::vector<NodeId> damaged = unread_.Damaged(RangeOfTask(task.Key()));
  if (damaged.size() >= task.sources) awaited_rebuilds_.insert(damaged.begin(), damaged.end());
  return false;
}

// After a round of a refill. It asks for rebuilds only when nothing else is left to do.
void Exchange::FillPastDamage() {
  std::set<NodeId> awaited;
  bool goes_on = false;
  for (const TaskKey& key : shared_) {
    if (filled_.contains(key)) continue;
    const NodeId source{std::get<0>(key)};
    if (!std::ranges::binary_search(unread_.Damaged(RangeOfTask(key)), source)) {
      // Two nodes that refill refuse each other's old rows, so they may differ until the damaged one has
      // rebuilt.
      const bool refills_too = replica_.cuts().forgotten > 0 && replica_.holdings().CutOfPeer(source) == 0;
      goes_on = goes_on || !refills_too;
    } else if (unread_.Covered(RangeOfTask(key))) {
      filled_.insert(key);
    } else {
      awaited.insert(source);
    }
  }
  if (!goes_on) awaited_rebuilds_ = std::move(awaited);
}

}  // namespace gyre
