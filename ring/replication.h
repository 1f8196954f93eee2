// The replication policy of a keyspace: which members hold a key, and which sets of them are a quorum.
//
// Rebalances, plans, give-ups, backups, `gyre cluster can-restart` and the console all have to know whether
// enough replicas remain. They ask this value, so that they agree with each other and with a coordinator.
// Suppose that N is 5 and the cluster has the members A, B and C. Then each key has three holders, and any
// two of them are a quorum.
//
// Threads:   immutable; any thread may use it.
// Ownership: it refers to the ring, which must outlive it. It is as cheap to make as to copy.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "ring/ownership.h"
#include "ring/replica_count.h"
#include "ring/ring.h"
#include "ring/token_range.h"

namespace gyre {

struct ReplicaRange : TokenRange {
  std::vector<MemberIndex> members;  // its holders, sorted by index and not by preference
  bool operator==(const ReplicaRange&) const = default;
};

// The copies that a keyspace asks for. On one ring, keyspaces with equal Copies have the same holders for
// every token. So caches and comparisons of placements use this, and never a bare N.
class Copies {
 public:
  explicit Copies(size_t n) : n_(n) {}
  auto operator<=>(const Copies&) const = default;

 private:
  friend class Replication;
  size_t n_;
};

class Replication {
 public:
  // What a quorum is for. Linearizable keyspaces need a majority.
  enum class Need : uint8_t { kRead, kWrite, kMajority };

  // REQUIRES: 1 <= n <= Ring::kPreferencesMax.
  Replication(const Ring& ring, size_t n, ReplicaCount r = {}, ReplicaCount w = {})
      : ring_(&ring), n_(n), r_(r), w_(w) {}
  Replication(const Ring& ring, Copies copies, ReplicaCount r = {}, ReplicaCount w = {})
      : Replication(ring, copies.n_, r, w) {}

  const Ring& ring() const { return *ring_; }
  // The holders of each key: N, or all members if there are fewer.
  size_t copies() const { return HoldersOfArc(0).size(); }

  // The primary replicas, most preferred first.
  std::span<const MemberIndex> HoldersOf(Token token) const { return HoldersOfArc(ring_->ArcOf(token)); }
  std::vector<NodeId> NodesOf(std::span<const MemberIndex> members) const;
  // The maximal ranges that the same set of members holds, ordered by `end`; only the first may wrap.
  // Together they cover the ring exactly once. When all are the same it is one range, kWholeRing.
  std::vector<ReplicaRange> Ranges() const;
  // Those of them that `node` holds; none if it is no member.
  std::vector<ReplicaRange> RangesOf(NodeId node) const;
  // By member index.
  std::vector<Share> Shares() const { return SharesOf(*ring_, n_); }

  // Whether `some` are a quorum. REQUIRES: they are distinct holders of one key.
  bool IsQuorum(Need need, std::span<const NodeId> some) const { return some.size() >= QuorumSize(need); }
  // Above copies() if the keyspace asks for more answers than there are members. Then no call succeeds.
  size_t QuorumSize(Need need) const;
  // So many holders have one in common with every quorum. 0 if there is no quorum.
  size_t MeetingEvery(Need need) const;
  // Whether every read meets every write.
  bool ReadsMeetWrites() const { return QuorumSize(Need::kRead) + QuorumSize(Need::kWrite) > copies(); }

  // The next two are about the members for which `counts` holds. REQUIRES: it has an element for each
  // member, by its index.
  // The positions of the ring among whose holders these members are no quorum.
  Positions WithoutQuorum(Need need, const std::vector<bool>& counts) const;
  // Element k is the number of positions with exactly k such holders, up to copies().
  std::vector<Positions> CopiesLeft(const std::vector<bool>& counts) const;

  bool operator==(const Replication&) const = default;  // over the very same ring

 private:
  std::span<const MemberIndex> HoldersOfArc(size_t arc) const { return ring_->PrimariesOfArc(arc, n_); }

  const Ring* ring_;
  size_t n_;
  ReplicaCount r_;
  ReplicaCount w_;
};

}  // namespace gyre
