// What background work knows of the link to each peer: how much may be under way, and what is lost.
//
// A sends hints to C over a slow link, and the confirmations take ten seconds. If A sent those hints again
// after five, the copies would queue up after the first ones, and the link would never drain. But a message
// can also be lost while the link stays up, for example if too much waits for it. A timeout cannot tell the
// two cases apart.
//
// A link keeps its order, so probes can. The answer to a first probe shows that C has received all that A
// sent before it. A gives C a moment to work, and probes again. C's replies travel ahead of that second
// answer, so a request that is still unanswered then is lost.
//
// A probe is an empty comparison of Merkle hashes, which every release answers. Not thread-safe.
#pragma once

#include <cstddef>
#include <map>
#include <optional>

#include "server/core/message/link_pace.h"
#include "server/core/message/message.h"

namespace gyre {

class Links {
 public:
  static constexpr Duration kProbeEvery = Millis(500);
  // A peer may answer nothing at all. After so long a request counts as lost without a proof.
  static constexpr Duration kSilenceMax = Seconds(120);
  static constexpr size_t kWindowMin = 32 << 10;
  static constexpr size_t kWindowFirst = 512 << 10;
  static constexpr size_t kWindowMax = 4 << 20;

  // Whether an unanswered request that went to `node` at `sent_at` is lost. If that is not known yet, it
  // probes the link, and the caller must ask again after kProbeEvery.
  bool IsLost(Instant now, NodeId node, Instant sent_at, Outbox& out);
  // Whether the operation of a CompareSumsReply is a probe.
  static bool IsProbe(OpId op) { return KindOf(op) == OpKind::kHandoff; }
  void ProbeAnswered(Instant now, NodeId node, OpId op);

  // The bytes of rows that one job may have under way with `node`. It may always have one message.
  size_t Window(NodeId node) const;
  // `node` has answered for so many bytes. The window doubles in each round trip while answers are quick, and
  // halves while they are late.
  void Answered(NodeId node, size_t bytes, Duration took);

  // For a node of another region. It probes the link if that is due. Valid until the link breaks.
  LinkPace& PaceOf(Instant now, NodeId node, Outbox& out);
  // As LinkPace::IsBacklogged. Never true within a region.
  bool IsBacklogged(Instant now, NodeId node) const;

  void Broken(NodeId node) { links_.erase(node); }

 private:
  static constexpr Duration kTimeToWork = Millis(900);
  static constexpr Duration kLate = Seconds(1);

  struct Probe {
    Instant sent_at;
    Instant answered_at;
  };
  struct Link {
    size_t window = kWindowFirst;
    Instant next_probe_at;
    std::optional<Probe> first;
    Instant drained_before;  // Each earlier request is answered or lost.
    std::optional<LinkPace> pace;
  };

  std::map<NodeId, Link> links_;
};

}  // namespace gyre
