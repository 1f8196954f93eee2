// A Fanout asks the replicas of one set until enough have answered, and no more of them than it must.
//
// It is a part of an operation. It decides whom to ask, and the caller's function `ask` sends the message.
//
// After an outage, a quorum may consist only of replicas that still expect hints (replica/expected_hints.h).
// In a sloppy keyspace they may all lack an acknowledged write, so the read is *extended*: it asks all other
// replicas, and stays pending until one answers that expects no hints, until all have answered or failed, or
// for a bounded time. So a replica that hangs does not make the read fail.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <tuple>
#include <utility>

#include "server/core/layout/quorum.h"
#include "server/core/layout/replica_set.h"
#include "server/core/message/turn.h"

namespace gyre {

class Fanout {
 public:
  Fanout() = default;
  // REQUIRES: 1 <= need <= replicas.size().
  Fanout(const ReplicaSet& replicas, int need) : replicas_(replicas), quorum_(replicas.size(), need) {}

  // Permits an extension for a quarter of the time to `deadline`, and for a second at most. It has no effect
  // on a read from less than a majority, which promises no recent value.
  void AllowExtension(Instant now, Instant deadline) {
    if (2 * quorum_.need() > replicas_.size()) extend_until_ = EndOfExtension(now, deadline);
  }
  static Instant EndOfExtension(Instant begun, Instant deadline) {
    return begun + std::min(Seconds(1), (deadline - begun) / 4);
  }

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
      return std::tuple(kind, turn.IsFar(node), turn.laggards.RankOf(node, turn.now.steady));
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
    extend_until_.reset();
    if (quorum_.Yes(slot) == Verdict::kMet) {
      for (int other = 0; other < replicas_.size(); ++other) {
        if (Waits(other)) turn.laggards.Add(replicas_[other], turn.now.steady);
      }
    }
    return verdict();
  }

  // As Yes, but the replica expects hints. Afterwards, the caller must set an alarm for extended_until().
  Verdict YesButStale(const Turn& turn, int slot, auto ask) {
    if (!extend_until_) return Yes(turn, slot);
    quorum_.Yes(slot);
    for (int i = 0; extended_until() && i < replicas_.size(); ++i) AskNext(turn, ask);
    return verdict();
  }

  // Set while the quorum is met, and the read is pending only because it is extended.
  std::optional<Instant> extended_until() const {
    const bool extended = extend_until_ && quorum_.verdict() == Verdict::kMet && !quorum_.all_answered();
    return extended ? extend_until_ : std::nullopt;
  }
  // Whether all answers so far may be stale, and a primary replica has given none. False once an extension
  // has run out, and if none is allowed.
  bool MayLackCurrentReplica() const {
    for (int slot = 0; extend_until_ && slot < replicas_.size(); ++slot) {
      if (replicas_.hint_for(slot) || !quorum_.SaidYes(slot)) return true;
    }
    return false;
  }
  // For alarms. Returns true if the extension has now run out, so that the verdict is kMet.
  bool EndExtensionIfDue(Instant now) {
    if (!extended_until() || now < *extend_until_) return false;
    extend_until_.reset();
    return true;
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
    quorum_.No(slot);
    return verdict();
  }

  // A replica that was asked has not answered.
  bool waiting() const {
    for (int slot = 0; slot < replicas_.size(); ++slot) {
      if (Waits(slot)) return true;
    }
    return false;
  }

  bool HasMajorityOfPrimaries() const {
    int answers = 0;
    for (int slot = 0; slot < replicas_.size(); ++slot)
      answers += !replicas_.hint_for(slot) && quorum_.SaidYes(slot);
    return 2 * answers > replicas_.size();
  }

  Verdict verdict() const { return extended_until() ? Verdict::kPending : quorum_.verdict(); }
  const Quorum& quorum() const { return quorum_; }
  const ReplicaSet& replicas() const { return replicas_; }

 private:
  bool Asked(int slot) const { return (asked_ >> slot & 1) != 0; }
  bool Waits(int slot) const { return Asked(slot) && !quorum_.Answered(slot); }

  ReplicaSet replicas_;
  Quorum quorum_;
  Quorum::Slots asked_ = 0;
  std::optional<Instant> extend_until_;  // Unset if the read may not be extended, or no longer needs to be.
};

}  // namespace gyre
