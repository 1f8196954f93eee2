// The layout: who is a member, with which tokens, and which keyspaces there are. An immutable value; layouts
// form one line, each the successor of one base.
#pragma once

#include <absl/status/statusor.h>
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "ring/partition.h"
#include "ring/replication.h"
#include "ring/ring.h"
#include "ring/rules.h"
#include "storage/causal/record.h"

namespace gyre {

struct KeyspaceSpec {
  static constexpr size_t kNameBytesMax = rules::kKeyspaceNameBytesMax;
  static constexpr int kReplicasMax = rules::kReplicasMax;
  static constexpr uint64_t kTtlMsMax = rules::kTtlMsMax;
  uint32_t id = 0;   // never used again, also after a drop
  std::string name;  // letters, digits, '_', '-', '.'; 1 to kNameBytesMax
  int n = 3;         // With regions, these are only the copies in the home.
  ReplicaCount r;
  ReplicaCount w;
  ConflictRule conflict = ConflictRule::kSiblings;
  uint64_t ttl_ms = 0;  // 0: values do not expire by themselves
  bool strict = false;  // only primary replicas count, whatever a call says
  PartitionRule partition = {};
  // The home, and then the others by name. Empty in a cluster without regions. WithKeyspace sorts them and
  // sets `n`, and puts a bare `n` into the oldest region.
  std::vector<RegionCopies> regions = {};
  bool local_quorums = false;

  // It allocates if there are regions; View::ReplicationOf does not.
  Copies copies() const { return Copies(static_cast<size_t>(n), regions, local_quorums); }
  // The N of a call whose client has asked a node of `region`: the copies that its group should have.
  int CopiesOfGroup(std::string_view region) const;
  bool linearizable() const { return conflict == ConflictRule::kLinearizable; }
  // Whether fallbacks may count towards W.
  bool sloppy() const { return !strict && !linearizable(); }
  bool operator==(const KeyspaceSpec&) const = default;
};

// OK, or INVALID_ARGUMENT naming the field.
absl::Status CheckKeyspace(const KeyspaceSpec& keyspace);

struct Layout {
  static constexpr size_t kKeyspacesMax = rules::kKeyspacesMax;
  static constexpr size_t kRemovedMax = size_t{1} << 16;
  static constexpr size_t kFormerIdsMax = 64;  // beyond, the oldest are forgotten
  uint64_t cluster_id = 0;                     // the hash of the first members' ids; random after a take-over
  uint64_t epoch = 0;                          // 1 for the first; the base's + 1
  uint64_t base_digest = 0;                    // DigestOf(base); 0 for the first
  std::vector<Member> members;                 // sorted by id
  std::vector<KeyspaceSpec> keyspaces;         // sorted by id
  uint32_t keyspace_ids_used = 0;              // the highest id ever given
  std::vector<NodeId> voters;                  // sorted; who chooses the successor
  // The epoch of the newest layout of the line that moves data, this one included; 0: none did. Whoever works
  // by a layout with a lower one is refused (replica.h).
  uint64_t fence = 0;
  // It goes back from its base, whose movement was not over, to the placement before.
  bool abort = false;
  std::vector<NodeId> lost;     // sorted; members of the base that are given up, with what only they hold
  std::vector<NodeId> removed;  // sorted; were members once, and never are again
  // Sorted. An operator has said that these nodes never return, so everybody refuses them and nobody waits
  // for them. One that is still a member keeps its tokens, and counts as a replica that is down.
  std::vector<NodeId> given_up = {};
  std::vector<uint64_t> former_ids = {};  // of this cluster before its take-overs, oldest first
  // Set where this layout carries on the movement of an earlier one, as when a node is given up meanwhile:
  // the digests of the layout that began the movement, and of that one's base.
  uint64_t move_digest = 0;
  uint64_t move_base_digest = 0;
  // A keyspace was created, changed or dropped since that movement began. 0.3 refuses such a layout.
  bool keyspaces_changed = false;
  // The regions of the members, oldest first. Empty until an operator names one, and never again after that
  // plan has ended. 0.4 refuses a layout that has any.
  std::vector<std::string> regions = {};
  bool operator==(const Layout&) const = default;

  // Rows change hands: the layout before the movement stays active beside this one until they have.
  bool moves() const { return begins_move() || move_digest != 0; }
  bool begins_move() const { return fence == epoch; }
  bool begins_abort() const { return abort && begins_move(); }
  // The digest of the layout that the rows move from. REQUIRES: moves().
  uint64_t moves_from() const { return begins_move() ? base_digest : move_base_digest; }
  // So many voters choose the successor.
  size_t majority() const { return Majority(voters.size()); }
  bool GaveUp(NodeId node) const { return std::ranges::binary_search(given_up, node); }
  // Whether this cluster had that id before a take-over.
  bool Succeeds(uint64_t id) const { return std::ranges::contains(former_ids, id); }
};

// OK, or INVALID_ARGUMENT saying which rule of the fields above is broken: for layouts from disk or from a
// peer. Whether the members make a ring is for MakeView to say.
absl::Status CheckLayout(const Layout& layout);

// Whether both give every key the same replicas, and no data has moved between them.
inline bool PlaceAlike(const Layout& a, const Layout& b) {
  return a.fence == b.fence && a.members == b.members && a.keyspaces == b.keyspaces;
}

// Whether a keyspace of it is linearizable.
bool HasRegisters(const Layout& layout);
// That, or has partitions: then it is stored in a format that 0.1 refuses.
bool NeedsFormat2(const Layout& layout);
// Whether it has given up a node, was taken over, or carries on a movement. 0.2 refuses such a layout.
bool NeedsFormat3(const Layout& layout);
// FAILED_PRECONDITION where a linearizable keyspace would have fewer members than replicas: their number
// would change without a movement, and majorities of before and after need not meet.
absl::Status CheckMajorities(const Layout& layout);

// A hash of every field: equal layouts have equal digests. Stable over versions of the software.
uint64_t DigestOf(const Layout& layout);

// The first layout of a cluster of these nodes: balanced tokens, one keyspace "default" with N=3, quorums,
// siblings. REQUIRES: nodes not empty.
struct FirstMember {
  NodeId id;
  std::string zone;
  uint32_t weight = 1;
  std::string region = {};  // the same for all
};
Layout FirstLayout(std::vector<FirstMember> nodes);
uint64_t ClusterIdOf(std::vector<NodeId> nodes);  // order does not matter

// What every successor of `base` starts from: the next epoch, and nothing left of the last movement.
Layout SuccessorOf(const Layout& base);

// The successor of `base` with one keyspace more, changed, or less. INVALID_ARGUMENT names the field;
// ALREADY_EXISTS, NOT_FOUND for names; RESOURCE_EXHAUSTED at kKeyspacesMax.
absl::StatusOr<Layout> WithKeyspace(const Layout& base, KeyspaceSpec keyspace);  // keyspace.id is chosen here
absl::StatusOr<Layout> WithKeyspaceChanged(const Layout& base,
                                           const KeyspaceSpec& keyspace);  // found by name; n, conflict fixed
absl::StatusOr<Layout> WithoutKeyspace(const Layout& base, std::string_view name);

// A layout with what follows from it, computed once and shared by all lanes of a node. Immutable.
struct View {
  Layout layout;
  uint64_t digest = 0;
  Ring ring;
  std::vector<uint16_t> by_name;  // indexes into layout.keyspaces, in the order of their names

  // nullptr when there is no such keyspace.
  const KeyspaceSpec* Keyspace(std::string_view name) const;
  const KeyspaceSpec* Keyspace(uint32_t id) const;
  // Valid as long as this view.
  Replication ReplicationOf(const KeyspaceSpec& keyspace) const {
    return {ring,      static_cast<size_t>(keyspace.n), keyspace.regions, keyspace.local_quorums, keyspace.r,
            keyspace.w};
  }
};
// INVALID_ARGUMENT when the members make no ring, or the keyspaces are not sorted by id.
absl::StatusOr<std::shared_ptr<const View>> MakeView(Layout layout);

}  // namespace gyre
