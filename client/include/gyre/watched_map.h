// A copy of some keys in the program's memory, which a watch keeps fresh.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "gyre/client.h"
#include "gyre/export.h"

namespace gyre {
inline namespace sdk_v1 {

/// Options for WatchedMap::Open.
struct WatchedMapOptions {
  std::string keyspace = {};                 ///< empty: the client's keyspace
  std::string prefix = {};                   ///< empty: the whole keyspace
  std::chrono::milliseconds timeout{30000};  ///< how long Open waits for all keys; positive
  /// The limit for the copy's keys and values, counting 256 bytes more for each value. Beyond it, the copy
  /// stops following with RESOURCE_EXHAUSTED, and may lack keys. While all keys are being read again, it may
  /// hold twice as much.
  uint64_t bytes_max = uint64_t{256} << 20;
};

/// Holds the keys with a prefix in memory, and follows their changes. Reading it makes no call.
///
///     absl::StatusOr<gyre::WatchedMap> settings = gyre::WatchedMap::Open(client, {.prefix = "shop/"});
///     std::string colour = settings->Get("shop/colour").value_or("white");
///
/// **Values.** Of a key's siblings it shows the latest, as Maps does. Values expire by the nodes' clocks,
/// also during an outage. A write arrives a moment after it was acknowledged, even one by the same client.
///
/// **Outages.** It keeps the values that it has, and Freshness() says that they may be outdated. If the watch
/// fails, it starts another, after a pause that grows from a quarter of a second to a minute. So it also
/// follows a keyspace that was dropped and created again.
///
/// **Threads.** Any thread may call any method. Only Open and WaitForChange block, so those two fail within a
/// callback, with FAILED_PRECONDITION. In a forked child the map is empty, and has that status.
///
/// **Ownership.** A WatchedMap is a handle. Its copies share the keys, one thread, and a copy of the client.
/// Destroying the last one ends the watch.
class GYRE_EXPORT WatchedMap {
 public:
  /// The whole copy at one moment. It need not be a state that the cluster ever had, because changes of
  /// different keys arrive in any order.
  struct Contents {
    std::map<std::string, std::string> values = {};  ///< by whole keys, including the prefix
    absl::Status status = {};                        ///< see WatchedMap::Freshness
    uint64_t revision = 0;                           ///< rises whenever `values` or `status` changes
  };

  /// Starts the watch, and waits until it has read all keys. Fails as Client::Watch does, with
  /// DEADLINE_EXCEEDED after the timeout, and with RESOURCE_EXHAUSTED beyond `bytes_max`.
  static absl::StatusOr<WatchedMap> Open(Client client, WatchedMapOptions options = {});

  /// The value of `key`, which includes the prefix; nullopt if it is absent or has expired.
  std::optional<std::string> Get(std::string_view key) const;
  /// Copies all keys and values. Other readers wait meanwhile.
  Contents Snapshot() const;
  /// OK while the copy is up to date. Otherwise it says why changes may be missing. Noticing an outage takes
  /// a watch some seconds (docs/using/watching.md).
  absl::Status Freshness() const { return status(); }
  /// The same as Freshness, which is harder to misuse. On the StatusOr that Open returns, `map->status()`
  /// calls this method, but `map.status()` is the result of Open and stays OK during an outage.
  absl::Status status() const;
  /// Waits until a Snapshot would have a higher revision than this one. An expiry counts as a change. Fails
  /// with DEADLINE_EXCEEDED after `timeout`, and with CANCELLED after `stop`.
  absl::Status WaitForChange(uint64_t revision, std::chrono::milliseconds timeout,
                             const std::stop_token& stop = {}) const;

 private:
  class State;
  explicit WatchedMap(std::shared_ptr<State> state) : state_(std::move(state)) {}

  std::shared_ptr<State> state_;
};

}  // namespace sdk_v1
}  // namespace gyre
