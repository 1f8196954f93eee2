// What Client::Watch takes, and what it tells.
#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>

#include "gyre/types.h"

namespace gyre {
inline namespace sdk_v1 {

/// Of one watch. With neither `key` nor `prefix`, it watches the whole keyspace.
struct WatchOptions {
  std::string keyspace = {};            ///< empty: that of the client
  std::optional<std::string> key = {};  ///< only this key
  std::string prefix = {};              ///< or only the keys that begin with this
  bool from_now = false;                ///< it begins with kStarted, and not with a reset
  std::stop_token stop = {};            ///< ends it with CANCELLED
};

/// One thing that a watch tells.
struct WatchEvent {
  /// What has happened.
  enum class Kind : uint8_t {
    kKey,      ///< `key` has this `state` now
    kReset,    ///< the program's copy may be outdated; all keys follow, and then kListed or another kReset
    kListed,   ///< a key that was not told since the last kReset is gone
    kStarted,  ///< only with `from_now`, as the first event: changes are told from here on
  };
  Kind kind = Kind::kKey;
  std::string key = {};  ///< of kKey
  GetResult state = {};  ///< of kKey; it has no values if the key was deleted
};

}  // namespace sdk_v1
}  // namespace gyre
