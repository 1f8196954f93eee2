// The cluster of a seed, and what its situations share.
#include "tests/sim/aftermath/aftermath.h"

#include <algorithm>

namespace gyre::sim {
namespace {

Layout AftermathLayout(int nodes) {
  std::vector<FirstMember> members;
  for (int i = 1; i <= nodes; ++i) members.push_back({.id = NodeId{static_cast<uint64_t>(i)}, .zone = ""});
  Layout layout = FirstLayout(std::move(members));
  const int n = std::min(nodes, 3);
  layout = *WithKeyspace(layout, {.name = "lww", .n = n, .conflict = ConflictRule::kLastWriteWins});
  layout = *WithKeyspace(layout, {.name = "single", .n = 1, .conflict = ConflictRule::kLastWriteWins});
  return *WithKeyspace(layout, {.name = "locks", .n = n, .conflict = ConflictRule::kLinearizable});
}

}  // namespace

Report PlayAftermath(const Options& options) {
  constexpr void (*kSituations[])(CalmCluster&) = {PlayClockStep, PlayRestore, PlaySlowLink,
                                                   PlayFormerFallback};
  constexpr int kSizes[] = {3, 1, 3, 5, 2, 3, 4};
  const auto play = kSituations[options.seed % std::size(kSituations)];
  int nodes = options.nodes != 0 ? options.nodes : kSizes[options.seed % std::size(kSizes)];
  if (play == PlaySlowLink) nodes = 3;
  if (play == PlayFormerFallback) nodes = 5;
  CalmCluster cluster(AftermathLayout(nodes), options.seed, options.trace);
  World& world = cluster.world();
  cluster.Run(world.random().Between(Seconds(3), Seconds(25)));
  play(cluster);
  return {world.violations(), world.counts(),  world.now().time_since_epoch(), {},
          world.digest(),     world.verdicts()};
}

GetResult GetFromAll(CalmCluster& cluster, const std::string& keyspace, const std::string& key) {
  GetCall get = {.keyspace = keyspace, .key = key};
  if (keyspace != "locks") get.r = {ReplicaCount::How::kAll};
  const CallResult result = cluster.Ask(cluster.AnyNode(), get);
  if (result.status.ok()) return std::get<GetResult>(result.result);
  cluster.world().Violated("a get of " + keyspace + "/" + key + " fails: " + result.status.ToString());
  return {};
}

std::string LatestOf(const GetResult& got) {
  return got.values.empty() ? "nothing" : got.values.back().value;
}

bool Replicates(const Message& message, std::string_view text) {
  const auto holds = [&](const RecordBytes& record) { return record->find(text) != std::string::npos; };
  if (const auto* const store = std::get_if<peer::StoreRow>(&message.body)) return holds(store->record);
  const auto* const repair = std::get_if<peer::CompareRowsReply>(&message.body);
  return repair != nullptr && std::ranges::any_of(repair->rows, holds, &Row::record);
}

}  // namespace gyre::sim
