// Layouts: the rules they keep, and how one follows from another.
#include "server/core/layout/layout.h"

#include <absl/status/status.h>
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <cassert>
#include <functional>
#include <limits>
#include <utility>

#include "ring/balance/balanced.h"
#include "server/core/layout/layout_codec.h"
#include "server/core/layout/regions.h"
#include "storage/format/bytes.h"
#include "storage/format/failure_reason.h"

namespace gyre {
namespace {

absl::Status Invalid(const std::string& message) { return absl::InvalidArgumentError(message); }

std::string Quoted(std::string_view name) { return std::string("'").append(name).append("'"); }

absl::Status CheckCount(const std::string& field, const KeyspaceSpec& keyspace, const ReplicaCount& need) {
  // It would get lost on the wire, and with it the digest.
  if (need.how != ReplicaCount::How::kCount && need.count != 0)
    return Invalid(field + ": give either a name (one, quorum or all) or a number, not both");
  int n = keyspace.CopiesOfGroup("");
  for (const RegionCopies& each : keyspace.regions) n = std::min(n, keyspace.CopiesOfGroup(each.region));
  if (CountOf(need, n) > 0) return absl::OkStatus();
  return Invalid(field + ": " + std::to_string(need.count) +
                 " is out of range for the n = " + std::to_string(n) + " replicas of keyspace " +
                 Quoted(keyspace.name) + (keyspace.local_quorums ? " in its smallest region" : "") +
                 "; choose 1 to n, one, quorum or all");
}

template <typename Items, typename Less>
bool StrictlyAscending(const Items& items, Less less) {
  return std::ranges::adjacent_find(items, [&](const auto& a, const auto& b) { return !less(a, b); }) ==
         items.end();
}

bool IdsAscend(const std::vector<KeyspaceSpec>& keyspaces) {
  return StrictlyAscending(keyspaces, [](const auto& a, const auto& b) { return a.id < b.id; });
}

absl::Status CheckKeyspaces(const Layout& layout) {
  if (layout.keyspaces.size() > Layout::kKeyspacesMax) return Invalid("layout: too many keyspaces");
  if (!IdsAscend(layout.keyspaces)) return Invalid("layout: keyspaces are not sorted by id");
  std::vector<std::string_view> names;
  for (const KeyspaceSpec& keyspace : layout.keyspaces) {
    if (const absl::Status status = CheckKeyspace(keyspace); !status.ok()) return status;
    if (keyspace.id == 0 || keyspace.id > layout.keyspace_ids_used) {
      return Invalid("layout: the id of keyspace " + Quoted(keyspace.name) + " was never given");
    }
    names.push_back(keyspace.name);
  }
  std::ranges::sort(names);
  if (std::ranges::adjacent_find(names) != names.end()) return Invalid("layout: two keyspaces of one name");
  return absl::OkStatus();
}

// Sorted ids of nodes, none of which is a member.
bool AreNoMembers(const std::vector<NodeId>& nodes, const Layout& layout) {
  const auto is_member = [&](NodeId node) {
    return std::ranges::binary_search(layout.members, node, {}, &Member::id);
  };
  return (nodes.empty() || nodes.front()) && StrictlyAscending(nodes, std::less<>()) &&
         std::ranges::none_of(nodes, is_member);
}

absl::Status CheckMovement(const Layout& layout) {
  if (layout.fence > layout.epoch || (layout.epoch == 1 && layout.fence != 0)) {
    return Invalid(
        "layout: its last placement change is after its epoch, or it rebalances without a base layout");
  }
  if (layout.abort && (!layout.moves() || layout.epoch < 3)) {
    return Invalid("layout: it aborts a rebalance that does not exist");
  }
  if (layout.lost.size() > Ring::kMembersMax || !AreNoMembers(layout.lost, layout)) {
    return Invalid("layout: the given-up nodes are not sorted by id, or one is still a member");
  }
  if (layout.removed.size() > Layout::kRemovedMax || !AreNoMembers(layout.removed, layout)) {
    return Invalid("layout: the removed nodes are not sorted by id, or one is a member again");
  }
  return absl::OkStatus();
}

absl::Status CheckLosses(const Layout& layout) {
  const std::vector<NodeId>& nodes = layout.given_up;
  if (nodes.size() > Layout::kRemovedMax || layout.GaveUp(NodeId{}) ||
      !StrictlyAscending(nodes, std::less<>())) {
    return Invalid("layout: the nodes that never return are too many, or not sorted by id");
  }
  if (layout.former_ids.size() > Layout::kFormerIdsMax || layout.Succeeds(layout.cluster_id) ||
      layout.Succeeds(0)) {
    return Invalid("layout: its former cluster ids are too many, or one of them is invalid");
  }
  const bool carries_on = layout.move_digest != 0;
  if (carries_on ? layout.fence == 0 || layout.begins_move()
                 : layout.move_base_digest != 0 || layout.keyspaces_changed) {
    return Invalid("layout: it continues a rebalance that no earlier layout began");
  }
  return absl::OkStatus();
}

auto FindByName(std::vector<KeyspaceSpec>& keyspaces, std::string_view name) {
  return std::ranges::find(keyspaces, name, &KeyspaceSpec::name);
}

absl::Status NoSuchKeyspace(std::string_view name) {
  return absl::NotFoundError("there is no keyspace " + Quoted(name));
}

}  // namespace

int KeyspaceSpec::CopiesOfGroup(std::string_view region) const {
  if (regions.size() < 2) return n;
  int all = 0;
  for (const RegionCopies& each : regions) {
    if (local_quorums && each.region == RegionOrDefault(region)) return each.n;
    all += each.n;
  }
  return local_quorums ? n : all;
}

absl::Status CheckKeyspace(const KeyspaceSpec& keyspace) {
  if (const absl::Status status = rules::CheckKeyspace(keyspace.name, keyspace.partition, keyspace.ttl_ms);
      !status.ok())
    return status;
  if (absl::Status status = CheckRegionsOf(keyspace); !status.ok()) return status;
  if (keyspace.n < 1 || keyspace.n > KeyspaceSpec::kReplicasMax) {
    return Invalid("n: " + std::to_string(keyspace.n) + " replicas are not possible; choose 1 to " +
                   std::to_string(KeyspaceSpec::kReplicasMax));
  }
  if (const absl::Status status = CheckCount("r", keyspace, keyspace.r); !status.ok()) return status;
  if (const absl::Status status = CheckCount("w", keyspace, keyspace.w); !status.ok()) return status;
  if (keyspace.conflict > ConflictRule::kLinearizable) {
    return Invalid("conflict: unknown rule; choose siblings, last-write-wins or linearizable");
  }
  if (keyspace.linearizable() && (keyspace.r != ReplicaCount{} || keyspace.w != ReplicaCount{})) {
    return Invalid("r, w: a linearizable keyspace always asks a majority; leave them out");
  }
  return absl::OkStatus();
}

absl::Status CheckLayout(const Layout& layout) {
  if (layout.cluster_id == 0) return Invalid("layout: no cluster id");
  if (layout.epoch == 0) return Invalid("layout: epoch 0");
  if (layout.epoch == 1 && layout.base_digest != 0) return Invalid("layout: the first one has a base");
  if (layout.members.empty() || layout.members.size() > Ring::kMembersMax) {
    return Invalid("layout: " + std::to_string(layout.members.size()) + " members; it must have 1 to " +
                   std::to_string(Ring::kMembersMax));
  }
  if (!layout.members.front().id ||
      !StrictlyAscending(layout.members, [](const auto& a, const auto& b) { return a.id < b.id; })) {
    return Invalid("layout: members are not sorted by id");
  }
  if (layout.voters.empty() || layout.voters.size() > Ring::kMembersMax || !layout.voters.front() ||
      !StrictlyAscending(layout.voters, [](NodeId a, NodeId b) { return a < b; })) {
    return Invalid("layout: voters are missing, or not sorted by id");
  }
  if (const absl::Status status = CheckMovement(layout); !status.ok()) return status;
  if (const absl::Status status = CheckLosses(layout); !status.ok()) return status;
  if (absl::Status status = CheckKeyspaces(layout); !status.ok()) return status;
  return CheckRegionsOf(layout);
}

bool HasRegisters(const Layout& layout) {
  return std::ranges::any_of(layout.keyspaces, &KeyspaceSpec::linearizable);
}

bool NeedsFormat2(const Layout& layout) {
  return HasRegisters(layout) ||
         std::ranges::any_of(layout.keyspaces, [](const KeyspaceSpec& each) { return bool(each.partition); });
}

bool NeedsFormat3(const Layout& layout) {
  return !layout.given_up.empty() || !layout.former_ids.empty() || layout.move_digest != 0;
}

absl::Status CheckMajorities(const Layout& layout) {
  for (const KeyspaceSpec& keyspace : layout.keyspaces) {
    if (!keyspace.linearizable()) continue;
    if (absl::Status status = CheckCopiesFit(layout, keyspace); !status.ok()) return status;
    if (static_cast<size_t>(keyspace.n) <= layout.members.size()) continue;
    const std::string why = absl::StrCat(
        "the linearizable keyspace ", Quoted(keyspace.name), " needs a member for each of its ", keyspace.n,
        " replicas, and would have ", layout.members.size(), "; add nodes, or choose fewer replicas");
    return WithFailureReason(absl::FailedPreconditionError(why), FailureReason::kTooFewMembers);
  }
  return absl::OkStatus();
}

uint64_t DigestOf(const Layout& layout) {
  ByteWriter bytes(0);
  WriteLayout(bytes, layout);
  return TokenOf(bytes.Finish()).value;
}

uint64_t ClusterIdOf(std::vector<NodeId> nodes) {
  std::ranges::sort(nodes);
  std::string text;
  for (const NodeId node : nodes) text.append(ToString(node)).push_back('\n');
  const uint64_t hash = TokenOf(text).value;
  return hash == 0 ? 1 : hash;  // 0 says "no cluster"
}

Layout FirstLayout(std::vector<FirstMember> nodes) {
  assert(!nodes.empty());
  std::ranges::sort(nodes, {}, &FirstMember::id);
  Layout layout;
  layout.epoch = 1;
  const std::string region = nodes.front().region == kDefaultRegion ? "" : nodes.front().region;
  if (!region.empty()) layout.regions = {region};
  for (FirstMember& node : nodes) {
    layout.members.push_back(
        {.id = node.id, .zone = std::move(node.zone), .weight = node.weight, .tokens = {}, .region = region});
    layout.voters.push_back(node.id);
  }
  layout.cluster_id = ClusterIdOf(layout.voters);
  layout.keyspace_ids_used = 1;
  layout.keyspaces.push_back(PlacedIn(layout, {.id = 1, .name = "default", .r = {}, .w = {}}));
  layout.members = BalancedTokens({}, std::move(layout.members), static_cast<size_t>(layout.keyspaces[0].n));
  return layout;
}

Layout SuccessorOf(const Layout& base) {
  Layout next = base;
  next.epoch = base.epoch + 1;
  next.base_digest = DigestOf(base);
  next.abort = false;
  next.lost.clear();
  next.move_digest = next.move_base_digest = 0;
  next.keyspaces_changed = false;
  return next;
}

absl::StatusOr<Layout> WithKeyspace(const Layout& base, KeyspaceSpec keyspace) {
  // A cluster with a single region may grow towards a bare N.
  const bool must_fit = !keyspace.regions.empty() || base.regions.size() > 1;
  keyspace = PlacedAsNew(base, std::move(keyspace));
  if (absl::Status status = CheckKeyspace(keyspace); !status.ok()) return status;
  Layout next = SuccessorOf(base);
  if (FindByName(next.keyspaces, keyspace.name) != next.keyspaces.end()) {
    return absl::AlreadyExistsError("there is a keyspace " + Quoted(keyspace.name) + " already");
  }
  if (next.keyspaces.size() >= Layout::kKeyspacesMax ||
      next.keyspace_ids_used == std::numeric_limits<uint32_t>::max()) {
    return absl::ResourceExhaustedError("there are " + std::to_string(next.keyspaces.size()) +
                                        " keyspaces, and no more are possible; drop one first");
  }
  if (absl::Status status = CheckCopiesFit(base, keyspace); must_fit && !status.ok()) return status;
  const auto is_lost = [&](const RegionCopies& each) { return RemainingInRegion(base, each.region) == 0; };
  if (base.regions.size() > 1 && std::ranges::all_of(keyspace.regions, is_lost)) {
    return absl::FailedPreconditionError(
        "keyspace " + Quoted(keyspace.name) + " would have the copies " + CopiesText(keyspace.regions) +
        ", but all members there are given up; name another region with --copies");
  }
  keyspace.id = ++next.keyspace_ids_used;
  next.keyspaces.push_back(std::move(keyspace));
  if (absl::Status status = CheckMajorities(next); !status.ok()) return status;
  return next;
}

absl::StatusOr<Layout> WithKeyspaceChanged(const Layout& base, const KeyspaceSpec& keyspace) {
  Layout next = SuccessorOf(base);
  const auto found = FindByName(next.keyspaces, keyspace.name);
  if (found == next.keyspaces.end()) return NoSuchKeyspace(keyspace.name);
  if (absl::Status status = CheckKeyspace(keyspace); !status.ok()) return status;
  if (keyspace.n != found->n) {
    return Invalid("n: keyspace " + Quoted(keyspace.name) + " has " + std::to_string(found->n) +
                   " replicas, which cannot be changed");
  }
  if (keyspace.regions != found->regions || keyspace.local_quorums != found->local_quorums)
    return Invalid("copies: only a plan can change those of keyspace " + Quoted(keyspace.name));
  if (keyspace.conflict != found->conflict) {
    return Invalid("conflict: the rule of keyspace " + Quoted(keyspace.name) + " cannot be changed");
  }
  if (keyspace.partition != found->partition) {
    return Invalid("partition: the rule of keyspace " + Quoted(keyspace.name) + " cannot be changed");
  }
  const uint32_t id = found->id;
  *found = keyspace;
  found->id = id;
  return next;
}

absl::StatusOr<Layout> WithoutKeyspace(const Layout& base, std::string_view name) {
  Layout next = SuccessorOf(base);
  const auto found = FindByName(next.keyspaces, name);
  if (found == next.keyspaces.end()) return NoSuchKeyspace(name);
  next.keyspaces.erase(found);
  return next;
}

const KeyspaceSpec* View::Keyspace(std::string_view name) const {
  const auto name_of = [&](uint16_t index) { return std::string_view(layout.keyspaces[index].name); };
  const auto found = std::ranges::lower_bound(by_name, name, {}, name_of);
  return found != by_name.end() && name_of(*found) == name ? &layout.keyspaces[*found] : nullptr;
}

const KeyspaceSpec* View::Keyspace(uint32_t id) const {
  const auto found = std::ranges::lower_bound(layout.keyspaces, id, {}, &KeyspaceSpec::id);
  return found != layout.keyspaces.end() && found->id == id ? &*found : nullptr;
}

absl::StatusOr<std::shared_ptr<const View>> MakeView(Layout layout) {
  if (layout.keyspaces.size() > Layout::kKeyspacesMax || !IdsAscend(layout.keyspaces)) {
    return Invalid("layout: keyspaces are too many, or not sorted by id");
  }
  absl::StatusOr<Ring> ring = Ring::Build(layout.members);
  if (!ring.ok()) return ring.status();
  std::vector<uint16_t> by_name;
  for (size_t i = 0; i < layout.keyspaces.size(); ++i) by_name.push_back(static_cast<uint16_t>(i));
  std::ranges::sort(by_name, {},
                    [&](uint16_t index) -> const std::string& { return layout.keyspaces[index].name; });
  const uint64_t digest = DigestOf(layout);
  return std::make_shared<const View>(View{std::move(layout), digest, *std::move(ring), std::move(by_name)});
}

}  // namespace gyre
