// Signals, the log and the exit of a gateway.
#include "client/gateways/base/process.h"

#include <absl/synchronization/mutex.h>
#include <cstdio>
#include <signal.h>
#include <spdlog/spdlog.h>
#include <sys/resource.h>
#include <utility>

#include "client/gateways/base/strings.h"
#include "proto/support/queued_log.h"
#include "proto/support/service_manager.h"

namespace gyre::gateway {
namespace {

std::string_view program_name;

sigset_t AwaitedSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int each : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&signals, each);
  return signals;
}

void RaiseFileLimit(const CommonFlags& flags) {
  constexpr rlim_t kOtherFiles = 100;
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0) return;
  if (std::exchange(files.rlim_cur, files.rlim_max) < files.rlim_max) setrlimit(RLIMIT_NOFILE, &files);
  if (files.rlim_max < flags.connections + kOtherFiles)
    spdlog::warn(
        "the limit of open files is {}, which is too low for {} connections; raise it (ulimit -n), or lower "
        "--connections",
        files.rlim_max, flags.connections);
}

}  // namespace

void BeginProcess(std::string_view program) {
  program_name = program;
  signal(SIGPIPE, SIG_IGN);
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}

void BeginLog() {
  spdlog::set_default_logger(std::make_shared<spdlog::logger>(std::string(program_name), QueuedLog::Get()));
  spdlog::set_pattern("%Y-%m-%dT%H:%M:%S.%eZ %l %v", spdlog::pattern_time_type::utc);
}

void Exit(int code, std::string_view why) {
  QueuedLog::Get()->LastWords(why.empty() ? "" : Join(program_name, ": ", why, "\n"));
  std::fflush(nullptr);
  std::_Exit(code);
}

void ExitUnlessOk(int code, const absl::Status& status) {
  if (!status.ok()) Exit(code, std::string(status.message()));
}

void PrepareToServe(const CommonFlags& flags) {
  const sigset_t signals = AwaitedSignals();
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  RaiseFileLimit(flags);
}

void AwaitStop(const std::function<void()>& tick) {
  NotifyServiceManager("READY=1");
  const sigset_t signals = AwaitedSignals();
  const timespec second = {.tv_sec = 1, .tv_nsec = 0};
  for (int caught = 0; caught != SIGTERM && caught != SIGINT;
       caught = sigtimedwait(&signals, nullptr, &second))
    tick();
  spdlog::info("stopping");
}

}  // namespace gyre::gateway
