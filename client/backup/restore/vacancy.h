// Finds out that many keys of a backup are not in the cluster, without a get for each.
//
// A restore keeps the keys that the cluster has, so it has to look before it writes. But it goes through the
// keys in the order of a scan, and mostly into an empty keyspace. One page of a scan then shows that all keys
// up to some place are absent.
//
// Threads: one thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "gyre/client.h"
#include "gyre/connection.h"

namespace gyre::backup {

class Vacancy {
 public:
  explicit Vacancy(Client client, std::function<TimePoint()> now = std::chrono::steady_clock::now)
      : client_(std::move(client)), now_(std::move(now)) {}

  // The context that a get of the key would return, if a quorum was just seen not to have it. nullopt: only a
  // get can tell. May wait for a scan. `keyspace_id` is the cluster's.
  // REQUIRES: within a keyspace, each key comes after the one before in the order of a scan.
  std::optional<std::string> ContextIfAbsent(const std::string& keyspace, uint32_t keyspace_id,
                                             uint64_t token, const std::string& key);

 private:
  // A client may write a key after the look, so a look is good for only a short time.
  static constexpr std::chrono::milliseconds kGoodFor{100};
  // A look that has saved fewer gets is not repeated before its time is over.
  static constexpr uint64_t kWorthKeys = 64;

  uint64_t LastTokenOfLook(uint64_t token) const;
  void Look(const std::string& keyspace, uint32_t keyspace_id, uint64_t token, const std::string& row_key);

  Client client_;
  const std::function<TimePoint()> now_;
  uint32_t keyspace_id_ = 0;
  std::string last_;  // row keys, as the cluster has them
  std::string vacant_to_;
  TimePoint good_until_;
  uint64_t saved_ = 0;                   // by the last look
  std::optional<uint64_t> looked_from_;  // its token
  bool all_vacant_ = false;              // as far as it went
};

}  // namespace gyre::backup
