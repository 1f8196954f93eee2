// Regions are sites that are far apart. This file has their names, and the copies that a keyspace has in
// each.
//
// A cluster begins without regions, and then every name is empty. Once an operator names one, all members and
// keyspaces carry names, and those from before are in the region `default`. Values and pure functions.
#pragma once

#include <absl/status/statusor.h>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace gyre {

inline constexpr size_t kRegionsMax = 8;  // in one cluster
inline constexpr size_t kRegionNameBytesMax = 32;
inline constexpr int kCopiesInAllMax = 12;  // rules::kReplicasMax is the limit for one region
inline constexpr char kDefaultRegion[] = "default";

// Lower-case letters, digits, '-' and '_', beginning with a letter. Otherwise INVALID_ARGUMENT.
absl::Status CheckRegionName(std::string_view name);
inline std::string_view RegionOrDefault(std::string_view name) {
  return name.empty() ? kDefaultRegion : name;
}

struct RegionCopies {
  std::string region;
  int n = 0;
  auto operator<=>(const RegionCopies&) const = default;
};

// INVALID_ARGUMENT unless each region has a valid name, occurs once and has `least` to 8 copies, and all
// together have at most kCopiesInAllMax.
absl::Status CheckCopies(std::span<const RegionCopies> copies, int least = 1);
// Reads "east=3,west=3", and checks it.
absl::StatusOr<std::vector<RegionCopies>> ParseCopies(std::string_view text, int least = 1);
std::string CopiesText(std::span<const RegionCopies> copies);

// The copies that a keyspace asks for, with its home and its kind of quorum. On one ring, keyspaces with
// equal Copies have the same holders and groups for every token. So caches and comparisons of placements use
// this, and never a bare N.
class Copies {
 public:
  // `regions` begins with the home, and overrides `n` unless it is empty. `default=3` with global quorums
  // equals a bare 3, so naming a second region changes no placement.
  explicit Copies(size_t n, std::vector<RegionCopies> regions = {}, bool local_quorums = false);
  auto operator<=>(const Copies&) const = default;

 private:
  friend class Replication;
  size_t n_;
  std::vector<RegionCopies> regions_;
  bool local_quorums_;
};

// These read and write a v1::Keyspace. They are templates because this folder does not know the protocol.
template <typename WireKeyspace>
std::vector<RegionCopies> RegionCopiesOfWire(const WireKeyspace& keyspace) {
  std::vector<RegionCopies> regions;
  for (const auto& each : keyspace.copies()) regions.push_back({each.region(), static_cast<int>(each.n())});
  return regions;
}
template <typename WireKeyspace>
void AddCopiesToWire(std::span<const RegionCopies> copies, WireKeyspace& keyspace) {
  for (const auto& [region, n] : copies) {
    auto& added = *keyspace.add_copies();
    added.set_region(region);
    added.set_n(static_cast<uint32_t>(n));
  }
}
template <typename WireKeyspace>
Copies CopiesOfWire(const WireKeyspace& keyspace) {
  return Copies(keyspace.n(), RegionCopiesOfWire(keyspace), keyspace.local_quorums());
}

}  // namespace gyre
