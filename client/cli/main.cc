// The command line `gyre`.
#include <absl/synchronization/mutex.h>
#include <csignal>
#include <string_view>

#include "client/cli/base/characters.h"
#include "client/cli/lock/guard.h"
#include "client/cli/run.h"
#include "proto/grpc_log.h"
#include "proto/support/standard_files.h"
#include "proto/support/tls/openssl_preinit.h"

// jemalloc's settings, read by it at start: large pages, for page faults are dear on virtual machines.
extern "C" const char* malloc_conf;
const char* malloc_conf = "thp:always,narenas:4";

int main(int argc, char** argv) {
  if (argc > 3 && std::string_view(argv[0]) == gyre::cli::kGuardName) gyre::cli::RunGuard(argv + 1);
  gyre::cli::UseCharacterSet();
  gyre::RedirectGrpcLog([](std::string_view) {});  // errors are told once, by the command
  // Abseil looks for deadlocks at every lock in builds with asserts; ours keep these, but the search is for
  // tests.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  std::signal(SIGPIPE, SIG_IGN);  // a closed pipe is an error of the output, with its exit code
  return gyre::cli::Run(argc, argv);
}
