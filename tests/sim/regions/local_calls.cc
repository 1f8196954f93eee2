// Local calls on a calm cluster, with and without the link.
#include "tests/sim/regions/local_calls.h"

#include <algorithm>

#include "storage/format/row_key.h"
#include "tests/server/core/describe.h"
#include "tests/sim/watch/watching_client.h"

namespace gyre::sim {
namespace {

void AskLocally(World& world, Cluster& cluster, const SimNode& node, const Call& call) {
  const Instant too_late = world.now() + cluster.sites().delay() + cluster.sites().delay();
  const std::string what = node.name() + ": the local call " + Describe(call);
  AskUnjudged(cluster, node.id().value - 1, call, Seconds(1),
              [&world, what, too_late](const CallResult& result) {
                if (!result.status.ok()) return world.Violated(what + " fails: " + result.status.ToString());
                if (world.now() >= too_late)
                  return world.Violated(what + " took as long as a round trip between regions");
                const auto* const got = std::get_if<GetResult>(&result.result);
                if (got != nullptr && got->values.empty())
                  return world.Violated(what + " misses the put before it");
                world.Add(Count::kLocalCalls);
              });
}

// Linearizable calls also need a checked clock, which the faults may have left without a majority.
void CallInEachRegion(World& world, Cluster& cluster, std::vector<Key>& written) {
  const ReplicaCount quorum;
  for (const SimNode* const node : cluster.Members()) {
    for (const KeyspaceSpec& keyspace : cluster.view().layout.keyspaces) {
      if (keyspace.linearizable() || GroupOfCaller(keyspace, node->region()).region != node->region())
        continue;
      const Key& key = written.emplace_back(Key{keyspace.name, std::to_string(written.size()) + "/local"});
      AskLocally(world, cluster, *node,
                 PutCall{.keyspace = key.keyspace, .key = key.name, .value = key.name, .w = quorum});
      AskLocally(world, cluster, *node, ScanCall{.keyspace = key.keyspace, .limit = 1, .r = quorum});
      world.In(Millis(100), [&world, &cluster, node, get = GetCall{key.keyspace, key.name, quorum}] {
        AskLocally(world, cluster, cluster.node(cluster.AnyLivingIn(node->region())), get);
      });
    }
  }
  world.RunUntil(world.now() + Seconds(2));
}

}  // namespace

void JudgeLocalCalls(World& world, Cluster& cluster) {
  if (!world.regions() || !world.ok()) return;
  std::vector<Key> written;
  CallInEachRegion(world, cluster, written);
  const std::function<void()> mend = cluster.CutOffRegion();
  for (int i = 0; i < 3; ++i) CallInEachRegion(world, cluster, written);
  mend();
  const auto has_crossed = [&](const Key& key) {
    const KeyspaceSpec& keyspace = *cluster.view().Keyspace(key.keyspace);
    const std::string row_key = MakeRowKey(keyspace.id, keyspace.partition.TokenOf(key.name).value, key.name);
    return std::ranges::all_of(cluster.ReplicasOf(key.keyspace, key.name),
                               [&](SimNode* node) { return node->Durable(row_key) != nullptr; });
  };
  if (!world.Await([&] { return std::ranges::all_of(written, has_crossed); }, Seconds(60), Seconds(1)))
    world.Violated("a minute after the link is back, a local write has not reached all regions");
}

}  // namespace gyre::sim
