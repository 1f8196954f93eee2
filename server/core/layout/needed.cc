// Which members a rebalance cannot do without.
#include "server/core/layout/needed.h"

#include <algorithm>
#include <set>

#include "ring/replica_ranges.h"
#include "ring/ring_diff.h"

namespace gyre {
namespace {

// How many replicas of a key may not be missing. R replicas that have not heard of an abort could still
// answer a read by what it takes back. A read is only promised to see a write when R + W > n; with less in
// the keyspace a client may ask for more, up to quorums.
int ReadersOf(const KeyspaceSpec& keyspace) {
  const int r = CountOf(keyspace.r, keyspace.n);
  return r + CountOf(keyspace.w, keyspace.n) > keyspace.n ? r : keyspace.n / 2 + 1;
}

struct ReplicasLeft {
  size_t before = 0;
  size_t after = 0;
  size_t places_after = 0;
};

// Whether `holds` for the replicas that are not given up, of any range that moves.
bool AnyRange(const View& from, const View& to, const std::vector<NodeId>& given_up, auto holds) {
  if (given_up.empty()) return false;
  const auto left = [&](const std::vector<NodeId>& nodes) {
    return static_cast<size_t>(std::ranges::count_if(
        nodes, [&](NodeId node) { return !std::ranges::binary_search(given_up, node); }));
  };
  std::set<std::pair<int, int>> seen;
  for (const KeyspaceSpec& keyspace : to.layout.keyspaces) {
    const KeyspaceSpec* const was = from.Keyspace(keyspace.id);
    if (was == nullptr || !seen.insert({was->n, keyspace.n}).second) continue;
    for (const RingChange& change :
         DiffRings({from.ring, static_cast<size_t>(was->n)}, {to.ring, static_cast<size_t>(keyspace.n)})) {
      if (holds(ReplicasLeft{left(change.before), left(change.after), change.after.size()})) return true;
    }
  }
  return false;
}

}  // namespace

bool Strands(const View& from, const View& to, const std::vector<NodeId>& given_up) {
  return AnyRange(from, to, given_up, [](const ReplicasLeft& left) {
    return left.after <= left.places_after / 2 && left.after < left.before;
  });
}

bool AbortStrands(const View& from, const View& to) {
  return AnyRange(from, to, to.layout.given_up,
                  [](const ReplicasLeft& left) { return left.before == 0 && left.after > 0; });
}

std::vector<NodeId> GainersOf(const View& before, const View& after, bool comparing) {
  const bool same_ring = before.layout.members == after.layout.members;
  std::set<std::pair<int, int>> seen;
  std::set<NodeId> gainers;
  for (const KeyspaceSpec& keyspace : after.layout.keyspaces) {
    const KeyspaceSpec* const was = before.Keyspace(keyspace.id);
    if (was == nullptr || (same_ring && was->n == keyspace.n) || !seen.insert({was->n, keyspace.n}).second)
      continue;
    for (const RingChange& change : DiffRings({before.ring, static_cast<size_t>(was->n)},
                                              {after.ring, static_cast<size_t>(keyspace.n)})) {
      for (const NodeId node : change.after) {
        if ((comparing && was->n != keyspace.n) ||
            std::ranges::find(change.before, node) == change.before.end())
          gainers.insert(node);
      }
    }
  }
  return {gainers.begin(), gainers.end()};
}

void ReplicaSets::Compute() {
  computed_ = true;
  for (const KeyspaceSpec& keyspace : view_->layout.keyspaces) {
    const auto [entry, added] = by_count_.try_emplace(keyspace.n);
    OfCount& of = entry->second;
    const int strict = std::min(CountOf(keyspace.r, keyspace.n), CountOf(keyspace.w, keyspace.n));
    const int readers = ReadersOf(keyspace);
    of.below[0] = added ? strict : std::min(of.below[0], strict);
    of.below[1] = added ? readers : std::min(of.below[1], readers);
    if (!added) continue;
    for (ReplicaRange& range : ReplicaRangesOf(view_->ring, static_cast<size_t>(keyspace.n))) {
      of.sets.push_back(std::move(range.members));
    }
    std::ranges::sort(of.sets);
    of.sets.erase(std::ranges::unique(of.sets).begin(), of.sets.end());
  }
}

bool ReplicaSets::Enough(const Nodes& missing, const Nodes& given_up, Need need) {
  if (missing.empty()) return true;
  if (!computed_) Compute();
  const auto count = [&](const std::vector<MemberIndex>& set, const Nodes& nodes) {
    return std::ranges::count_if(set, [&](MemberIndex index) {
      return std::ranges::binary_search(nodes, view_->ring.members()[index].id);
    });
  };
  for (const auto& [replicas, of] : by_count_) {
    const int below = of.below[static_cast<size_t>(need)];
    for (const std::vector<MemberIndex>& set : of.sets) {
      const auto unheard = count(set, missing);
      if (unheard > 0 && unheard + count(set, given_up) >= below) return false;
    }
  }
  return true;
}

}  // namespace gyre
