// Membership: another process of this node.
#include "server/core/membership/membership_twin.h"

#include <algorithm>
#include <limits>

#include "server/core/membership/membership.h"

namespace gyre {

bool Twin::Heard(Micros now, uint64_t generation, uint64_t heartbeat) {
  const Beat beat = {generation, heartbeat};
  if (!newest_ || beat > *newest_) {
    newest_ = beat;
    rose_at_ = now;
  }
  return now - rose_at_ >= kGoneAfter;
}

// Both ways in which a peer tells what it knows of this node.
void Membership::HeardOfItself(Now now, const control::Hello& hello, MembershipOutbox& out) {
  const auto heard = [&](uint64_t generation, uint64_t heartbeat) {
    // Nothing can follow the last number, which no clock gives.
    if (generation <= book_.self().generation || generation == std::numeric_limits<uint64_t>::max()) return;
    if (!twin_.known()) {
      out.log.push_back(
          "Other nodes know a process of this node (" + ToString(self()) +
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
    if (info.id == self()) heard(info.generation, info.heartbeat);
  }
  const size_t beats = std::min(hello.beats.size(), control::Hello::kBeatsMax);
  for (size_t i = 0; i < beats; ++i) {
    const control::Beat& beat = hello.beats[i];
    if (beat.node == self()) heard(beat.generation, beat.heartbeat);
  }
}

}  // namespace gyre
