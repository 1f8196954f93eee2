// What a process that was forked may still do with the SDK. Internal to the SDK.
#pragma once

#include <absl/status/status.h>
#include <cstdint>

namespace gyre {
inline namespace sdk_v1 {

// A fork takes along the memory of its process but only one of its threads: whoever waits in the child for
// what another thread was to do waits for ever.
//
// Threads: any.

// How many forks lie between this process and the one that called this first. Who remembers the number can
// tell whether it still is in its own process.
uint64_t Forks();

// FAILED_PRECONDITION, a sentence that says what to do instead, when Forks() is not `forks_at_its_making`:
// the client's threads are not here.
absl::Status InItsProcess(uint64_t forks_at_its_making);

// FAILED_PRECONDITION where gRPC ran when this process was forked. It cannot be started anew: its state says
// that its threads run.
absl::Status GrpcMayBeUsed();

}  // namespace sdk_v1
}  // namespace gyre
