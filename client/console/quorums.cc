// Counts replicas arc by arc, as a coordinator would for a key there.
#include "client/console/quorums.h"

#include <algorithm>
#include <map>
#include <set>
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
  std::string_view machine = {};  // Empty if it is not known, or if all members share one.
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
  std::set<std::string_view> machines;
  for (const v1::Node& node : survey.status.topology().nodes()) {
    if (node.member()) machines.insert(node.machine());
  }
  for (const v1::Node& node : survey.status.topology().nodes()) {
    if (NodeId id; machines.size() > 1 && ParseNodeId(node.id(), id) && ring.IndexOf(id) >= 0)
      abilities[static_cast<size_t>(ring.IndexOf(id))].machine = node.machine();
  }
  return abilities;
}

// How many fallbacks take a write. None runs on the machine of another replica or fallback.
int64_t FallbackWriters(std::span<const MemberIndex> preferences, size_t copies,
                        const std::vector<Ability>& able) {
  const auto replicas = preferences.first(copies), spares = preferences.subspan(copies);
  std::vector<MemberIndex> taking_part(replicas.begin(), replicas.end());
  int64_t writers = 0;
  for (const MemberIndex absent : replicas) {
    if (able[absent].up) continue;
    const auto fallback = std::ranges::find_if(spares, [&](MemberIndex spare) {
      const std::string_view machine = able[spare].machine;
      return able[spare].up && std::ranges::none_of(taking_part, [&](MemberIndex other) {
               return other == spare ||
                      (other != absent && !machine.empty() && able[other].machine == machine);
             });
    });
    if (fallback == spares.end()) continue;
    taking_part.push_back(*fallback);
    writers += able[*fallback].writes;
  }
  return writers;
}

// What the replicas of one key can do.
struct ReplicaTally {
  int64_t missing = 0;
  int64_t readers = 0;
  int64_t undamaged = 0;
  int64_t writers = 0;
  int64_t fallback_writers = 0;

  // Adds one region, whose first `copies` preferences are replicas.
  void Add(std::span<const MemberIndex> preferences, size_t copies, const std::vector<Ability>& able) {
    int64_t down = 0;
    for (const MemberIndex member : preferences.first(copies)) {
      const Ability& replica = able[member];
      down += !replica.up;
      missing += !replica.holds;
      readers += replica.reads;
      undamaged += replica.reads && replica.undamaged;
      writers += replica.writes;
    }
    // A fallback stands in for a replica that is down, but not for one whose disk is full. It does not help a
    // read, because it has only the keys that were written lately.
    if (down > 0) fallback_writers += FallbackWriters(preferences, copies, able);
  }
};

Quorums QuorumsIn(const Replication& group, const Survey& survey, const v1::Keyspace& keyspace) {
  const bool linearizable = keyspace.conflict() == "linearizable";
  const Ring& ring = group.ring();
  const std::vector<Ability> able = AbilitiesIn(ring, survey, linearizable);
  Quorums all = {.keyspace = {},
                 .sloppy = !keyspace.strict() && !linearizable,
                 .copies = static_cast<int64_t>(group.copies()),
                 .read_quorum = static_cast<int64_t>(group.QuorumSize(Replication::Need::kRead)),
                 .write_quorum = static_cast<int64_t>(group.QuorumSize(Replication::Need::kWrite))};
  const std::vector<Replication> regions = group.ByRegion();
  for (size_t arc = 0; arc < ring.arc_count(); ++arc) {
    ReplicaTally tally;
    for (const Replication& region : regions) {
      const auto preferences = ring.regions().size() == 1
                                   ? ring.PreferencesOfArc(arc)
                                   : ring.PreferencesIn(region.home(), ring.ArcEnd(arc));
      tally.Add(preferences, std::min(region.copies(), preferences.size()), able);
    }
    all.spare = std::min({all.spare, tally.undamaged - all.read_quorum, tally.writers - all.write_quorum});
    const double width = FractionOf(TokenRange{ring.ArcBegin(arc), ring.ArcEnd(arc)}.width());
    if (tally.readers < all.read_quorum) all.unreadable += width;
    if (tally.writers + (all.sloppy ? tally.fallback_writers : 0) < all.write_quorum) all.unwritable += width;
    if (tally.undamaged < all.read_quorum) all.needs_damaged += width;
    if (tally.missing >= all.write_quorum) all.exposed += width;
  }
  return all;
}

void TakeWorseFigures(const Quorums& other, Quorums& quorums) {
  for (const auto part :
       {&Quorums::unreadable, &Quorums::unwritable, &Quorums::needs_damaged, &Quorums::exposed})
    quorums.*part = std::max(quorums.*part, other.*part);
  quorums.spare = std::min(quorums.spare, other.spare);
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
  TakeWorseFigures(old, next);
  return next;
}

Quorums QuorumsOfKeyspace(const Survey& survey, const v1::Keyspace& keyspace, const Copies& old_copies) {
  const v1::Topology& topology = survey.status.topology();
  const ReplicaCount r = RuleOf(keyspace.r()), w = RuleOf(keyspace.w());
  std::vector<std::pair<Replication, Quorums>> counted;  // Regions often share a group.
  const auto count = [&](const Replication& group) {
    for (const auto& [known, quorums] : counted) {
      if (known == group) return quorums;
    }
    return counted.emplace_back(group, QuorumsIn(group, survey, keyspace)).second;
  };
  const Replication next(*survey.ring, CopiesOfWire(keyspace), r, w);
  Quorums all = {.keyspace = {},
                 .placement = CopiesOfWire(keyspace),
                 .copies = static_cast<int64_t>(next.copies()),
                 .read_quorum = static_cast<int64_t>(next.QuorumSize(Replication::Need::kRead)),
                 .write_quorum = static_cast<int64_t>(next.QuorumSize(Replication::Need::kWrite))};
  for (const std::string& region : survey.ring->regions()) {
    Quorums here = count(next.GroupOf(region));
    if (survey.other_ring)
      here = DuringRebalance(here, count(Replication(*survey.other_ring, old_copies, r, w).GroupOf(region)),
                             survey);
    all.sloppy = here.sloppy;
    all.exposed = std::max(all.exposed, here.exposed);
    if (here.unreadable > 0 || here.unwritable > 0) all.fails_in.insert(region);
    const auto serves_there = [&](const v1::Node& node) {
      return node.member() && IsUp(node) && node.region() == region;
    };
    if (topology.regions_size() < 2 || region == topology.region() ||
        std::ranges::any_of(topology.nodes(), serves_there))
      TakeWorseFigures(here, all);
  }
  return all;
}

}  // namespace

Copies OldCopiesOf(const v1::Keyspace& keyspace, const v1::ClusterStatusReply& status) {
  const auto old = std::ranges::find(status.other_keyspaces(), keyspace.id(), &v1::Keyspace::id);
  if (old != status.other_keyspaces().end()) return CopiesOfWire(*old);
  const auto old_n = status.other_n().find(keyspace.name());
  return old_n == status.other_n().end() ? CopiesOfWire(keyspace) : Copies(old_n->second);
}

std::vector<Quorums> QuorumsOf(const Survey& survey) {
  if (!survey.ring) return {};
  std::vector<Quorums> all;
  // Most keyspaces share their rules, and a large ring has 100,000 arcs.
  std::map<std::tuple<Copies, Copies, std::string, std::string, std::string, bool>, Quorums> by_rules;
  for (const v1::Keyspace& keyspace : survey.status.topology().keyspaces()) {
    const Copies old_copies = OldCopiesOf(keyspace, survey.status);
    const auto [known, is_new] =
        by_rules.try_emplace({CopiesOfWire(keyspace), old_copies, keyspace.r().SerializeAsString(),
                              keyspace.w().SerializeAsString(), keyspace.conflict(), keyspace.strict()});
    if (is_new) known->second = QuorumsOfKeyspace(survey, keyspace, old_copies);
    all.emplace_back(known->second).keyspace = keyspace.name();
  }
  return all;
}

}  // namespace gyre::health
