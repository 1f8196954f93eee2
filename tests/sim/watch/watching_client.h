// A program that keeps a copy of some keys of a simulated cluster, by the SDK's own Watcher.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "tests/sim/cluster.h"

namespace gyre::sim {

struct WatchedKeys {
  std::string keyspace;
  std::string prefix = {};
  bool whole_key = false;
  std::string region = {};  // The program reaches only the nodes there.
};

// The values of each key. Those with an expiry are left out, because it makes no event.
using KeyCopy = std::map<std::string, std::multiset<std::string>>;

struct WatchingClient {
  WatchedKeys keys;
  KeyCopy copy = {};
  bool listed = false;  // no reset is under way
  bool warned = false;  // It was told that changes may be late.
  absl::Status status = {};
  Instant last_read_at = {};  // when it last sent a get, or asked for a page
};

// `client` must live for as long as the world runs.
void BeginWatch(World& world, Cluster& cluster, WatchingClient& client);

// A call that no judge of histories or of the ledger sees.
Ticket AskUnjudged(Cluster& cluster, size_t node, Call call, Duration timeout,
                   std::function<void(CallResult)> done);
// The same for one page, through any node of `region`.
void AskForPage(Cluster& cluster, const std::string& region, const ScanCall& call,
                std::function<void(CallResult)> done);

}  // namespace gyre::sim
