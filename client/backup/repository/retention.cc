// Goes through the generations from the newest to the oldest.
#include "client/backup/repository/retention.h"

#include <algorithm>

namespace gyre::backup {

// A keyspace goes by its id, because one that is dropped and created again has the same name.
std::map<uint64_t, std::vector<std::string>> LastCopies(std::span<const Generation> generations) {
  std::map<uint64_t, std::vector<std::string>> last_copies;
  std::map<std::pair<uint64_t, uint32_t>, bool> later;  // by cluster and keyspace: whether it is whole
  for (auto generation = generations.rbegin(); generation != generations.rend(); ++generation) {
    for (const SavedKeyspace& keyspace : generation->keyspaces) {
      const auto [whole, is_last] = later.try_emplace({generation->cluster_id, keyspace.id}, false);
      const bool is_last_whole = keyspace.whole && !std::exchange(whole->second, true);
      if ((is_last || is_last_whole) && generation != generations.rbegin())
        last_copies[generation->number].push_back(keyspace.name);
    }
  }
  return last_copies;
}

bool MayFollow(uint64_t previous_ms, uint64_t next_ms) {
  constexpr uint64_t kNodesApartMs = 120'000;  // twice the highest limits.clock_drift_ms
  return previous_ms <= next_ms + kNodesApartMs && next_ms <= previous_ms + kLeapMs;
}

std::map<uint64_t, uint64_t> AgesMs(std::span<const Generation> generations) {
  std::map<uint64_t, uint64_t> ages;
  if (generations.empty()) return ages;
  const uint64_t newest_ms = generations.back().made_at_ms;
  uint64_t next_ms = newest_ms;
  uint64_t gaps_ms = 0;  // the sum of those after this generation
  uint64_t leap_ms = 0;
  for (auto generation = generations.rbegin(); generation != generations.rend(); ++generation) {
    const uint64_t made_at_ms = generation->made_at_ms;
    const uint64_t gap_ms = next_ms - std::min(next_ms, made_at_ms);
    next_ms = made_at_ms;
    gaps_ms += gap_ms;
    if (gap_ms > kLeapMs) leap_ms = std::max(leap_ms, gap_ms);
    // A wrong date in between adds to the gaps, but not to the plain difference.
    const uint64_t plain_ms = made_at_ms <= newest_ms ? newest_ms - made_at_ms : UINT64_MAX;
    ages[generation->number] = std::min(gaps_ms - leap_ms, plain_ms);
  }
  return ages;
}

std::set<uint64_t> Expired(std::span<const Generation> generations, const Retention& retention) {
  const std::map<uint64_t, uint64_t> ages = AgesMs(generations);
  const auto last_copies = LastCopies(generations);
  std::set<uint64_t> expired;
  for (size_t i = 0; generations.size() - i > std::max<uint64_t>(retention.count, 1); ++i) {
    const Generation& generation = generations[i];
    const uint64_t age_ms = ages.at(generation.number);
    if (age_ms >= retention.age_ms && !last_copies.contains(generation.number))
      expired.insert(generation.number);
  }
  return expired;
}

}  // namespace gyre::backup
