// The cluster of a seed.
#include "tests/sim/impaired/impaired.h"

namespace gyre::sim {

Report PlayImpaired(const Options& options) {
  constexpr int kSizes[] = {3, 5, 3, 4, 7};
  std::vector<FirstMember> members(
      static_cast<size_t>(options.nodes >= 3 ? options.nodes : kSizes[options.seed % std::size(kSizes)]));
  for (size_t i = 0; i < members.size(); ++i) members[i].id = NodeId{i + 1};
  Layout layout = FirstLayout(std::move(members));
  layout = *WithKeyspace(layout, {.name = "lww", .n = 3, .conflict = ConflictRule::kLastWriteWins});
  layout = *WithKeyspace(layout, {.name = "locks", .n = 3, .conflict = ConflictRule::kLinearizable});

  CalmCluster cluster(layout, options.seed, options.trace);
  World& world = cluster.world();
  cluster.Run(world.random().Between(Seconds(3), Seconds(15)));
  constexpr std::array kSituations = {PlayExpiryBesideFullDisk, PlayCallsBesideImpairedNode, PlayTwoFaults,
                                      PlayCallsBesideImpairedNode};
  kSituations[options.seed % kSituations.size()](cluster);
  return {world.violations(), world.counts(),  world.now().time_since_epoch(), {},
          world.digest(),     world.verdicts()};
}

}  // namespace gyre::sim
