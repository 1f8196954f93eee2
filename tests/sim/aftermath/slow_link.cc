// One of three nodes lacks some megabytes, and returns behind a slow link. Hints, anti-entropy or a refill
// must bring them, and the link must not carry them much more often than once.
#include <algorithm>

#include "storage/format/row_key.h"
#include "tests/sim/aftermath/aftermath.h"

namespace gyre::sim {
namespace {

enum class Lack : uint8_t { kHinted, kUnhinted, kLostDisk };

// Returns the row keys.
std::vector<std::string> WriteWithout(CalmCluster& cluster, size_t absent, size_t rows, size_t row_bytes) {
  const uint32_t keyspace = cluster.core((absent + 1) % 3).layouts().view->Keyspace("default")->id;
  std::vector<std::string> row_keys;
  for (size_t i = 0; i < rows; ++i) {
    const PutCall put = {.key = std::to_string(i), .value = std::string(row_bytes, 'v')};
    if (!cluster.Ask((absent + 1 + i % 2) % 3, put).status.ok()) cluster.world().Violated("a put fails");
    row_keys.push_back(MakeRowKey(keyspace, TokenOf(put.key).value, put.key));
  }
  return row_keys;
}

}  // namespace

void PlaySlowLink(CalmCluster& cluster) {
  World& world = cluster.world();
  Random& random = world.random();
  const size_t slow = cluster.AnyNode();
  const auto lack = static_cast<Lack>(random.Below(3));
  constexpr size_t kRowBytes[] = {20'000, 100'000, 900'000};
  const size_t row_bytes = kRowBytes[random.Below(3)];
  const size_t rows = (4'000'000 + random.Below(4'000'000)) / row_bytes;

  cluster.Kill(slow);
  for (size_t node = 0; node < cluster.size() && lack != Lack::kHinted; ++node)
    cluster.node(node).Push(NewLimits{{.hint_bytes = 0}});
  std::vector<std::string> missing = WriteWithout(cluster, slow, rows, row_bytes);
  if (lack == Lack::kLostDisk) cluster.node(slow).LoseDisk();
  Wire& wire = cluster.inbound(slow);
  wire = {.delay = random.Skewed(Millis(1), Millis(100)),
          .bytes_per_second = 100'000 + random.Below(300'000)};
  cluster.Start(slow);

  // Hints and anti-entropy do not know of each other, so each may bring a row.
  const uint64_t lacked = rows * row_bytes;
  const uint64_t allowed = lacked * (lack == Lack::kHinted ? 5 : 3) / 2;
  const bool repaired = cluster.RunUntil(
      [&] {
        std::erase_if(missing, [&](const std::string& row_key) {
          return cluster.node(slow).Durable(row_key) != nullptr;
        });
        for (size_t node = 0; node < cluster.size(); ++node) {
          if (!cluster.core(node).replica().holds_no_hints() || cluster.core(node).replica().refilling())
            return false;
        }
        return missing.empty();
      },
      TimeAtRate(allowed, wire.bytes_per_second) + Seconds(60));
  world.Add(Count::kKilobytesLacked, lacked / 1000);
  world.Add(Count::kKilobytesCarried, wire.bytes_carried / 1000);
  if (repaired && wire.bytes_carried <= allowed) return;
  constexpr const char* kWays[] = {"hints", "anti-entropy", "a refill"};
  world.Violated("a slow link has carried " + std::to_string(wire.bytes_carried) + " bytes for " +
                 std::to_string(rows) + " rows of " + std::to_string(row_bytes) + ", by " +
                 kWays[static_cast<size_t>(lack)] + (repaired ? "" : ", and the repair has not ended"));
}

}  // namespace gyre::sim
