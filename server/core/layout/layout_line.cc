// What may follow what.
#include "server/core/layout/layout_line.h"

#include <algorithm>
#include <cassert>
#include <string>
#include <utility>

#include "server/core/layout/plan.h"
#include "server/core/layout/regions.h"

namespace gyre {
namespace {

absl::Status InvalidLine(const char* why) {
  return absl::InvalidArgumentError(std::string("layout: ") + why);
}

void AddSorted(std::vector<NodeId>& nodes, const std::vector<NodeId>& more) {
  nodes.insert(nodes.end(), more.begin(), more.end());
  std::ranges::sort(nodes);
  nodes.erase(std::ranges::unique(nodes).begin(), nodes.end());
}

// Each keyspace of `next` is new, or has the copies that it has in `base`.
bool KeepsPlacements(const Layout& base, const Layout& next) {
  return std::ranges::all_of(next.keyspaces, [&](const KeyspaceSpec& keyspace) {
    const auto was = std::ranges::find(base.keyspaces, keyspace.id, &KeyspaceSpec::id);
    return was == base.keyspaces.end() ? keyspace.id > base.keyspace_ids_used
                                       : was->copies() == keyspace.copies();
  });
}

absl::Status CheckMoving(const Layout& base, const Layout& next) {
  if (next.voters != base.voters) return InvalidLine("it moves data and has other voters than its base");
  if (next.abort) {
    return base.moves() && !base.abort ? absl::OkStatus()
                                       : InvalidLine("it aborts a rebalance that does not exist");
  }
  if (!IsFinished(base)) return InvalidLine("the change before it is not finished");
  if (!std::ranges::includes(next.removed, base.removed)) return InvalidLine("it omits removed nodes");
  if (!std::ranges::includes(MembersOf(base), next.lost))
    return InvalidLine("it gives up a node that is not a member");
  return absl::OkStatus();
}

}  // namespace

std::vector<NodeId> MembersOf(const Layout& layout) {
  std::vector<NodeId> members;
  members.reserve(layout.members.size());
  for (const Member& member : layout.members) members.push_back(member.id);
  return members;
}

std::vector<NodeId> RemainingOf(const Layout& layout) {
  std::vector<NodeId> members = MembersOf(layout);
  std::erase_if(members, [&](NodeId node) { return layout.GaveUp(node); });
  return members;
}

absl::Status CheckSuccessor(const Layout& base, const Layout& next) {
  if (absl::Status status = CheckLayout(next); !status.ok()) return status;
  if (next.epoch != base.epoch + 1 || next.base_digest != DigestOf(base))
    return InvalidLine("of another base");
  if (next.cluster_id != base.cluster_id || next.former_ids != base.former_ids)
    return InvalidLine("of another cluster");
  if (!std::ranges::includes(next.given_up, base.given_up)) return InvalidLine("it omits given-up nodes");
  if (next.keyspace_ids_used < base.keyspace_ids_used) return InvalidLine("it forgets which ids were used");
  if (next.begins_move()) return CheckMoving(base, next);
  if (next.moves()) {
    const bool changes_keyspaces =
        base.moves() && next == CarriedOnWithKeyspaces(base, next) && KeepsPlacements(base, next);
    return changes_keyspaces || next == GivenUp(base, next.given_up)
               ? absl::OkStatus()
               : InvalidLine("it changes the rebalance that it continues");
  }
  if (next.fence != base.fence) return InvalidLine("it forgets which layout moved data");
  if (next.voters != base.voters && next.voters != RemainingOf(next))
    return InvalidLine("it has unknown voters");
  if (!std::ranges::includes(next.removed, base.removed)) return InvalidLine("it omits removed nodes");
  return absl::OkStatus();
}

Layout AbortOf(const Layout& aborted, const Layout& before, std::vector<NodeId> lost) {
  assert(aborted.moves());
  assert(!aborted.abort);
  Layout next = before;
  next.epoch = aborted.epoch + 1;
  next.base_digest = DigestOf(aborted);
  next.fence = next.epoch;
  next.voters = aborted.voters;
  next.abort = true;
  next.lost = std::move(lost);
  next.cluster_id = aborted.cluster_id;
  next.former_ids = aborted.former_ids;
  next.given_up = aborted.given_up;
  next.move_digest = next.move_base_digest = 0;
  next.keyspaces_changed = false;
  return next;
}

bool IsAbortOf(const Layout& aborted, const Layout& before, const Layout& next) {
  return aborted.moves() && !aborted.abort && std::ranges::includes(MembersOf(aborted), next.lost) &&
         next == AbortOf(aborted, before, next.lost) && CheckSuccessor(aborted, next).ok();
}

bool HasMajorityLeft(const Layout& layout) {
  const auto left = std::ranges::count_if(layout.voters, [&](NodeId node) { return !layout.GaveUp(node); });
  return static_cast<size_t>(left) >= layout.majority();
}

Layout GivenUp(const Layout& base, const std::vector<NodeId>& nodes) {
  Layout next = SuccessorOf(base);
  AddSorted(next.given_up, nodes);
  if (!base.moves()) return next;
  next.abort = base.abort;
  next.lost = base.lost;
  next.move_digest = base.begins_move() ? next.base_digest : base.move_digest;
  next.move_base_digest = base.moves_from();
  next.keyspaces_changed = base.keyspaces_changed;
  return next;
}

Layout CarriedOnWithKeyspaces(const Layout& base, const Layout& changed) {
  assert(base.moves());
  Layout next = GivenUp(base, {});
  next.keyspaces = changed.keyspaces;
  next.keyspace_ids_used = changed.keyspace_ids_used;
  next.keyspaces_changed = true;
  return next;
}

Layout OldPlacementOf(const Layout& newest, const Layout& before) {
  Layout old = before;
  old.keyspaces = newest.keyspaces;
  old.keyspace_ids_used = newest.keyspace_ids_used;
  for (KeyspaceSpec& keyspace : old.keyspaces) {
    const auto was = std::ranges::find(before.keyspaces, keyspace.id, &KeyspaceSpec::id);
    if (was == before.keyspaces.end()) {
      keyspace = PlacedIn(before, keyspace);  // Only one of the two layouts may have named its regions.
      continue;
    }
    keyspace.n = was->n;
    keyspace.regions = was->regions;
    keyspace.local_quorums = was->local_quorums;
  }
  return old;
}

absl::StatusOr<Layout> TakenOver(const Layout& base, const Layout* other, const std::vector<NodeId>& kept,
                                 uint64_t cluster_id) {
  for (const NodeId node : kept) {
    if (!base.GaveUp(node)) continue;
    return absl::FailedPreconditionError(NodeName(node) +
                                         " was given up before, and cannot be kept; leave it out");
  }
  std::vector<NodeId> voters;
  std::vector<NodeId> lost;
  for (const NodeId node : ParticipantsOf(base, other)) {
    (std::ranges::binary_search(kept, node) ? voters : lost).push_back(node);
  }
  if (voters.empty()) {
    return absl::FailedPreconditionError(
        "none of the kept nodes is a member; gyre cluster status lists the members");
  }
  Layout next = GivenUp(base, lost);
  next.voters = std::move(voters);
  next.cluster_id = cluster_id;
  if (next.former_ids.size() == Layout::kFormerIdsMax) next.former_ids.erase(next.former_ids.begin());
  next.former_ids.push_back(base.cluster_id);
  return next;
}

std::vector<NodeId> ParticipantsOf(const Layout& newest, const Layout* other) {
  std::vector<NodeId> nodes = MembersOf(newest);
  AddSorted(nodes, newest.voters);
  if (other != nullptr) AddSorted(nodes, MembersOf(*other));
  std::erase_if(nodes, [&](NodeId node) { return newest.GaveUp(node); });
  return nodes;
}

absl::StatusOr<Layout> Finished(const Layout& base, bool renew) {
  if (IsFinished(base) && !renew) {
    return absl::FailedPreconditionError("the members are the voters already: nothing is to be finished");
  }
  Layout next = SuccessorOf(base);
  if (!IsFinished(base)) next.voters = RemainingOf(base);
  return next;
}

}  // namespace gyre
