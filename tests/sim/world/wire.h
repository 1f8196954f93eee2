// One direction of a link, with a delay and a rate. It keeps the order of its messages.
#pragma once

#include <algorithm>
#include <vector>

#include "server/core/base/headroom.h"
#include "server/core/base/overloaded.h"
#include "server/core/message/message.h"

namespace gyre::sim {

// About what the message takes on a real link.
inline uint64_t RoughBytes(const Message& message) {
  constexpr uint64_t kSmall = 32;
  const auto payload = [](const auto& body) -> uint64_t {
    uint64_t bytes = 0;
    if constexpr (requires { body.record_bytes(); }) {
      bytes = body.record_bytes();
    } else if constexpr (requires { body.record; }) {
      if (body.record) bytes = body.record->size();
    } else if constexpr (requires { body.rows.front().record; }) {
      for (const Row& row : body.rows) bytes += row.row_key.size() + row.record->size();
    }
    return bytes;
  };
  return kSmall +
         std::visit(
             Overloaded{[](const peer::CompareSums& asked) { return kSmall * asked.sums.size(); },
                        [](const peer::CompareRows& asked) { return kSmall * asked.rows.size(); }, payload},
             message.body);
}

struct Wire {
  Duration delay = {};
  uint64_t bytes_per_second = 0;  // 0: unlimited
  uint64_t bytes_carried = 0;
  Instant free_at = {};

  // How long a batch takes that is sent `now`.
  Duration Carry(Instant now, const std::vector<Message>& batch) {
    if (bytes_per_second == 0) return delay;
    uint64_t bytes = 0;
    for (const Message& message : batch) bytes += RoughBytes(message);
    bytes_carried += bytes;
    free_at = std::max(free_at, now) + TimeAtRate(bytes, bytes_per_second);
    return free_at - now + delay;
  }
};

}  // namespace gyre::sim
