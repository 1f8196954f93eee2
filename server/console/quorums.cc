// Counts replicas arc by arc, as a coordinator would for a key there.
#include "server/console/quorums.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "ring/replication.h"

namespace gyre::health {
namespace {

ReplicaCount RuleOf(const v1::Replicas& replicas) {
  if (replicas.has_count()) return {ReplicaCount::How::kCount, replicas.count()};
  if (replicas.name() == v1::Replicas::ONE) return {ReplicaCount::How::kOne};
  return {replicas.name() == v1::Replicas::ALL ? ReplicaCount::How::kAll : ReplicaCount::How::kQuorum};
}

struct Ability {
  bool up = false;
  bool holds = false;
  bool reads = false;
  bool writes = false;
  bool undamaged = false;
};

// By member index.
std::vector<Ability> AbilitiesIn(const Ring& ring, const Survey& survey, bool linearizable) {
  std::vector<Ability> abilities(ring.members().size());
  for (const v1::Node& node : survey.status.topology().nodes()) {
    NodeId id;
    if (!IsUp(node) || !ParseNodeId(node.id(), id) || ring.IndexOf(id) < 0) continue;
    const v1::NodeFacts& facts = node.facts();
    const bool counts = !linearizable || !(facts.abstains() || facts.closed());
    abilities[static_cast<size_t>(ring.IndexOf(id))] = {.up = true,
                                                        .holds = IsReadable(node),
                                                        .reads = counts && IsReadable(node),
                                                        .writes = counts && facts.refuses_writes().empty(),
                                                        .undamaged = !IsDamaged(node)};
  }
  return abilities;
}

Quorums QuorumsIn(const Ring& ring, const Survey& survey, const v1::Keyspace& keyspace, size_t n) {
  const bool linearizable = keyspace.conflict() == "linearizable";
  const Replication replication(ring, std::clamp<size_t>(n, 1, Ring::kPreferencesMax), RuleOf(keyspace.r()),
                                RuleOf(keyspace.w()));
  const std::vector<Ability> able = AbilitiesIn(ring, survey, linearizable);
  Quorums all = {.keyspace = {},
                 .sloppy = !keyspace.strict() && !linearizable,
                 .copies = static_cast<int64_t>(replication.copies()),
                 .read_quorum = static_cast<int64_t>(replication.QuorumSize(Replication::Need::kRead)),
                 .write_quorum = static_cast<int64_t>(replication.QuorumSize(Replication::Need::kWrite))};
  for (size_t arc = 0; arc < ring.arc_count(); ++arc) {
    int64_t down = 0, missing = 0, readers = 0, undamaged = 0, writers = 0;
    const auto preferences = ring.PreferencesOfArc(arc);
    const auto copies = static_cast<size_t>(all.copies);
    for (const MemberIndex member : preferences.first(copies)) {
      const Ability& replica = able[member];
      down += !replica.up;
      missing += !replica.holds;
      readers += replica.reads;
      undamaged += replica.reads && replica.undamaged;
      writers += replica.writes;
    }
    all.spare = std::min({all.spare, undamaged - all.read_quorum, writers - all.write_quorum});
    // A fallback stands in for a replica that is down, but not for one whose disk is full. It does not help a
    // read, because it has only the keys that were written lately.
    for (const MemberIndex member : preferences.subspan(copies)) {
      if (!all.sloppy || down == 0) break;
      down -= able[member].up;
      writers += able[member].writes;
    }
    const double width = FractionOf(TokenRange{ring.ArcBegin(arc), ring.ArcEnd(arc)}.width());
    if (readers < all.read_quorum) all.unreadable += width;
    if (writers < all.write_quorum) all.unwritable += width;
    if (undamaged < all.read_quorum) all.needs_damaged += width;
    if (missing >= all.write_quorum) all.exposed += width;
  }
  return all;
}

// A write needs a quorum in both placements. Each node reads from the old one until its step sync-ack, unless
// the rebalance was aborted.
Quorums DuringRebalance(Quorums next, Quorums old, const Survey& survey) {
  const bool aborted = std::ranges::any_of(
      survey.reports, [](const auto& each) { return each.second.moves && each.second.moves->going_back(); });
  bool reads_next = false;
  bool reads_old = false;
  for (const v1::Node& node : survey.status.topology().nodes()) {
    if (!node.member() || !IsUp(node)) continue;
    (aborted || node.step() == "sync-ack" || node.step() == "done" ? reads_next : reads_old) = true;
  }
  if (!reads_next) next.unreadable = next.needs_damaged = 0;
  if (!reads_old) old.unreadable = old.needs_damaged = 0;
  for (const auto part :
       {&Quorums::unreadable, &Quorums::unwritable, &Quorums::needs_damaged, &Quorums::exposed})
    next.*part = std::max(next.*part, old.*part);
  next.spare = std::min(next.spare, old.spare);
  return next;
}

}  // namespace

std::vector<Quorums> QuorumsOf(const Survey& survey) {
  if (!survey.ring) return {};
  std::vector<Quorums> all;
  // Most keyspaces share their rules, and a large ring has 100,000 arcs.
  std::map<std::tuple<uint32_t, uint32_t, std::string, std::string, std::string, bool>, Quorums> by_rules;
  for (const v1::Keyspace& keyspace : survey.status.topology().keyspaces()) {
    const auto& other_n = survey.status.other_n();
    const uint32_t old_n = other_n.contains(keyspace.name()) ? other_n.at(keyspace.name()) : keyspace.n();
    const auto [known, is_new] =
        by_rules.try_emplace({keyspace.n(), old_n, keyspace.r().SerializeAsString(),
                              keyspace.w().SerializeAsString(), keyspace.conflict(), keyspace.strict()});
    Quorums& quorums = known->second;
    if (is_new) quorums = QuorumsIn(*survey.ring, survey, keyspace, keyspace.n());
    if (is_new && survey.other_ring)
      quorums = DuringRebalance(quorums, QuorumsIn(*survey.other_ring, survey, keyspace, old_n), survey);
    all.emplace_back(quorums).keyspace = keyspace.name();
  }
  return all;
}

}  // namespace gyre::health
