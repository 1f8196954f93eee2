// The cluster of a seed, and what both situations draw.
#include "tests/sim/sdk/any_client.h"

namespace gyre::sim {

Report PlayAnyClient(const Options& options) {
  const size_t drawn = options.seed % 3 == 0 ? 5 : 3;
  std::vector<FirstMember> members(options.nodes >= 3 ? static_cast<size_t>(options.nodes) : drawn);
  for (size_t i = 0; i < members.size(); ++i) members[i].id = NodeId{i + 1};
  Layout layout = FirstLayout(std::move(members));
  layout = *WithKeyspace(layout, {.name = "lww", .conflict = ConflictRule::kLastWriteWins});
  layout = *WithKeyspace(layout, {.name = "locks", .conflict = ConflictRule::kLinearizable});
  for (KeyspaceSpec& keyspace : layout.keyspaces) keyspace.strict = true;

  CalmCluster cluster(layout, options.seed, options.trace);
  World& world = cluster.world();
  cluster.Run(world.random().Between(Seconds(6), Seconds(15)));
  options.seed % 2 == 0 ? PlayLateAttempts(cluster) : PlayHungNode(cluster);
  return {world.violations(), world.counts(),  world.now().time_since_epoch(), {},
          world.digest(),     world.verdicts()};
}

Duration DrawUpToAnHour(Random& random) {
  const Duration from = Millis(int64_t{100} << random.Below(16));
  return std::min(random.Between(from, 2 * from), Seconds(3600));
}

SdkClient::Settings DrawClient(CalmCluster& cluster, const std::string& key) {
  Random& random = cluster.world().random();
  return {.keyspace = kAnyClientKeyspaces[random.Below(kAnyClientKeyspaces.size())],
          .key = key,
          .preferred = cluster.AnyNode(),
          .timeout = DrawUpToAnHour(random),
          .clock_error = random.Between(Duration(0), Seconds(1200)) - Seconds(600)};
}

void ExpectPrompt(World& world, const std::string& call, Duration timeout, const absl::Status& status,
                  Duration took) {
  constexpr Duration kPromptMax = Millis(600);
  if (timeout < kFailoverTimeoutMin || !world.ok()) return;
  world.Add(Count::kCallsDue);
  if (status.ok() && took <= kPromptMax) return;
  world.Violated(call + " with a timeout of " + std::to_string(WholeMillis(timeout)) + " ms ended after " +
                 std::to_string(WholeMillis(took)) + " ms with " +
                 std::string(absl::StatusCodeToString(status.code())) + " " + std::string(status.message()));
}

}  // namespace gyre::sim
