// A Fanout asks the replicas of one set until enough have answered, and no more of them than it must.
//
// It is a part of an operation. It decides whom to ask, and the caller's function `ask` sends the message.
#pragma once

#include <cstdint>
#include <tuple>
#include <utility>

#include "ring/rendezvous.h"
#include "server/core/layout/quorum.h"
#include "server/core/layout/replica_set.h"
#include "server/core/message/turn.h"

namespace gyre {

class Fanout {
 public:
  Fanout() = default;
  // REQUIRES: 1 <= need <= replicas.size().
  Fanout(const ReplicaSet& replicas, int need) : replicas_(replicas), quorum_(replicas.size(), need) {}

  // Asks as many replicas as must answer, in AskNext's order. Replicas that are down count as failed at once.
  void Start(const Turn& turn, auto ask) {
    for (int slot = 0; slot < replicas_.size(); ++slot) {
      if (!turn.Up(replicas_[slot])) quorum_.No(slot);
    }
    if (quorum_.verdict() == Verdict::kLost) return;
    for (int i = 0; i < quorum_.need(); ++i) AskNext(turn, ask);
  }

  // Asks one more replica, if one is left: as a hedge, or in place of one that has failed. It prefers this
  // node if that is a primary replica, and asks fallbacks last. Among the others it prefers this region, and
  // then nodes that have not been slow recently.
  void AskNext(const Turn& turn, auto ask) {
    const auto rank = [&](int slot) {
      const NodeId node = replicas_[slot];
      const int kind = replicas_.hint_for(slot) ? 2 : node == turn.self ? 0 : 1;
      return std::tuple(kind, turn.IsFar(node), turn.laggards.Has(node, turn.now.steady),
                        PlaceAt(turn.now.steady, node));
    };
    int next = -1;
    decltype(rank(0)) best;
    for (int slot = 0; slot < replicas_.size(); ++slot) {
      if (Asked(slot) || quorum_.Answered(slot)) continue;
      const auto its = rank(slot);
      if (next < 0 || its < best) std::tie(next, best) = std::pair(slot, its);
    }
    if (next < 0) return;
    asked_ = static_cast<Quorum::Slots>(asked_ | 1u << next);
    ask(replicas_[next]);
  }

  // The slot of an answer that counts, or -1: from a node that was asked and has not answered yet.
  int Awaited(NodeId from) const {
    const int slot = replicas_.SlotOf(from);
    return slot >= 0 && Waits(slot) ? slot : -1;
  }

  // The replica in `slot` has answered. If that meets the quorum, those still outstanding are noted as slow.
  Verdict Yes(const Turn& turn, int slot) {
    if (quorum_.Yes(slot) == Verdict::kMet) {
      for (int other = 0; other < replicas_.size(); ++other) {
        if (Waits(other)) turn.laggards.Add(replicas_[other], turn.now.steady);
      }
    }
    return verdict();
  }

  // The replica in `slot` was asked and failed; the next one makes up for it.
  Verdict Failed(const Turn& turn, int slot, auto ask) {
    quorum_.No(slot);
    AskNext(turn, ask);
    return verdict();
  }

  // The link to a node broke.
  Verdict Lost(const Turn& turn, NodeId node, auto ask) {
    const int slot = replicas_.SlotOf(node);
    if (slot < 0 || quorum_.Answered(slot)) return verdict();
    if (Asked(slot)) return Failed(turn, slot, ask);
    return quorum_.No(slot);
  }

  // A replica that was asked has not answered.
  bool waiting() const {
    for (int slot = 0; slot < replicas_.size(); ++slot) {
      if (Waits(slot)) return true;
    }
    return false;
  }

  Verdict verdict() const { return quorum_.verdict(); }
  const Quorum& quorum() const { return quorum_; }
  const ReplicaSet& replicas() const { return replicas_; }

 private:
  // Of replicas that would do equally well, all that is asked within a moment goes to the same one: so it
  // makes one message, and one answer.
  static uint64_t PlaceAt(Micros now, NodeId node) {
    constexpr int64_t kMomentMicros = 10'000;
    return PlaceInRound(node.value, static_cast<uint64_t>(now.value / kMomentMicros));
  }

  bool Asked(int slot) const { return (asked_ >> slot & 1) != 0; }
  bool Waits(int slot) const { return Asked(slot) && !quorum_.Answered(slot); }

  ReplicaSet replicas_;
  Quorum quorum_;
  Quorum::Slots asked_ = 0;
};

}  // namespace gyre
