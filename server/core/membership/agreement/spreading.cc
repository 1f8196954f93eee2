// Waits until the members have said that they know a layout.
#include "server/core/membership/agreement/spreading.h"

#include <utility>

#include "server/core/layout/layout_line.h"

namespace gyre {
namespace {

constexpr Duration kAskEpochAgain = Millis(25);
// A member that has just died is not suspected yet.
constexpr Duration kSpreadPatience = Seconds(2);

}  // namespace

void Spreading::Hold(const LayoutChange& asked, Instant since, absl::Status status) {
  Held& change = held_.emplace_back(Held{asked.ticket, std::move(status), known_.view(), asked.deadline});
  for (const NodeId node : ParticipantsOf(known_.view()->layout, known_.other())) {
    if (node != known_.self()) change.unaware.insert(node);
  }
  ask_at_ = since;  // in the past, so at once
  pause_ = kAskEpochAgain;
}

void Spreading::HeardOfEpoch(NodeId from, uint64_t epoch) {
  for (Held& change : held_) {
    if (epoch >= change.view->layout.epoch) change.unaware.erase(from);
  }
}

std::set<NodeId> Spreading::Tick(Now now, MembershipOutbox& out) {
  std::set<NodeId> to_ask;
  std::erase_if(held_, [&](Held& change) {
    if (!change.until)
      change.until = std::min(now.steady + kSpreadPatience, change.deadline - kAskEpochAgain);
    std::erase_if(change.unaware, [&](NodeId node) { return known_.detector.Suspects(node); });
    if (!change.unaware.empty() && now.steady < *change.until) {
      to_ask.insert(change.unaware.begin(), change.unaware.end());
      return false;
    }
    out.answers.push_back({change.ticket, change.status, change.status.ok() ? change.view : nullptr});
    return true;
  });
  if (to_ask.empty() || now.steady < ask_at_) return {};
  ask_at_ = now.steady + std::exchange(pause_, pause_ + pause_);
  return to_ask;
}

Instant Spreading::next_deadline(Instant at_most) const {
  for (const Held& change : held_) at_most = std::min({at_most, ask_at_, change.until.value_or(ask_at_)});
  return at_most;
}

}  // namespace gyre
