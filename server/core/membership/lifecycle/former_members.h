// The other nodes that are no longer members, but may hold the only copy of a write.
//
// Suppose that C acknowledged a write with W = 1, went down, and was then removed. When C starts again, it
// offers that row to the members (local_member.h). If they had meanwhile collected their tombstones, they
// could not tell this row from one that was deleted, and would have to refuse it. So the stable cut
// (gc/stable_cut.h) does not advance while any former member is *awaited*:
//
//   1. The wait begins when C is in no active layout any more.
//   2. It ends when C announces that it has handed over everything. Each node repeats that in its own gossip.
//   3. It also ends when an operator declares C dead, or C has been silent for kPatience. A node that returns
//      after such a silence is awaited again.
//
// The newcomers of an aborted rebalance are awaited too, because an old replica may have lost its disk since
// they fetched from it. But the usual reason for an abort is that they are dead, so they are awaited only
// while they are heard.
#pragma once

#include <absl/status/status.h>
#include <map>
#include <optional>
#include <vector>

#include "server/core/membership/base/codec.h"
#include "server/core/membership/base/knowledge.h"
#include "server/core/membership/base/outbox.h"

namespace gyre {

// Invariants: it remembers at most kStoredLeaversMax nodes. An awaited node stays
// in the address book, so that operators can name it. A node whose wait has ended leaves the book after a
// minute of silence; otherwise the next layout would begin its wait again.
class FormerMembers {
 public:
  static constexpr Duration kPatience = Seconds(3600);

  // It removes former members from the address book of `known`.
  explicit FormerMembers(Knowledge& known) : known_(known) {}
  // Call it after the layouts were loaded. A restart begins each kPatience again. Errors: as LoadOne.
  absl::Status Load(const Persisted& persisted);

  // A layout has become active, or the old layout of a rebalance has retired.
  void OnLayoutsChanged(Now now);
  void OnHello(Now now, const control::Hello& hello);
  // At each round of gossip: ends the waits that have run out, and persists what has changed.
  void Round(Now now, MembershipOutbox& out);

  // The former members, and the newcomers of an aborted rebalance, that are awaited. Both are sorted.
  std::vector<NodeId> awaited() const;
  const std::vector<NodeId>& turned_back() const { return turned_back_; }
  // For Hello::handed_over. If they do not all fit, each call continues where the last one ended.
  std::vector<NodeId> NextToTell();

 private:
  //   kAwaited ──▶ kHandedOver      In either stage, a node is forgotten after kPatience of silence.
  enum class Stage : uint8_t { kAwaited, kHandedOver };
  struct Entry {
    Stage stage = Stage::kAwaited;
    std::optional<Instant> heard_at;  // Unset from a restart until the first round.
  };

  Entry* Remember(Now now, NodeId node);
  void OnHandedOver(Now now, NodeId node);
  void StopAwaitingTheDead();
  void ForgetTheSilent(Now now);
  void ExpireAddresses(Now now);
  void FindTurnedBack(Now now);

  Knowledge& known_;
  std::map<NodeId, Entry> entries_;
  bool must_persist_ = false;
  NodeId last_told_;
  std::vector<NodeId> turned_back_;
};

}  // namespace gyre
