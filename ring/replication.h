// The replication policy of a keyspace: which members hold a key, and which sets of them are a quorum.
//
// Rebalances, plans, give-ups, backups, `gyre cluster can-restart` and the console all have to know whether
// enough replicas remain. They ask this value, so that they agree with each other and with a coordinator.
// Suppose that N is 5 and the cluster has the members A, B and C. Then each key has three holders, and any
// two of them are a quorum.
//
// A call counts its quorum in one *group* of the holders. With global quorums, or without regions, all
// holders are one group. With local quorums each region's holders are one. A group is again a Replication.
//
// Threads:   immutable; any thread may use it.
// Ownership: it refers to the ring, which must outlive it. Making or copying it allocates nothing.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "ring/ownership.h"
#include "ring/regions.h"
#include "ring/replica_count.h"
#include "ring/ring.h"
#include "ring/token_range.h"

namespace gyre {

struct ReplicaRange : TokenRange {
  std::vector<MemberIndex> members;  // its holders, sorted by index and not by preference
  bool operator==(const ReplicaRange&) const = default;
};

// The primary replicas of one key. It converts to a span, which must not outlive it.
class KeyHolders {
 public:
  const MemberIndex* begin() const { return members_.data(); }
  const MemberIndex* end() const { return begin() + size_; }
  size_t size() const { return size_; }
  MemberIndex front() const { return members_[0]; }
  MemberIndex operator[](size_t slot) const { return members_[slot]; }

 private:
  friend class Replication;
  std::array<MemberIndex, Ring::kPreferencesMax> members_ = {};
  size_t size_ = 0;
};

class Replication {
 public:
  // What a quorum is for. Linearizable keyspaces need a majority.
  enum class Need : uint8_t { kRead, kWrite, kMajority };

  // A bare `n` lies in the region `default`, or else on all members. Regions that the ring lacks are skipped,
  // and numbers are cut to what it can hold, so values from the wire are safe.
  Replication(const Ring& ring, size_t n, std::span<const RegionCopies> regions, bool local_quorums,
              ReplicaCount r, ReplicaCount w);
  Replication(const Ring& ring, size_t n, ReplicaCount r = {}, ReplicaCount w = {})
      : Replication(ring, n, {}, false, r, w) {}
  Replication(const Ring& ring, const Copies& copies, ReplicaCount r = {}, ReplicaCount w = {})
      : Replication(ring, copies.n_, copies.regions_, copies.local_quorums_, r, w) {}

  const Ring& ring() const { return *ring_; }
  // The holders of each key in all regions: N, or all members if there are fewer.
  size_t copies() const { return copies_; }
  size_t CopiesIn(std::string_view region) const;
  // The first region. A group of a local keyspace has no other.
  std::string_view home() const;
  bool spans_regions() const { return part_count_ > 1; }
  bool has_several_groups() const { return local_; }

  // The group in which a call counts if its client has asked a node of `region`. With local quorums that is
  // the region's holders, or the home's if it has none.
  Replication GroupOf(std::string_view region) const { return local_ ? Only(PartOrHome(region)) : *this; }
  // The home's comes first.
  std::vector<Replication> Groups() const;
  // The holders in each region that has any, whatever the kind of quorum. The home's come first.
  std::vector<Replication> ByRegion() const;
  // Has a bit for each position in HoldersOf, and is the same for all tokens.
  uint32_t SlotsOfGroup(std::string_view region) const {
    return local_ ? SlotsOfPart(PartOrHome(region)) : (1u << copies_) - 1;
  }

  // The primary replicas, region by region, beginning with the home. Within each, the most preferred is
  // first.
  KeyHolders HoldersOf(Token token) const;
  std::vector<NodeId> NodesOf(std::span<const MemberIndex> members) const;
  // The maximal ranges that the same set of members holds, ordered by `end`; only the first may wrap.
  // Together they cover the ring exactly once. When all are the same it is one range, kWholeRing.
  std::vector<ReplicaRange> Ranges() const;
  // Those of them that `node` holds; none if it is no member.
  std::vector<ReplicaRange> RangesOf(NodeId node) const;
  // By member index. The members of each region own the whole ring between them, even without copies.
  std::vector<Share> Shares() const;

  // How many of `some` are members of the regions in which this has copies.
  size_t CountAmong(std::span<const NodeId> some) const;
  // For the next two, REQUIRES: `some` are distinct holders of one key. A group ignores those of other
  // groups. Whether they could answer a call without the other holders.
  bool IsQuorumOfSomeGroup(Need need, std::span<const NodeId> some) const;
  // Whether they are enough for the calls of all regions.
  bool IsQuorumOfEveryGroup(Need need, std::span<const NodeId> some) const;
  // The smallest quorum of any group. Above copies() if the keyspace asks for more answers than there are
  // members. Then no call succeeds.
  size_t QuorumSize(Need need) const;
  // So many holders have one in common with every quorum of every group. 0 if there is no quorum.
  size_t MeetingEvery(Need need) const;
  // Whether every read meets every write. Only a single group can promise that.
  bool ReadsMeetWrites() const { return QuorumSize(Need::kRead) + QuorumSize(Need::kWrite) > copies(); }

  // The next two are about the members for which `counts` holds. REQUIRES: it has an element for each
  // member, by its index.
  // The positions of the ring at which some group has no quorum among these members.
  Positions WithoutQuorum(Need need, const std::vector<bool>& counts) const;
  // Element k is the number of positions with exactly k such holders, up to copies().
  std::vector<Positions> CopiesLeft(const std::vector<bool>& counts) const;

  bool operator==(const Replication&) const = default;  // over the very same ring

 private:
  static constexpr uint8_t kAllMembers = UINT8_MAX;
  // The holders in one region.
  struct Part {
    uint8_t region;  // an index into Ring::regions(), or kAllMembers
    uint8_t copies;
    bool operator==(const Part&) const = default;
  };

  std::span<const Part> parts() const { return {parts_.data(), part_count_}; }
  void AddPart(uint8_t region, size_t n);
  size_t PartOf(std::string_view region) const;  // part_count_ if there is none
  size_t PartOrHome(std::string_view region) const { return PartOf(region) % part_count_; }
  uint32_t SlotsOfPart(size_t part) const;
  Replication Only(size_t part) const;
  size_t GroupsWithQuorum(Need need, std::span<const NodeId> some) const;

  const Ring* ring_;
  std::array<Part, kRegionsMax> parts_ = {};
  uint8_t part_count_ = 0;  // at least 1
  uint8_t copies_ = 0;
  bool local_ = false;  // There are several parts, and each is a group.
  ReplicaCount r_;
  ReplicaCount w_;
};

}  // namespace gyre
