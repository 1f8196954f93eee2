// Runs the calls of a batch as if each were a request of its own, and joins their responses.
#pragma once

#include <atomic>
#include <functional>

#include "client/gateways/http/calls.h"

namespace gyre::http {

// The values in one response. A get that finds no room gets status 429.
inline constexpr size_t kBatchResultBytesMax = 16 << 20;

// What all batches under way may hold together, for their calls and results. Threads: any.
struct BatchMemory {
  size_t bytes_max = 0;
  // A response with the result of a write cannot be dropped. So no value is added while slow readers hold
  // this up.
  std::function<bool()> server_has_room = [] { return true; };
  std::atomic<size_t> bytes = 0;
};

// As StartCall. `memory` must outlive the batch.
void StartBatch(CallEnv& env, BatchMemory& memory, const KeyCall& batch, const HttpRequest& request,
                std::function<void(HttpResponse)> respond);

}  // namespace gyre::http
