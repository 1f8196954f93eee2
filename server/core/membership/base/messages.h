// What nodes say to each other about membership: the messages of ControlMessage in proto/peer.proto, as
// values.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "ring/ring.h"
#include "ring/token.h"
#include "server/core/base/machine_label.h"
#include "server/core/layout/layout.h"
#include "server/core/layout/layouts.h"
#include "storage/format/row_totals.h"

namespace gyre {

struct NodeFactsValue {
  uint64_t keys = 0;
  bool keys_exact = false;  // `keys` is no estimate
  uint64_t bytes = 0;
  std::map<uint32_t, RowTotals> rows;    // by keyspace; of one that is not counted yet there is none
  std::map<NodeId, uint64_t> hints_for;  // hints that it holds, by the node that they are for
  uint64_t collectible = 0;              // rows of which a stable cut will collect something
  uint64_t unequal_ranges = 0;           // that the last comparison with another replica did not find equal
  bool filling = false;        // its store was lost, and it has not compared what it has with all replicas
  bool dropping = false;       // it may still hold rows that it is given no more, and counts them
  std::string refuses_writes;  // why its disk takes none; empty: it takes them
  bool compactions_stopped = false;  // tables pile up because one that they belong with cannot be read
  bool abstains = false;             // in linearizable keyspaces, as VoterRecovery says
  bool closed = false;
  uint64_t layout_epoch = 0;
  std::string version;
  static constexpr size_t kPartitionsMax = 16;
  std::vector<TokenTotals> partitions = {};  // its largest
  bool layout_vote_lost = false;             // a voter that may not vote about the next layout
  uint64_t occupied_bytes = 0;        // of its data directory, with logs and stores that were set aside
  bool damaged = false;               // damage was found in the store that it uses, which is not rebuilt yet
  std::string damage = {};            // what was found first
  std::string rebuild_obstacle = {};  // why the rebuild waits; empty: it does not
  bool rebuild_awaits_consent = false;        // only an operator's consent is missing
  uint64_t damage_met = 0;                    // how often, since its process started
  uint64_t rows_healed = 0;                   // since then, too
  uint64_t scrubbed_ms = 0;                   // when its last complete scrub ended, since 1970; 0: none has
  static constexpr size_t kNodesMax = 16;     // in each of the two lists
  std::vector<NodeId> cut_from = {};          // members that it hears, but has no link with
  std::vector<NodeId> awaited_rebuilds = {};  // as Node says
  bool rebuilds_next = false;                 // it is about to rebuild its damaged store (layout/rebuild.h)
  uint64_t last_backup_ms = 0;                // of the last complete one that it was told of, since 1970
  std::string stop_claimed_by = {};           // StopClaim::holder
  uint64_t refused_records = 0;               // LaneSteps::too_old
  std::optional<uint64_t> disk_free_bytes = {};
  uint64_t disk_reserve_bytes = 0;
  int64_t certificate_expires_s = 0;          // since 1970; 0 without TLS
  std::optional<bool> sloppy_is_chosen = {};  // See agreement/strict_default.h. Unset: it has not said.
  bool operator==(const NodeFactsValue&) const = default;
};

// What one node says of itself.
struct NodeInfoValue {
  static constexpr size_t kTextBytesMax = 255;  // of each of its texts
  NodeId id;
  std::string address;  // clients and admin
  std::string peer_address;
  std::string zone;
  uint32_t weight = 1;
  uint64_t generation = 0;  // wall milliseconds of its start, or more: the later one is right
  uint64_t heartbeat = 0;
  NodeFactsValue facts;
  std::string name = {};    // for people, as IsNodeName allows; empty: not known
  std::string region = {};  // the setting node.region; empty: `default`. A member's region is in the layout.
  MachineLabel machine = {};
  bool operator==(const NodeInfoValue&) const = default;
};

struct Ballot {
  uint64_t round = 0;  // 0: none
  NodeId node;
  auto operator<=>(const Ballot&) const = default;
};

namespace control {

// The newest heartbeat that the sender heard of a member, and whether it waited in vain for a later one.
struct Beat {
  NodeId node;
  uint64_t generation = 0;
  uint64_t heartbeat = 0;
  bool suspect = false;
  bool operator==(const Beat&) const = default;
};
// How far a member is with the newest layout.
struct MemberStep {
  NodeId node;
  MoveStep step = MoveStep::kNone;
  uint64_t store = 0;  // how many stores the node had lost before; the step of a later one counts
  bool operator==(const MemberStep&) const = default;
};
// Of the members of two layouts at most; what is beyond is not taken.
inline constexpr size_t kStepsMax = 2 * Ring::kMembersMax;

struct Hello {
  static constexpr size_t kKnownMax = 256;  // a node that knows more tells of the others in later ones
  static constexpr size_t kBeatsMax = Ring::kMembersMax;
  static constexpr size_t kHandedOverMax = 64;
  int bootstrap_expect = 0;
  std::vector<NodeInfoValue> known;  // the sender first
  std::vector<Beat> beats;           // of the other members
  uint64_t layout_epoch = 0;
  uint64_t layout_digest = 0;
  bool answer_wanted = false;
  std::vector<MemberStep> steps;    // with the layout of layout_epoch, if that moves data
  std::vector<NodeId> handed_over;  // some of those that left, and hold nothing any more that others lack
  // Only the sender's own row counts and partitions are current. Those of the others are mostly left out.
  bool brief = false;
  bool accepted_nothing = false;  // as Votes::AcceptedNothing says
};
struct FormationPromise {
  int bootstrap_expect = 0;
  std::vector<NodeInfoValue> nodes;  // sorted by id
  bool strict_default = false;       // as Formation::Formed says; EncodePromise leaves it out
  bool operator==(const FormationPromise&) const = default;
};
struct Prepare {
  uint64_t base_epoch = 0;
  uint64_t base_digest = 0;
  Ballot ballot;
  bool unanimous = false;   // all participants are asked, also those without a vote (paxos.h)
  bool carries_on = false;  // the proposer wants to carry a movement on, and not to abort it
};
struct Prepared {
  uint64_t base_epoch = 0;
  uint64_t base_digest = 0;
  Ballot ballot;
  bool promised = false;  // false: `highest` was promised before
  Ballot highest;
  Ballot accepted_ballot;  // round 0: nothing accepted yet
  std::optional<Layout> accepted;
  bool remembers = false;  // of a unanimous round: the sender is a voter that has not lost its votes
};
struct Accept {
  uint64_t base_epoch = 0;
  uint64_t base_digest = 0;
  Ballot ballot;
  Layout layout;
  bool unanimous = false;
};
struct Accepted {
  uint64_t base_epoch = 0;
  uint64_t base_digest = 0;
  Ballot ballot;
  bool accepted = false;  // false: `highest` was promised before
  Ballot highest;
};
struct LayoutPush {
  Layout layout;                // chosen: final
  std::optional<Layout> other;  // the layout that data moves from, if that is active. Without: it has retired
  std::vector<MemberStep> steps;  // as the sender knows them, if `layout` moves data
};
struct LayoutWanted {};
// "Promise to go on with just these nodes, under this cluster id."
struct TakeOverProposal {
  Ballot ballot;  // its node collects the promises
  uint64_t cluster_id = 0;
  std::vector<NodeId> kept;  // sorted
  bool operator==(const TakeOverProposal&) const = default;
};
struct TakeOverPromise {
  Ballot promised;     // the highest that the sender has promised: any other is refused
  LayoutPush layouts;  // the sender's newest
};
// "I want to stop. Can I count on you?" (agreement/stop_claim.h)
struct StopQuestion {
  uint64_t number = 0;
};
struct StopAnswer {
  uint64_t question = 0;
  uint64_t layout_epoch = 0;
  std::string unfit = {};             // why no quorum can count on the sender; empty: it stays, and serves
  std::vector<NodeId> unlinked = {};  // the members to which it sends no requests now
  std::map<NodeId, uint64_t> hints_for = {};
};
using Body = std::variant<Hello, FormationPromise, Prepare, Prepared, Accept, Accepted, LayoutPush,
                          LayoutWanted, TakeOverProposal, TakeOverPromise, StopQuestion, StopAnswer>;

struct Message {
  uint64_t cluster_id = 0;  // 0: not formed yet
  NodeId from;
  std::string from_address;  // where the sender's peers reach it
  Body body;
};

}  // namespace control
}  // namespace gyre
