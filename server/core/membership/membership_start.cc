// Membership: whether this node still belongs to the cluster after a start.
//
// It may have been removed or replaced while it was away. Until it heard of that it would take writes that
// nobody looks for, and answer from old data. So it answers no clients before another member has said that it
// knows no later layout: one that has been running for some time, for whoever has just started may be as far
// behind as this node; or, so that a whole cluster starts quickly, a majority of the voters, this node among
// them: no node has left for good before all who stay know of it. Where nobody can be asked for some seconds
// the node goes on by itself.
#include <algorithm>

#include "server/core/membership/membership.h"

namespace gyre {
namespace {

constexpr Micros kAlone = Seconds(5);
constexpr Micros kAsks = Seconds(1);  // so long; where many start at once answers would double the gossip
constexpr uint64_t kBeatsOfTheSettled =
    static_cast<uint64_t>((kAlone + Seconds(1)).value / FailureDetector::kRound.value);

}  // namespace

void Membership::DoubtThatItBelongs() {
  if (!view()) return;
  const auto is_other = [&](const Member& member) {
    return member.id != self() && !layouts().GaveUp(member.id);
  };
  const bool has_others = std::ranges::any_of(view()->layout.members, is_other) ||
                          (moves_.moving() && std::ranges::any_of(moves_.other()->layout.members, is_other));
  if (HasLeft(self()) || (layouts().HasMember(self()) && has_others)) moves_.SetConfirmed(false);
  handed_out_ = layouts().stamp;
}

void Membership::HeardWhatItKnows(Now now, NodeId from, const control::Hello& hello) {
  if (!view() || layouts().confirmed || HasLeft(self()) || layouts().GaveUp(self()) || twin_.known()) return;
  if (hello.layout_epoch > epoch()) confirm_at_ = now.steady + kAlone;  // its layout is on its way
  if (hello.layout_epoch != epoch() || hello.layout_digest != view()->digest) return;
  if (!layouts().HasMember(from)) return;
  agreeing_.insert(from);
  const std::vector<NodeId>& voters = view()->layout.voters;
  const auto agrees = [&](NodeId voter) { return voter == self() || agreeing_.contains(voter); };
  const auto count = static_cast<size_t>(std::ranges::count_if(voters, agrees));
  if (hello.known.front().heartbeat >= kBeatsOfTheSettled || count > voters.size() / 2) {
    moves_.SetConfirmed(true);
  }
}

bool Membership::AsksWhetherItBelongs(Now now) const {
  return !layouts().confirmed && confirm_at_ && *confirm_at_ - now.steady > kAlone - kAsks;
}

void Membership::AwaitWhoKnows(Now now, MembershipOutbox& out) {
  if (!view() || HasLeft(self()) || layouts().GaveUp(self())) return;
  // Who is believed instead may confirm writes that this one would supersede without having seen them.
  if (twin_.known()) return moves_.SetConfirmed(false);
  if (layouts().confirmed) return;
  if (!confirm_at_) confirm_at_ = now.steady + kAlone;
  if (now.steady < *confirm_at_) return;
  moves_.SetConfirmed(true);
  out.log.push_back("No other member could be asked for " + std::to_string(kAlone.value / 1'000'000) +
                    " s whether this node still belongs to the cluster: it answers clients all the same.");
}

}  // namespace gyre
