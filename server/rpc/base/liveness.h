// What a node thinks of another one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/core/base/time.h"

namespace gyre {

struct Liveness {
  enum class State : uint8_t {
    kUp,       // linked, and heard of lately
    kSuspect,  // one of both
    kDown,     // neither
  };
  State state = State::kDown;  // only who is up is asked anything
  Duration lasting = {};       // for how long it has been up, or has not been
  // For how long it has had no link without being suspected. A member that has stopped is suspected before
  // this reaches kCutAfter.
  std::optional<Duration> unlinked_for = {};
  // What it says on its link while its disk stalls. It is alive then, even if its gossip has stopped.
  std::string disk_stall = {};
  static constexpr Duration kCutAfter = Seconds(4);
};

}  // namespace gyre
