// Changes of a layout.
#include "server/core/membership/agreement/change.h"

#include <algorithm>

#include "server/core/layout/layout_line.h"
#include "server/core/layout/needed.h"
#include "server/core/layout/regions.h"
#include "storage/format/failure_reason.h"

namespace gyre {
namespace {

KeyspaceSpec Edited(KeyspaceSpec keyspace, const LayoutChange::Set& set) {
  keyspace.r = set.r.value_or(keyspace.r);
  keyspace.w = set.w.value_or(keyspace.w);
  keyspace.ttl_ms = set.ttl_ms.value_or(keyspace.ttl_ms);
  keyspace.strict = set.strict.value_or(keyspace.strict);
  return keyspace;
}

std::string LayoutNameOf(uint64_t epoch, uint64_t digest) {
  return (epoch == 0 ? "" : "epoch " + std::to_string(epoch) + ", ") + "digest " + ToString(Token{digest});
}

// Whether `next` has a new keyspace of which some keys have no majority left among their old replicas.
bool LacksOldReplicas(const ChangeBase& base, const Layout& next) {
  if (next.abort || next.keyspace_ids_used == base.newest.layout.keyspace_ids_used) return false;
  std::vector<bool> remains;
  for (const Member& member : base.other->ring.members()) remains.push_back(!next.GaveUp(member.id));
  return base.other->ReplicationOf(next.keyspaces.back())
             .WithoutQuorum(Replication::Need::kMajority, remains) > 0;
}

// The keyspaces of `changed` lie in both placements until the rebalance ends, and an abort may leave them in
// the old one. So they must fit both.
absl::StatusOr<Layout> DuringRebalance(const ChangeBase& base, const Layout& changed) {
  const Layout& newest = base.newest.layout;
  Layout next = CarriedOnWithKeyspaces(newest, changed);
  const Layout old = OldPlacementOf(next, base.other->layout);
  absl::Status fits = CheckLayout(old);
  fits.Update(CheckMajorities(old));
  if (old.regions.size() > 1 && next.keyspace_ids_used != newest.keyspace_ids_used)
    fits.Update(CheckCopiesFit(old, old.keyspaces.back()));
  if (!fits.ok()) {
    const absl::Status refusal = absl::FailedPreconditionError(
        "a rebalance is under way, and this does not fit the replicas from before it (" +
        std::string(fits.message()) +
        "); nothing was changed. Try again when gyre cluster moves shows that it has ended");
    return WithFailureReason(refusal, FailureReasonOf(fits));
  }
  if (!newest.abort && !newest.given_up.empty() && !Strands(*base.other, base.newest, newest.given_up) &&
      Strands(**MakeView(old), **MakeView(next), newest.given_up)) {
    return absl::FailedPreconditionError(
        "the rebalance under way would move keys of this keyspace to nodes that are given up, and would be "
        "aborted for that; nothing was changed. Give the keyspace more replicas, or create it when those "
        "nodes are replaced");
  }
  if (LacksOldReplicas(base, next)) {
    return absl::FailedPreconditionError(
        "until the rebalance ends, some keys of this keyspace would lie on nodes that are given up, and "
        "could hold it "
        "up; nothing was changed. Give the keyspace more replicas, or create it after the rebalance");
  }
  return next;
}

struct Applier {
  const ChangeBase& base;
  const Layout& newest = base.newest.layout;

  absl::StatusOr<Layout> operator()(const LayoutChange::Create& create) const {
    return WithKeyspace(newest, create.keyspace);
  }
  absl::StatusOr<Layout> operator()(const LayoutChange::Set& set) const {
    const auto found = std::ranges::find(newest.keyspaces, set.name, &KeyspaceSpec::name);
    if (found == newest.keyspaces.end())
      return absl::NotFoundError("there is no keyspace '" + set.name + "'");
    return WithKeyspaceChanged(newest, Edited(*found, set));
  }
  absl::StatusOr<Layout> operator()(const LayoutChange::Drop& drop) const {
    return WithoutKeyspace(newest, drop.name);
  }
  absl::StatusOr<Layout> operator()(const LayoutChange::Members& members) const {
    if (!IsFinished(newest)) {
      return absl::FailedPreconditionError("the last change is just being finished, try again");
    }
    absl::StatusOr<Layout> next =
        members.next != nullptr ? *members.next : WithMembers(newest, members.changes);
    if (!next.ok()) return next;
    if (absl::Status status = CheckSuccessor(newest, *next); !status.ok()) return status;
    return next;
  }
  absl::StatusOr<Layout> operator()(const LayoutChange::Abort& abort) const {
    if (base.other == nullptr) {
      return absl::FailedPreconditionError("no data moves: there is no rebalance to abort");
    }
    if (newest.abort)
      return absl::FailedPreconditionError("the rebalance is already being aborted: " + base.progress);
    if (AbortStrands(*base.other, base.newest) && !Strands(*base.other, base.newest, newest.given_up)) {
      return absl::FailedPreconditionError(
          "all old replicas of some keys are given up, so only the new ones can have their rows; nothing was "
          "changed. Let the rebalance end. If a new node is gone for good, too, run gyre cluster give-up for "
          "it");
    }
    Layout next = AbortOf(newest, base.other->layout, abort.lost);
    if (IsAbortOf(newest, base.other->layout, next)) return next;
    return absl::InvalidArgumentError(
        "lost: only nodes that came with the newest layout may be given up, sorted by id");
  }
  absl::StatusOr<Layout> operator()(const LayoutChange::Finish& finish) const {
    return Finished(newest, finish.renew);
  }
  absl::StatusOr<Layout> operator()(const LayoutChange::GiveUp& give_up) const {
    Layout next = GivenUp(newest, give_up.nodes);
    if (absl::Status status = CheckLayout(next); !status.ok()) return status;
    if (HasMajorityLeft(next)) return next;
    return absl::FailedPreconditionError(
        "no majority of the voters would be left, and nothing was changed; see gyre cluster take-over");
  }
  absl::StatusOr<Layout> operator()(const LayoutChange::TakeOver&) const {
    return absl::InternalError("the voters do not choose a take-over");
  }
  absl::StatusOr<Layout> operator()(const LayoutChange::MakeStrict&) const {
    Layout next = SuccessorOf(newest);
    for (KeyspaceSpec& keyspace : next.keyspaces) keyspace.strict |= keyspace.sloppy();
    return next;
  }
};

struct Shower {
  const View& view;

  bool operator()(const LayoutChange::Create& create) const {
    const KeyspaceSpec* const found = view.Keyspace(create.keyspace.name);
    if (found == nullptr) return false;
    KeyspaceSpec asked = PlacedAsNew(view.layout, create.keyspace);
    asked.id = found->id;
    return *found == asked;
  }
  bool operator()(const LayoutChange::Set& set) const {
    const KeyspaceSpec* const found = view.Keyspace(set.name);
    return found != nullptr && *found == Edited(*found, set);
  }
  bool operator()(const LayoutChange::Drop& drop) const { return view.Keyspace(drop.name) == nullptr; }
  // Whoever missed layouts cannot tell.
  bool operator()(const LayoutChange::Members&) const { return false; }
  bool operator()(const LayoutChange::Abort&) const { return false; }
  bool operator()(const LayoutChange::Finish&) const { return false; }
  bool operator()(const LayoutChange::TakeOver&) const { return false; }
  bool operator()(const LayoutChange::MakeStrict&) const { return false; }
  bool operator()(const LayoutChange::GiveUp& give_up) const {
    return !give_up.nodes.empty() && std::ranges::includes(view.layout.given_up, give_up.nodes);
  }
};

}  // namespace

bool IsAboutKeyspace(const LayoutChange::What& what) {
  return std::holds_alternative<LayoutChange::Create>(what) ||
         std::holds_alternative<LayoutChange::Set>(what) || std::holds_alternative<LayoutChange::Drop>(what);
}

// A member that has not heard of a give-up would still hand its hints to that node, if it came back.
bool MustWaitUntilKnown(const LayoutChange::What& what) {
  return IsAboutKeyspace(what) || std::holds_alternative<LayoutChange::GiveUp>(what);
}

absl::StatusOr<Layout> Apply(const ChangeBase& base, const LayoutChange::What& what) {
  const auto* const members = std::get_if<LayoutChange::Members>(&what);
  if (members != nullptr && members->base_digest != base.newest.digest) {
    return absl::FailedPreconditionError("the layout has changed since the plan was made (it was of " +
                                         LayoutNameOf(members->base_epoch, members->base_digest) + ", now " +
                                         LayoutNameOf(base.newest.layout.epoch, base.newest.digest) +
                                         "): plan again");
  }
  if (base.other != nullptr && (members != nullptr || std::holds_alternative<LayoutChange::Finish>(what))) {
    return absl::FailedPreconditionError(
        base.progress + "; until that is over no plan can be applied, but " +
        "gyre cluster moves abort goes back, and gyre cluster give-up ends the wait "
        "for a node that never returns");
  }
  absl::StatusOr<Layout> next = std::visit(Applier{base}, what);
  if (next.ok() && base.other != nullptr && IsAboutKeyspace(what)) return DuringRebalance(base, *next);
  return next;
}

bool Shows(const View& view, const LayoutChange::What& what) { return std::visit(Shower{view}, what); }

}  // namespace gyre
