// The line of layouts: what may follow what. Functions of layouts.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <vector>

#include "server/core/layout/layout.h"

namespace gyre {

// The ids of its members, sorted.
std::vector<NodeId> MembersOf(const Layout& layout);

// Those of them that are not given up, sorted.
std::vector<NodeId> RemainingOf(const Layout& layout);

// OK, or INVALID_ARGUMENT saying why `next` can be no successor of `base`, whatever is known of the movement
// to `base`. What only an abort's other layout shows is for IsAbortOf.
//
// A layout that moves data keeps its base's voters, and is made only of a base whose members are its voters:
// newcomers that die at once must not block the way back.
absl::Status CheckSuccessor(const Layout& base, const Layout& next);

// Goes back from `aborted`, whose movement is not over, to `before`, its old placement (OldPlacementOf).
// `lost`: newcomers of `aborted` that are not waited for. REQUIRES: aborted.moves() and not aborted.abort.
Layout AbortOf(const Layout& aborted, const Layout& before, std::vector<NodeId> lost);
bool IsAbortOf(const Layout& aborted, const Layout& before, const Layout& next);

// Whether the voters that are not given up are a majority of all voters.
bool HasMajorityLeft(const Layout& layout);

// `base` with these nodes given up, too. Ring and voters stay, so no quorum gets smaller. If `base` moves
// data, the result carries that movement on. Without nodes it only renews the votes.
Layout GivenUp(const Layout& base, const std::vector<NodeId>& nodes);

// Carries the movement of `base` on, with the keyspaces of `changed`. REQUIRES: base.moves().
Layout CarriedOnWithKeyspaces(const Layout& base, const Layout& changed);

// The old placement of the keyspaces of `newest`: `before`, which the rows move from, with those keyspaces in
// the place of its own. A keyspace that both have keeps its old copies, home and kind of quorum.
Layout OldPlacementOf(const Layout& newest, const Layout& before);

// The first layout of a cluster that goes on from `base` under a new id. The members and voters of `base`,
// and of `other` (the layout that is active beside it, or nullptr), are its voters if they are among `kept`.
// All others of them are given up. FAILED_PRECONDITION if a kept node was given up before, or none is a
// member. REQUIRES: `kept` is sorted.
absl::StatusOr<Layout> TakenOver(const Layout& base, const Layout* other, const std::vector<NodeId>& kept,
                                 uint64_t cluster_id);

// The members of both layouts and the voters of `newest`, unless they are given up; sorted. These are the
// nodes that may know or act on a layout. `other` may be nullptr.
std::vector<NodeId> ParticipantsOf(const Layout& newest, const Layout* other);

// `base`, whose movement is over, with its remaining members as voters. FAILED_PRECONDITION when they are
// already, unless with `renew`.
absl::StatusOr<Layout> Finished(const Layout& base, bool renew);

}  // namespace gyre
