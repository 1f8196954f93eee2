// Plain calls arrive at a steady rate, and nobody retries them.
#include <absl/strings/str_cat.h>
#include <string>

#include "tests/sim/impaired/impaired.h"

namespace gyre::sim {
namespace {

constexpr Duration kTimeToAdapt = Millis(2500);
constexpr Duration kImpairedFor = Seconds(8);
constexpr Duration kCallTimeout = Millis(300);
constexpr Duration kCallEvery = Millis(5);
constexpr uint64_t kCallKeys = 200;

struct Impairment {
  std::string what;
  bool forwards = false;  // Calls through the impaired node must succeed, too.
  Duration timeout = kCallTimeout;
};

// Each impairment lasts at least until `end`.
Impairment ImpairAtRandom(CalmCluster& cluster, size_t sick, Instant end) {
  World& world = cluster.world();
  Random& random = world.random();
  SimNode& node = cluster.node(sick);
  const auto touches = [sick](size_t from, size_t to) { return from != to && (from == sick || to == sick); };
  switch (random.Below(8)) {
    case 0:
      node.FillDisk(static_cast<StoreHealth::Takes>(random.Below(5)));
      return {"has a full disk", true};
    case 1:
      node.StallDiskUntil(end);
      return {"has a hung disk", true};
    case 2:
      node.PauseUntil(end);
      return {"hangs"};
    case 3: {
      const Duration delay = random.Skewed(Millis(5), Millis(500));
      cluster.delays = [=](size_t from, size_t to) { return touches(from, to) ? delay : Duration(); };
      return {"has a delay of " + std::to_string(delay.count() / 1000) + " ms"};
    }
    case 4:
      // TCP repeats a lost packet after 200 ms. Between losses, the node looks healthy and coordinates.
      cluster.delays = [=, &random](size_t from, size_t to) {
        return touches(from, to) && random.Chance(0.2) ? Millis(200) : Duration();
      };
      return {.what = "loses a fifth of its packets", .timeout = Seconds(2)};
    case 5:
      for (Instant at = world.now(); at < end; at = at + Millis(100))
        world.At(at, [&node, at] { node.PauseUntil(at + Millis(98)); });
      return {.what = "runs for 2 ms in each 100 ms", .timeout = Seconds(1)};
    case 6:
      cluster.on_frame = [sick](size_t from, size_t, const auto&) { return from != sick; };
      return {"sends nothing to its peers"};
    default:
      cluster.CutOff(sick);
      return {"has lost its links"};
  }
}

Call AnyPlainCall(Random& random, const std::string& keyspace, const std::string& key) {
  const uint64_t kind = random.Below(5);
  if (kind < 2) return GetCall{.keyspace = keyspace, .key = key};
  if (kind < 4) return PutCall{.keyspace = keyspace, .key = key, .value = "milk"};
  return DeleteCall{.keyspace = keyspace, .key = key};
}

}  // namespace

void PlayCallsBesideImpairedNode(CalmCluster& cluster) {
  World& world = cluster.world();
  Random& random = world.random();
  const size_t sick = cluster.AnyNode();
  const Instant begin = world.now();
  const Impairment impairment = ImpairAtRandom(cluster, sick, begin + kImpairedFor + Seconds(3));

  const auto unanswered = std::make_shared<int>(0);
  for (; world.ok() && world.now() < begin + kImpairedFor; cluster.Run(kCallEvery)) {
    const size_t node = cluster.AnyNode();
    const std::string keyspace = kImpairedKeyspaces[random.Below(kImpairedKeyspaces.size())];
    const std::string key = std::to_string(random.Below(kCallKeys));
    const Duration sent = world.now() - begin;
    const bool is_due = sent >= kTimeToAdapt && (node != sick || impairment.forwards);
    *unanswered += is_due ? 1 : 0;
    const auto judge = [=, &world, &cluster](const CallResult& result) {
      if (!is_due) return;
      --*unanswered;
      world.Add(Count::kCallsDue);
      if (result.status.ok()) return;
      world.Violated(absl::StrCat(cluster.node(sick).name(), " ", impairment.what, ". After ",
                                  sent.count() / 1000, " ms, a call for ", keyspace, "/", key, " through ",
                                  cluster.node(node).name(), " fails: ", result.status.ToString()));
    };
    cluster.Send(node, AnyPlainCall(random, keyspace, key), judge, impairment.timeout);
  }
  cluster.Run(impairment.timeout + Millis(10));
  if (world.ok() && *unanswered > 0) world.Violated(std::to_string(*unanswered) + " calls got no answer");
}

}  // namespace gyre::sim
