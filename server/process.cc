// gyred: reads its settings, serves until it is told to stop, ends cleanly; begins anew when its store is
// damaged or lost.
#include "server/process.h"

#include <absl/strings/str_join.h>
#include <absl/synchronization/mutex.h>
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <signal.h>
#include <spdlog/spdlog.h>
#include <string>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>
#include <vector>

#include "proto/support/queued_log.h"
#include "proto/support/service_manager.h"
#include "proto/support/text/utf8.h"
#include "server/datadir/files.h"
#include "server/datadir/identity.h"
#include "server/datadir/node_store.h"
#include "server/datadir/reset.h"
#include "server/gyred.h"
#include "server/node_sizes.h"
#include "server/observe/log.h"
#include "server/security/certificate_watch.h"
#include "server/settings/config.h"
#include "server/settings/reload.h"

namespace gyre {
namespace {

// Once the log is in use, a plain write to stderr could block for ever.
int ExitCode(const absl::Status& end) {
  QueuedLog::Get()->LastWords(end.ok() ? "" : "gyred: " + std::string(end.message()) + "\n");
  return end.ok() ? 0 : 1;
}

void TakeReload(const absl::StatusOr<Reloaded>& reloaded, const Invocation& running, Gyred& node) {
  if (!reloaded.ok())
    return spdlog::error("the settings were not reloaded, and stay as they were: {}",
                         std::string(reloaded.status().message()));
  ChangeLog(running.config.log.level, running.config.log.format);
  node.Reload(running.config);
  for (const std::string& warning : running.warnings) LogWarning(warning, {});
  if (!reloaded->need_restart.empty())
    spdlog::warn("these settings have changed, but need a restart: {}",
                 absl::StrJoin(reloaded->need_restart, ", "));
  spdlog::info("the settings were reloaded; changed: {}",
               reloaded->applied.empty() ? "none" : absl::StrJoin(reloaded->applied, ", "));
}

// The process ends after this, so that the flag cannot stay in a service's command line and cover later
// damage.
absl::Status AcceptDamageOffline(const Config& config) {
  if (access(config.node.data_dir.c_str(), W_OK) != 0)
    return SystemError("check node.data_dir and the user, because " + config.node.data_dir +
                       " cannot be used");
  absl::StatusOr<Identity> identity = OpenIdentity(config.node.data_dir);
  if (!identity.ok()) return identity.status();
  absl::Status status = RebuildWithConsent(*identity, SizesOf(config).rocks);
  if (status.ok())
    std::puts("the store was rebuilt: start the node without --accept-damage, and restore a backup");
  return status;
}

// Checks the files that the settings name. It changes nothing, because the node may be running.
absl::Status CheckNamedFiles(const Config& config) {
  const absl::StatusOr<NodeId> self = PeekNodeId(config.node.data_dir);
  if (!self.ok() || !config.security.on()) return self.status();
  return CertificateWatch::Check({config.security.ca, config.security.certificate, config.security.key},
                                 *self);
}

// Earlier releases accepted any bytes as a zone, so a node that has run before only gets a warning.
absl::Status CheckZoneName(Invocation& invocation) {
  std::string& zone = invocation.config.node.zone;
  if (IsPrintableUtf8(zone)) return absl::OkStatus();
  const std::string problem = "node.zone must be printable UTF-8, not \"" + LogBytes(zone) + "\"";
  if (IsNewNode(invocation.config.node.data_dir)) return absl::InvalidArgumentError(problem);
  invocation.warnings.push_back(problem + "; correct it, because a new node would not start with it");
  // Peers cannot parse gossip that holds invalid UTF-8. A member keeps the zone that the layout gives it.
  if (!IsUtf8(zone)) std::ranges::replace_if(zone, [](unsigned char byte) { return byte >= 0x80; }, '?');
  return absl::OkStatus();
}

// Locks the data directory only to create an identity, so it works while the node runs.
absl::StatusOr<NodeId> ReadOrCreateNodeId(const std::string& data_dir) {
  if (absl::StatusOr<NodeId> id = PeekNodeId(data_dir); id.ok() && *id) return id;
  const absl::StatusOr<Identity> identity = OpenIdentity(data_dir);
  if (!identity.ok()) return identity.status();
  return identity->node();
}

// With node.reset_after_removal, a node ends this long after its hand-over. By then the members know of that,
// and whoever removed the node has usually stopped it.
constexpr std::chrono::seconds kServeAfterLeaving{30};

// Unless the node was told to end, the result is an error, so that a service manager starts the new node.
absl::Status ResetAfterRemoval(const Config& config, bool told_to_end) {
  absl::Status status = ResetRemovedNode(config.node.data_dir, SizesOf(config).rocks);
  if (!status.ok() || told_to_end) return status;
  return absl::FailedPreconditionError("this node has left its cluster; the next start makes a new node");
}

// Sets `is_final` if the result is an error that every later start would meet, too.
absl::Status ServeUntilTheEnd(Invocation& invocation, const std::vector<std::string>& arguments,
                              const std::vector<std::string>& environment, bool& is_final) {
  // Blocked before any thread starts, so that only the loop below sees them.
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGHUP);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  signal(SIGPIPE, SIG_IGN);

  const auto go_on = [] {
    sigset_t pending;
    sigpending(&pending);
    return !sigismember(&pending, SIGTERM) && !sigismember(&pending, SIGINT);
  };
  const Config& config = invocation.config;
  if (config.node.reset_after_removal) {
    if (absl::Status status = LookAtEarlierResets(config.node.data_dir); !status.ok()) return status;
  }
  Lasting lasting = {.watchdog = {config.limits.thread_stall, go_on}};
  const auto resets = [&] { return config.node.reset_after_removal && lasting.has_left; };
  // Scripts that cannot see the exit code recognise a removed node by this field.
  const auto ended = [&](absl::Status end) {
    if (!end.ok() && lasting.has_left) LogError("this node has left its cluster", {{"event", "left"}});
    is_final = !end.ok() && lasting.is_excluded;
    return end;
  };
  for (;;) {
    absl::StatusOr<std::unique_ptr<Gyred>> node = Gyred::Start(config, lasting, go_on);
    if (!node.ok() && resets()) return ResetAfterRemoval(config, /*told_to_end=*/false);
    if (!node.ok()) return absl::IsCancelled(node.status()) ? absl::OkStatus() : ended(node.status());
    NotifyServiceManager("READY=1\nSTATUS=serving");
    const timespec look_every = {.tv_sec = 0, .tv_nsec = 500'000'000};
    bool told_to_end = false;
    auto needed_at = std::chrono::steady_clock::now();
    while (!told_to_end && (*node)->end().ok() && !(*node)->WantsNewStart()) {
      const auto now = std::chrono::steady_clock::now();
      if (!resets()) needed_at = now;
      if (now - needed_at > kServeAfterLeaving) break;
      (*node)->Tend();
      const int caught = sigtimedwait(&signals, nullptr, &look_every);
      if (caught == SIGHUP) {
        const absl::StatusOr<Reloaded> reloaded = Reload(invocation, arguments, environment);
        lasting.last_reload_failed = !reloaded.ok();
        TakeReload(reloaded, invocation, **node);
      }
      told_to_end = caught == SIGTERM || caught == SIGINT;
      if (told_to_end) spdlog::info("received {}: shutting down", caught == SIGTERM ? "SIGTERM" : "SIGINT");
    }
    if (told_to_end) lasting.watchdog.ProcessEnds();
    NotifyServiceManager(told_to_end || resets() ? "STOPPING=1" : "STATUS=restarting with a new store");
    (*node)->Drain();
    absl::Status end = (*node)->end();
    node->reset();
    if (resets()) return ResetAfterRemoval(config, told_to_end);
    if (told_to_end || !end.ok()) return ended(end);
  }
}

}  // namespace

int RunProcess(int argc, char** argv) {
  umask(S_IRWXG | S_IRWXO);  // Keys and values are for this user only.
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  std::vector<std::string> environment;
  for (char** entry = environ; *entry != nullptr; ++entry) environment.emplace_back(*entry);
  absl::StatusOr<Invocation> invocation = ReadConfig(arguments, environment);
  if (invocation.ok() && invocation->action != Invocation::Action::kPrint) {
    if (absl::Status status = CheckZoneName(*invocation); !status.ok()) invocation = status;
  }
  const bool checks = invocation.ok() && invocation->action == Invocation::Action::kCheck;
  if (checks) {
    if (absl::Status status = CheckNamedFiles(invocation->config); !status.ok()) invocation = status;
  }
  if (!invocation.ok()) {
    std::fprintf(stderr, "gyred: %s\n", std::string(invocation.status().message()).c_str());
    return 2;
  }
  if (checks || invocation->action == Invocation::Action::kPrint) {
    for (const std::string& warning : invocation->warnings) {
      std::fprintf(stderr, "gyred: warning: %s\n", warning.c_str());
    }
    std::fputs(invocation->text.c_str(), stdout);
    return 0;
  }
  if (invocation->action == Invocation::Action::kPrintIdentity) {
    const absl::StatusOr<NodeId> id = ReadOrCreateNodeId(invocation->config.node.data_dir);
    if (!id.ok()) {
      std::fprintf(stderr, "gyred: %s\n", std::string(id.status().message()).c_str());
      return 1;
    }
    std::printf("%s\n", ToString(*id).c_str());
    return 0;
  }
  // Abseil looks for deadlocks at every lock in builds with asserts; ours keep these, but the search is for
  // tests.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  SetUpLog(invocation->config.log.level, invocation->config.log.format);
  for (const std::string& warning : invocation->warnings) LogWarning(warning, {});

  // A connection is a descriptor, and so is a table of the store.
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < files.rlim_max) {
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
  }

  if (invocation->action == Invocation::Action::kAcceptDamage)
    return ExitCode(AcceptDamageOffline(invocation->config));

  spdlog::info("gyred {} is starting as process {}, with the data directory {}", kGyredVersion, getpid(),
               invocation->config.node.data_dir);
  bool is_final = false;
  const absl::Status end = ServeUntilTheEnd(*invocation, arguments, environment, is_final);
  if (end.ok()) spdlog::info("gyred has stopped as requested");
  const int code = ExitCode(end);
  return is_final ? invocation->config.node.final_exit_code : code;
}

}  // namespace gyre
