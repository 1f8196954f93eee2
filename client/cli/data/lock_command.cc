// lock: runs a command while it holds a lock.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <csignal>
#include <memory>

#include "client/cli/base/options.h"
#include "client/cli/base/pause.h"
#include "client/cli/base/session.h"
#include "client/cli/data/guarded_command.h"
#include "gyre/lock.h"

namespace gyre::cli {
namespace {

struct LockFlags {
  std::string key;
  std::vector<std::string> command;
  std::string ttl;
  std::string wait;
  std::string holder;
};

// As a shell has them.
constexpr int kCannotBeRun = 126;
constexpr int kNoSuchProgram = 127;
// Before the lock can pass on, so that the kill has taken effect by then.
constexpr std::chrono::milliseconds kKillAhead{100};

std::atomic<int> signal_to_pass_on = 0;

void PassOnSignals() {
  for (const int number : {SIGHUP, SIGINT, SIGQUIT, SIGTERM}) {
    // What was ignored, as by nohup, stays so for the command, too.
    if (std::signal(number, [](int got) { signal_to_pass_on = got; }) == SIG_IGN)
      std::signal(number, SIG_IGN);
  }
}

// Throws what becomes exit code 2.
LockOptions LockOptionsOf(const LockFlags& flags) {
  LockOptions options = {.holder = flags.holder};
  options.ttl = TtlOf(flags.ttl).value_or(options.ttl);
  if (flags.wait.empty()) return options;
  options.wait = flags.wait == "0" ? std::chrono::milliseconds(0) : ParseDuration(flags.wait);
  if (!options.wait) throw CLI::ValidationError("--wait", "must be 0, or like 30s, 5m or 1h");
  return options;
}

// Says why it waits, because a wrong address would otherwise look like a busy lock.
absl::StatusOr<Lock> TakeLock(const Session& session, const Client& client, const std::string& key,
                              const LockOptions& options) {
  LockOptions once = options;
  once.wait = std::chrono::milliseconds(0);
  absl::StatusOr<Lock> lock = Lock::Acquire(client, key, once);
  if (options.wait == once.wait || !(absl::IsAborted(lock.status()) || absl::IsUnavailable(lock.status())))
    return lock;
  session.Note("waiting: " + std::string(lock.status().message()));
  return Lock::Acquire(client, key, options);
}

// The command's exit code.
int Supervise(GuardedCommand& command, const Lock& lock) {
  bool told_to_end = false;
  for (;;) {
    if (const std::optional<int> code = command.Ended()) return *code;
    const auto deadline = lock.safe_until() - kKillAhead;
    if (!lock.held() && !std::exchange(told_to_end, true)) command.Signal(SIGTERM);
    if (const int number = signal_to_pass_on.exchange(0)) command.Signal(number);
    command.SetDeadline(deadline);
    if (std::chrono::steady_clock::now() >= deadline) command.Signal(SIGKILL);  // should the guard be gone
    Pause(absl::Milliseconds(10));
  }
}

void RunLocked(Session& session, const LockFlags& flags) {
  if (session.memory != nullptr)
    return session.FailUsage("lock runs a program, so it cannot be used in gyre shell");
  const LockOptions options = LockOptionsOf(flags);
  const absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  absl::StatusOr<Lock> lock = TakeLock(session, *client, flags.key, options);
  if (!lock.ok()) return session.Fail(lock.status(), Effect::kRead);

  PassOnSignals();
  auto command = GuardedCommand::Start(flags.command, "GYRE_LOCK_TOKEN=" + std::to_string(lock->token()),
                                       lock->safe_until() - kKillAhead);
  if (!command.ok()) {
    session.FailHere(command.status());
    session.exit_code = absl::IsNotFound(command.status()) ? kNoSuchProgram : kCannotBeRun;
    return;
  }
  session.exit_code = Supervise(**command, *lock);
  command->reset();  // its children must not go on without the lock

  const absl::Status released = lock->Release();
  if (absl::IsAborted(released)) {
    return session.Fail(kOutcomeUnknown, "ABORTED",
                        std::string(released.message()) + ". The command may not have finished its work");
  }
  if (!released.ok())
    session.Note("the lock was not released, and will expire: " + std::string(released.message()));
}

}  // namespace

void AddLockCommand(CLI::App& app, Session& session) {
  constexpr int kManyWords = 1 << 20;  // see AddKeys
  const auto flags = std::make_shared<LockFlags>();
  CLI::App* lock = app.add_subcommand(
      "lock", "run a command while holding a lock in a linearizable keyspace: lock KEY -- COMMAND");
  lock->footer(
      "The command finds its fencing token in GYRE_LOCK_TOKEN. If the lock cannot be renewed, the command "
      "gets\n"
      "SIGTERM, and SIGKILL before the lock can pass to another. The exit code is the command's; 4 if "
      "another\n"
      "holds the lock when --wait is over, and 6 if the lock was lost.");
  lock->add_option("KEY", flags->key, "the key of the lock")->required();
  lock->add_option("COMMAND", flags->command, "the program and its arguments")
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
      ->allow_extra_args(false)
      ->expected(kManyWords, CLI::detail::expected_max_vector_size);
  lock->add_option("--ttl", flags->ttl, "how long the lock outlives a holder that has died (default 15s)")
      ->check(NotEmpty());
  lock->add_option("--wait", flags->wait, "give up after: 0, 30s, 5m (default: never)")->check(NotEmpty());
  lock->add_option("--holder", flags->holder, "what those who wait are told (default: host and process id)")
      ->check(NotEmpty());
  lock->callback([&app, &session, flags] {
    if (flags->command.empty()) throw CLI::RequiredError("COMMAND");
    if (std::ranges::count(app.remaining(true), "--") == 0)
      throw CLI::ValidationError("COMMAND",
                                 "must follow --, or its options would be taken for those of gyre");
    RunLocked(session, *flags);
  });
}

}  // namespace gyre::cli
