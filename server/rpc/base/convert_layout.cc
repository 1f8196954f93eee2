// Between layouts and keyspaces on the wire and their values.
#include "server/rpc/base/convert_layout.h"

#include <optional>
#include <string>
#include <utility>

#include "server/rpc/base/convert_kv.h"

namespace gyre {
namespace {

constexpr char kSiblings[] = "siblings";
constexpr char kLastWriteWins[] = "last-write-wins";
constexpr char kLinearizable[] = "linearizable";

}  // namespace

absl::StatusOr<Layout> ToLayout(const v1::Layout& from) {
  Layout layout = {.cluster_id = from.cluster_id(),
                   .epoch = from.epoch(),
                   .base_digest = from.base_digest(),
                   .keyspace_ids_used = from.keyspace_ids_used(),
                   .fence = from.fence(),
                   .abort = from.abort(),
                   .former_ids = {from.former_ids().begin(), from.former_ids().end()},
                   .move_digest = from.move_digest(),
                   .move_base_digest = from.move_base_digest(),
                   .regions = {from.regions().begin(), from.regions().end()}};
  if (from.changed_move_digest() != 0) {
    layout.move_digest = from.changed_move_digest();
    layout.keyspaces_changed = true;
  }
  for (const v1::LayoutMember& member : layout.regions.empty() ? from.members() : from.regional_members()) {
    Member to = {.id = NodeId{member.id()},
                 .zone = member.zone(),
                 .weight = member.weight(),
                 .region = member.region()};
    to.tokens.reserve(static_cast<size_t>(member.tokens_size()));
    for (const uint64_t token : member.tokens()) to.tokens.push_back(Token{token});
    layout.members.push_back(std::move(to));
  }
  for (const v1::Keyspace& keyspace : from.keyspaces()) {
    absl::StatusOr<KeyspaceSpec> to = ToKeyspace(keyspace);
    if (!to.ok()) return to.status();
    layout.keyspaces.push_back(*std::move(to));
  }
  for (const uint64_t voter : from.voters()) layout.voters.push_back(NodeId{voter});
  for (const uint64_t node : from.lost()) layout.lost.push_back(NodeId{node});
  for (const uint64_t node : from.removed()) layout.removed.push_back(NodeId{node});
  for (const uint64_t node : from.given_up()) layout.given_up.push_back(NodeId{node});
  return layout;
}

void FromLayout(const Layout& from, v1::Layout& to) {
  to.set_cluster_id(from.cluster_id);
  to.set_epoch(from.epoch);
  to.set_base_digest(from.base_digest);
  to.set_keyspace_ids_used(from.keyspace_ids_used);
  for (const Member& member : from.members) {
    v1::LayoutMember& out = from.regions.empty() ? *to.add_members() : *to.add_regional_members();
    out.set_region(member.region);
    out.set_id(member.id.value);
    out.set_zone(member.zone);
    out.set_weight(member.weight);
    for (const Token token : member.tokens) out.add_tokens(token.value);
  }
  for (const KeyspaceSpec& keyspace : from.keyspaces) FromKeyspace(keyspace, *to.add_keyspaces());
  for (const NodeId voter : from.voters) to.add_voters(voter.value);
  for (const std::string& region : from.regions) to.add_regions(region);
  to.set_fence(from.fence);
  to.set_abort(from.abort);
  for (const NodeId node : from.lost) to.add_lost(node.value);
  for (const NodeId node : from.removed) to.add_removed(node.value);
  for (const NodeId node : from.given_up) to.add_given_up(node.value);
  for (const uint64_t id : from.former_ids) to.add_former_ids(id);
  to.set_move_digest(from.keyspaces_changed ? 0 : from.move_digest);
  to.set_changed_move_digest(from.keyspaces_changed ? from.move_digest : 0);
  to.set_move_base_digest(from.move_base_digest);
}

absl::StatusOr<KeyspaceSpec> ToKeyspace(const v1::Keyspace& from) {
  KeyspaceSpec to = {.id = from.id(),
                     .name = from.name(),
                     .n = static_cast<int>(from.n()),
                     .ttl_ms = from.ttl_ms(),
                     .strict = from.strict(),
                     .partition = {from.partition_until(), from.partition_bytes()},
                     .regions = RegionCopiesOfWire(from),
                     .local_quorums = from.local_quorums()};
  if (from.n() > KeyspaceSpec::kReplicasMax) {
    return absl::InvalidArgumentError("n is " + std::to_string(from.n()) + "; it must be 1 to " +
                                      std::to_string(KeyspaceSpec::kReplicasMax));
  }
  absl::StatusOr<std::optional<ReplicaCount>> r = ToReplicaCount("r", from.has_r(), from.r());
  if (!r.ok()) return r.status();
  absl::StatusOr<std::optional<ReplicaCount>> w = ToReplicaCount("w", from.has_w(), from.w());
  if (!w.ok()) return w.status();
  to.r = r->value_or(ReplicaCount{});
  to.w = w->value_or(ReplicaCount{});
  if (from.conflict() == kLastWriteWins) {
    to.conflict = ConflictRule::kLastWriteWins;
  } else if (from.conflict() == kLinearizable) {
    to.conflict = ConflictRule::kLinearizable;
  } else if (!from.conflict().empty() && from.conflict() != kSiblings) {
    return absl::InvalidArgumentError("conflict is \"" + from.conflict() + "\"; it must be " + kSiblings +
                                      ", " + kLastWriteWins + " or " + kLinearizable);
  }
  return to;
}

void FromKeyspace(const KeyspaceSpec& from, v1::Keyspace& to) {
  to.set_id(from.id);
  to.set_name(from.name);
  to.set_n(static_cast<uint32_t>(from.n));
  FromReplicaCount(from.r, *to.mutable_r());
  FromReplicaCount(from.w, *to.mutable_w());
  to.set_conflict(from.conflict == ConflictRule::kSiblings ? kSiblings
                  : from.linearizable()                    ? kLinearizable
                                                           : kLastWriteWins);
  to.set_ttl_ms(from.ttl_ms);
  to.set_strict(from.strict);
  to.set_partition_until(from.partition.until);
  to.set_partition_bytes(from.partition.bytes);
  AddCopiesToWire(from.regions, to);
  to.set_local_quorums(from.local_quorums);
}

}  // namespace gyre
