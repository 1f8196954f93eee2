// The options and events of Client::Watch.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include "gyre/types.h"

namespace gyre {
inline namespace sdk_v1 {

/// Options for Client::Watch. With neither `key` nor `prefix`, it watches the whole keyspace.
struct WatchOptions {
  std::string keyspace = {};            ///< empty: the client's keyspace
  std::optional<std::string> key = {};  ///< only this key
  std::string prefix = {};              ///< or only the keys that begin with this
  bool from_now = false;                ///< skip the initial listing: begin with kStarted, not kReset
  std::stop_token stop = {};            ///< ends the watch with CANCELLED
  /// Called with UNAVAILABLE and the cause when changes may be late, and with OK once the watch has caught
  /// up. The warning comes 3 seconds after connections break or a changed key cannot be read, and within 13
  /// if nodes hang. A copy is up to date if no warning is in force, and no kReset awaits its kListed. It runs
  /// on the watch's thread, between events.
  std::function<void(const absl::Status&)> on_freshness = {};
};

/// One event of a watch.
struct WatchEvent {
  /// What has happened.
  enum class Kind : uint8_t {
    kKey,      ///< `key` has this `state` now
    kReset,    ///< the program's copy may be outdated; all keys follow, and then kListed or another kReset
    kListed,   ///< the listing is complete: a key that was not reported since the last kReset is gone
    kStarted,  ///< only with `from_now`, as the first event: changes are reported from here on
  };
  Kind kind = Kind::kKey;
  std::string key = {};  ///< set for kKey
  GetResult state = {};  ///< set for kKey; it has no values if the key was deleted or has expired
};

}  // namespace sdk_v1
}  // namespace gyre
