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

std::set<uint64_t> Expired(std::span<const Generation> generations, const Retention& retention,
                           uint64_t now_ms) {
  const auto last_copies = LastCopies(generations);
  std::set<uint64_t> expired;
  for (size_t i = 0; generations.size() - i > std::max<uint64_t>(retention.count, 1); ++i) {
    const Generation& generation = generations[i];
    const uint64_t age_ms = now_ms - std::min(now_ms, generation.made_at_ms);
    if (age_ms >= retention.age_ms && !last_copies.contains(generation.number))
      expired.insert(generation.number);
  }
  return expired;
}

}  // namespace gyre::backup
