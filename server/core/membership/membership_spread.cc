// Membership: holding an answer back until the members that are up have the new layout.
//
// A program creates a keyspace through node A, and at once writes to it through node B. A majority has chosen
// the layout by then, but B may not have heard of it.
#include <algorithm>
#include <utility>

#include "server/core/layout/layout_line.h"
#include "server/core/membership/membership.h"

namespace gyre {
namespace {

constexpr Micros kAskEpochAgain = Millis(25);
// A member that has just died is not suspected yet.
constexpr Micros kSpreadPatience = Seconds(2);

}  // namespace

void Membership::AnswerWhenKnown(const LayoutChange& asked, absl::Status status) {
  Spreading& change =
      spreading_.emplace_back(Spreading{asked.ticket, std::move(status), view(), asked.deadline});
  for (const NodeId node :
       ParticipantsOf(view()->layout, moves_.moving() ? &moves_.other()->layout : nullptr)) {
    if (node != self()) change.unaware.insert(node);
  }
  ask_epochs_at_ = changes_.front().since;  // in the past, so at once
}

void Membership::HeardOfEpoch(NodeId from, uint64_t epoch) {
  for (Spreading& change : spreading_) {
    if (epoch >= change.view->layout.epoch) change.unaware.erase(from);
  }
}

void Membership::TendSpreading(Now now, MembershipOutbox& out) {
  std::set<NodeId> to_ask;
  std::erase_if(spreading_, [&](Spreading& change) {
    if (!change.until)
      change.until = std::min(now.steady + kSpreadPatience, change.deadline - kAskEpochAgain);
    std::erase_if(change.unaware, [&](NodeId node) { return detector_.Suspects(node); });
    if (!change.unaware.empty() && now.steady < *change.until) {
      to_ask.insert(change.unaware.begin(), change.unaware.end());
      return false;
    }
    out.answers.push_back({change.ticket, change.status, change.status.ok() ? change.view : nullptr});
    return true;
  });
  if (to_ask.empty() || now.steady < ask_epochs_at_) return;
  ask_epochs_at_ = now.steady + kAskEpochAgain;
  const control::Hello hello = MakeHello(/*answer_wanted=*/true);
  for (const NodeId node : to_ask) {
    if (const std::string* const address = book_.PeerAddressOf(node)) SendTo({node, *address}, hello, out);
  }
}

}  // namespace gyre
