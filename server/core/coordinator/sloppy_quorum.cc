// The sloppy quorum: replicas, fallbacks, and the sizes of quorums.
#include "server/core/coordinator/sloppy_quorum.h"

#include "server/core/coordinator/acks.h"
#include "server/core/layout/shared_machines.h"

namespace gyre {
namespace {

// Replaces each replica in `slots` that is down by a fallback: the next node in the preference list of the
// replica's region that is up, is not in the set yet, and shares no machine with another node of the set.
void StandIn(const Turn& turn, const View& view, Token token, Quorum::Slots slots, ReplicaSet& set) {
  for (int slot = 0; slot < set.size(); ++slot) {
    if ((slots >> slot & 1) == 0 || turn.Up(set[slot])) continue;
    for (const MemberIndex member : view.ring.PreferencesIn(view.ring.RegionOf(set[slot]), token)) {
      const NodeId id = view.ring.members()[member].id;
      if (!turn.Up(id) || set.SlotOf(id) >= 0 || SharesMachine(turn.layouts, set, slot, id)) continue;
      set.StandIn(slot, id);
      break;
    }
  }
}

ReplicaSet ChooseHolders(const Turn& turn, const KeyspaceSpec& keyspace, Token token, bool sloppy,
                         std::string_view region) {
  ReplicaSet holders = ReplicaSet::ToWrite(*turn.view(), keyspace, token, region);

  // During a rebalance, `first()` has the slots of the newest layout's replicas, and `second()` those of the
  // previous layout's. A replica that is in both gets its fallback from the layout without the joining nodes,
  // because nobody waits for their hints after an abort. That is the previous layout, unless the newest one
  // is itself the abort.
  Quorum::Slots from_previous = 0;  // These slots get their fallbacks from the previous layout.
  const View* const previous = turn.layouts.other.get();
  if (const KeyspaceSpec* there = previous == nullptr ? nullptr : previous->Keyspace(keyspace.id)) {
    holders.Join(ReplicaSet::ToWrite(*previous, *there, token, region));
    const Quorum::Slots only_previous = holders.second() & ~holders.first();
    from_previous = turn.view()->layout.abort ? only_previous : holders.second();
    if (sloppy) StandIn(turn, *previous, token, from_previous, holders);
  }

  if (sloppy) StandIn(turn, *turn.view(), token, holders.first() & ~from_previous, holders);
  return holders;
}

}  // namespace

ReplicaSet ReadersOf(const Turn& turn, const KeyspaceSpec& keyspace, Token token, bool strict,
                     std::string_view region) {
  ReplicaSet readers = ReplicaSet::ToRead(*turn.reads(), AsRead(turn, keyspace), token, region);
  if (!strict && !keyspace.strict) StandIn(turn, *turn.reads(), token, readers.first(), readers);
  return readers;
}

ReplicaSet HoldersOf(const Turn& turn, const KeyspaceSpec& keyspace, Token token, bool strict,
                     std::string_view region) {
  return ChooseHolders(turn, keyspace, token, /*sloppy=*/!strict && !keyspace.strict, region);
}

ReplicaSet HoldersWithFallbacks(const Turn& turn, const KeyspaceSpec& keyspace, Token token,
                                std::string_view region) {
  return ChooseHolders(turn, keyspace, token, /*sloppy=*/true, region);
}

int CountUp(const Turn& turn, const ReplicaSet& replicas, Quorum::Slots slots) {
  int up = 0;
  for (int slot = 0; slot < replicas.size(); ++slot) {
    if ((slots >> slot & 1) != 0 && turn.Up(replicas[slot])) ++up;
  }
  return up;
}

absl::StatusOr<int> NeededReplicas(const char* field, const std::optional<ReplicaCount>& asked,
                                   const ReplicaCount& usual, const KeyspaceSpec& keyspace, int replicas,
                                   std::string_view region) {
  const int n = keyspace.CopiesOfGroup(region);
  const ReplicaCount& count = asked ? *asked : usual;
  if (absl::Status status = rules::CheckCount(field, count, keyspace.name, n); !status.ok()) return status;
  const int need = CountOf(count, replicas);
  if (need == 0) {
    return WithAcks(absl::UnavailableError(std::string(field) + " is " + std::to_string(count.count) +
                                           " but the cluster has " + std::to_string(replicas) +
                                           " node(s); add nodes or ask for fewer replicas"),
                    {0, CountOf(count, n)});
  }
  return need;
}

bool KnowsGroup(const Turn& turn, const KeyspaceSpec& keyspace, std::string_view region) {
  if (!region.empty() || !turn.spans_regions()) return true;
  const auto has_groups = [&](const View* view) {
    const KeyspaceSpec* const there = view == nullptr ? nullptr : view->Keyspace(keyspace.id);
    return there != nullptr && view->ReplicationOf(*there).has_several_groups();
  };
  return !has_groups(turn.view().get()) && !has_groups(turn.layouts.other.get());
}

const KeyspaceSpec& AsRead(const Turn& turn, const KeyspaceSpec& keyspace) {
  const KeyspaceSpec* const read = turn.reads()->Keyspace(keyspace.id);
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): it belongs to a view.
  return read == nullptr ? keyspace : *read;
}

}  // namespace gyre
