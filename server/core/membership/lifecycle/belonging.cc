// Keeps a node that has started away from clients until it is known to belong.
#include "server/core/membership/lifecycle/belonging.h"

#include <algorithm>
#include <limits>
#include <string>

namespace gyre {
namespace {

constexpr Micros kAlone = Seconds(5);
constexpr Micros kAsks = Seconds(1);  // so long; where many start at once answers would double the gossip
constexpr uint64_t kBeatsOfTheSettled =
    static_cast<uint64_t>((kAlone + Seconds(1)).value / FailureDetector::kRound.value);

}  // namespace

void Belonging::Doubt() {
  if (!known_.view()) return;
  const auto is_other = [&](const Member& member) {
    return member.id != known_.self() && !known_.layouts().GaveUp(member.id);
  };
  const bool has_others =
      std::ranges::any_of(known_.view()->layout.members, is_other) ||
      (known_.moves.moving() && std::ranges::any_of(known_.moves.other()->layout.members, is_other));
  if (known_.layouts().IsFormerMember(known_.self()) ||
      (known_.layouts().HasMember(known_.self()) && has_others))
    known_.moves.SetConfirmed(false);
}

// Both ways in which a peer tells what it knows of this node.
void Belonging::HeardOfItself(Now now, const control::Hello& hello, MembershipOutbox& out) {
  const auto heard = [&](uint64_t generation, uint64_t heartbeat) {
    // Nothing can follow the last number, which no clock gives.
    if (generation <= known_.book.self().generation || generation == std::numeric_limits<uint64_t>::max())
      return;
    if (!twin_.known()) {
      out.log.push_back(
          "Other nodes know a process of this node (" + ToString(known_.self()) +
          ") that started later: this one answers no clients meanwhile. If both run, they have the same "
          "data: "
          "stop one of them. Once the other has ended this one goes on by itself, and fills from the other "
          "replicas.");
    }
    if (twin_.Heard(now.steady, generation, heartbeat)) out.outlived = std::max(out.outlived, generation);
  };
  const size_t told = std::min(hello.known.size(), control::Hello::kKnownMax);
  for (size_t i = 0; i < told; ++i) {
    const NodeInfoValue& info = hello.known[i];
    if (info.id == known_.self()) heard(info.generation, info.heartbeat);
  }
  const size_t beats = std::min(hello.beats.size(), control::Hello::kBeatsMax);
  for (size_t i = 0; i < beats; ++i) {
    const control::Beat& beat = hello.beats[i];
    if (beat.node == known_.self()) heard(beat.generation, beat.heartbeat);
  }
}

void Belonging::HeardWhatItKnows(Now now, NodeId from, const control::Hello& hello) {
  if (!known_.view() || known_.layouts().confirmed || known_.layouts().IsFormerMember(known_.self()) ||
      known_.layouts().GaveUp(known_.self()) || twin_.known() || lost_side_.must_stop())
    return;
  if (hello.layout_epoch > known_.epoch()) confirm_at_ = now.steady + kAlone;  // its layout is on its way
  if (hello.layout_epoch != known_.epoch() || hello.layout_digest != known_.view()->digest) return;
  if (!known_.layouts().HasMember(from)) return;
  agreeing_.insert(from);
  const std::vector<NodeId>& voters = known_.view()->layout.voters;
  const auto agrees = [&](NodeId voter) { return voter == known_.self() || agreeing_.contains(voter); };
  const auto count = static_cast<size_t>(std::ranges::count_if(voters, agrees));
  if (hello.known.front().heartbeat >= kBeatsOfTheSettled || count >= Majority(voters.size())) {
    known_.moves.SetConfirmed(true);
  }
}

bool Belonging::Asks(Now now) const {
  return !known_.layouts().confirmed && confirm_at_ && *confirm_at_ - now.steady > kAlone - kAsks;
}

void Belonging::Tick(Now now, MembershipOutbox& out) {
  if (!known_.view() || known_.layouts().IsFormerMember(known_.self()) ||
      known_.layouts().GaveUp(known_.self()))
    return;
  // Who is believed instead may confirm writes that this one would supersede without having seen them.
  if (twin_.known() || lost_side_.must_stop()) return known_.moves.SetConfirmed(false);
  if (known_.layouts().confirmed) return;
  if (!confirm_at_) confirm_at_ = now.steady + kAlone;
  if (now.steady < *confirm_at_) return;
  known_.moves.SetConfirmed(true);
  out.log.push_back("No other member could be asked for " + std::to_string(kAlone.value / 1'000'000) +
                    " s whether this node still belongs to the cluster: it answers clients all the same.");
}

}  // namespace gyre
