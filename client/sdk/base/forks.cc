// Handlers that every fork runs.
#include "client/sdk/base/forks.h"

#include <absl/strings/str_cat.h>
#include <atomic>
#include <grpc/grpc.h>
#include <pthread.h>

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr char kInstead[] =
    ": fork before there is a client, then make one in each process; or let the child exec a program";

// Written while a process has one thread, or is about to fork.
std::atomic<uint64_t> forks{0};
std::atomic<bool> grpc_ran{false};   // in the process that forks now, or forked last
std::atomic<bool> grpc_lost{false};  // it did, and this is the child

// Before the fork and not after it: gRPC answers under a lock, which in the child may be held by nobody.
void BeforeFork() { grpc_ran = grpc_is_initialized() != 0; }

void InChild() {
  ++forks;
  if (grpc_ran) grpc_lost = true;
}

}  // namespace

uint64_t Forks() {
  static const int registered = pthread_atfork(BeforeFork, nullptr, InChild);
  static_cast<void>(registered);
  return forks;
}

absl::Status InItsProcess(uint64_t forks_at_its_making) {
  if (forks == forks_at_its_making) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "this client was made before the process was forked, and its threads are not in the child", kInstead));
}

absl::Status GrpcMayBeUsed() {
  Forks();  // counts from here on
  if (!grpc_lost) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "this process was forked while a client was alive, and gRPC cannot be restarted in the child",
      kInstead));
}

}  // namespace sdk_v1
}  // namespace gyre
