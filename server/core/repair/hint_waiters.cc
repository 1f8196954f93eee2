// Admin requests that wait for the delivery of hints.
#include "server/core/repair/hint_waiters.h"

#include <algorithm>

namespace gyre {
namespace {

bool AllLiveMembersAreUp(const Turn& turn) {
  return turn.view() != nullptr &&
         std::ranges::all_of(turn.view()->layout.members, [&](const Member& member) {
           return turn.Up(member.id) || turn.layouts.GaveUp(member.id);
         });
}

}  // namespace

void HintWaiters::Add(const Turn& turn, const AwaitHints& asked) {
  if (waiters_.size() < kWaitersMax) return waiters_.push_back({asked, std::nullopt});
  const absl::Status full = absl::ResourceExhaustedError(
      "too many requests are already waiting for hint delivery; ask again without waiting");
  turn.out.replies.push_back({asked.ticket, {.status = full}});
}

void HintWaiters::Answer(const Turn& turn, bool counted) {
  std::erase_if(waiters_, [&](Waiter& waiter) {
    if (counted && !waiter.goals) waiter.goals = CurrentGoals();
    const bool satisfied = waiter.goals && HasReached(*waiter.goals) && AllLiveMembersAreUp(turn);
    if (!satisfied && turn.now.steady < waiter.asked.deadline) return false;
    turn.out.replies.push_back({waiter.asked.ticket, {}});
    return true;
  });
}

std::optional<Instant> HintWaiters::next_deadline() const {
  std::optional<Instant> next;
  for (const Waiter& waiter : waiters_) next = Earlier(next, waiter.asked.deadline);
  return next;
}

HintWaiters::Goals HintWaiters::CurrentGoals() const {
  Goals goals;
  for (const auto& [target, count] : replica_.hints().by_node())
    goals[target] = Delivered(target) + count.hints;
  return goals;
}

bool HintWaiters::HasReached(const Goals& goals) const {
  return std::ranges::all_of(goals, [&](const auto& goal) {
    return !replica_.hints().by_node().contains(goal.first) || Delivered(goal.first) >= goal.second;
  });
}

uint64_t HintWaiters::Delivered(NodeId target) const {
  const auto delivered = replica_.hints().delivered().find(target);
  return delivered == replica_.hints().delivered().end() ? 0 : delivered->second;
}

}  // namespace gyre
