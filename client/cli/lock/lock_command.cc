// lock: runs a command while it holds a lock.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <bit>
#include <csignal>
#include <cstdio>
#include <memory>
#include <unistd.h>

#include "client/cli/base/help.h"
#include "client/cli/base/options.h"
#include "client/cli/base/pause.h"
#include "client/cli/base/session.h"
#include "client/cli/lock/guard.h"
#include "client/cli/lock/guarded_command.h"
#include "client/cli/lock/signal_stop.h"
#include "gyre/lock.h"

namespace gyre::cli {
namespace {

struct LockFlags {
  std::string key;
  std::vector<std::string> command;
  std::string ttl;
  std::string wait;
  std::string holder;
  std::string linger = "10s";
  int conflict_exit_code = kConflict;
};

// As a shell has them.
constexpr int kCannotBeRun = 126;
constexpr int kNoSuchProgram = 127;
// Before the lock can pass on, so that the kill has taken effect by then.
constexpr std::chrono::milliseconds kKillAhead{100};

// Between SIGTERM and SIGKILL, for what a command has left running.
constexpr std::chrono::seconds kLeftoverNotice{2};

// For the witness to tell whether a signal was for the whole group.
constexpr absl::Duration kWitnessTime = absl::Milliseconds(100);

std::atomic<unsigned> signals_caught = 0;  // a bit each
std::atomic<bool> ctrl_c_typed = false;

void CatchSignals() {
  struct sigaction action = {};
  action.sa_flags = SA_SIGINFO | SA_RESTART;
  action.sa_sigaction = [](int number, siginfo_t* info, void*) {
    signals_caught |= 1U << number;
    if (number == SIGINT && info->si_code == SI_KERNEL) ctrl_c_typed = true;
    SignalStop::Request();
  };
  for (const int number : kSignalsPassedOn) {
    // What was ignored, as by nohup, stays so for the command, too.
    struct sigaction before = {};
    if (sigaction(number, nullptr, &before) == 0 && before.sa_handler != SIG_IGN)
      sigaction(number, &action, nullptr);
  }
}

void DieOf(int number) {
  std::signal(number, SIG_DFL);
  std::raise(number);
}

// These two throw what becomes exit code 2.
std::chrono::milliseconds TimeOrZero(const char* flag, const std::string& text) {
  const auto time = text == "0" ? std::chrono::milliseconds(0) : ParseDuration(text);
  if (!time) throw CLI::ValidationError(flag, "must be 0, or like 30s, 5m or 1h");
  return *time;
}

LockOptions LockOptionsOf(const LockFlags& flags) {
  LockOptions options = {.holder = flags.holder};
  options.ttl = TtlOf(flags.ttl).value_or(options.ttl);
  if (!flags.wait.empty()) options.wait = TimeOrZero("--wait", flags.wait);
  return options;
}

// Says why it waits, because a wrong address would otherwise look like a busy lock.
absl::StatusOr<Lock> TakeLock(const Session& session, const Client& client, const std::string& key,
                              LockOptions options) {
  // A waiter that just died of a signal would stay in the queue, and delay the others.
  const SignalStop stop;
  CatchSignals();
  options.stop = stop.token();
  options.on_wait = [&](const absl::Status& why) {
    session.Narrate("waiting: " + std::string(why.message()));
  };
  return Lock::Acquire(client, key, options);
}

// Keeps a command within the time of its lock, and passes signals on.
class Supervision {
 public:
  Supervision(GuardedCommand& command, const Lock& lock) : command_(command), lock_(lock) {}

  // The command's exit code. What still runs afterwards has had its time, and is to be killed.
  int Run(std::chrono::milliseconds linger) {
    while (!command_.Ended() && Step(absl::Milliseconds(10))) {
    }
    Step({});  // a signal that has ended the command may not be counted yet
    until_end_ = std::exchange(caught_, 0);
    // A command that succeeds has used the other signals for something else.
    const unsigned ending = command_.Ended() == 0 ? until_end_ & (1U << SIGTERM) : until_end_;
    if (ending != 0 || !command_.Ended()) command_.IncludeDaemons();
    const auto ended = Clock::now();
    const auto since = [](Clock::time_point time) {
      return std::chrono::floor<std::chrono::milliseconds>(Clock::now() - time);
    };
    // Those of `| tee >(gzip)` end a moment after their shell. A further signal ends the wait.
    while (LeftoversGoOn() && (lost_ || (caught_ == 0 && since(ended) < linger))) {
    }
    if (const std::vector<pid_t> left = command_.Living(); !left.empty() && Step({})) {
      std::fprintf(stderr,
                   "gyre: the command has left %zu process(es) running, which will now be terminated; use "
                   "--linger to give them more time\n",
                   left.size());
      command_.Signal(1U << SIGTERM, /*arrived=*/false);
      for (const auto told = Clock::now(); LeftoversGoOn() && since(told) < kLeftoverNotice;) {
      }
    }
    return command_.Ended().value_or(kSignalled + SIGKILL);
  }

  // The signal of which `gyre` must die, or 0. A shell ends its script after Ctrl-C only if the program has
  // died of SIGINT. A command that succeeds has used the key for something else, as psql does.
  int FatalSignal(int code) const {
    if (lost_) return 0;
    // One that came after the command's end may have cut short what that left running.
    if (const unsigned later = caught_ | signals_caught; later != 0) return std::countr_zero(later);
    const bool passed_on = (until_end_ >> SIGINT & 1) != 0 && code == kSignalled + SIGINT;
    return code != 0 && (ctrl_c_typed || passed_on) ? SIGINT : 0;
  }

 private:
  using Clock = std::chrono::steady_clock;

  bool LeftoversGoOn() { return !command_.Living().empty() && Step(absl::Milliseconds(50)); }

  // False: nothing may run any more.
  bool Step(absl::Duration pause) {
    if (signals_caught != 0) {
      Pause(kWitnessTime);
      const unsigned signals = signals_caught.exchange(0);
      caught_ |= signals;
      command_.Signal(signals, /*arrived=*/true);
    }
    const auto deadline = lock_.safe_until() - kKillAhead;
    if (!lock_.held() && !std::exchange(lost_, true)) {
      command_.IncludeDaemons();
      command_.Signal(1U << SIGTERM, /*arrived=*/false);
    }
    command_.SetDeadline(deadline);
    Pause(pause);
    return command_.IsGuarded() && Clock::now() < deadline;
  }

  GuardedCommand& command_;
  const Lock& lock_;
  bool lost_ = false;
  unsigned until_end_ = 0;  // the signals that came while the command ran
  unsigned caught_ = 0;     // the signals so far, without those
};

void ReleaseLock(Session& session, Lock& lock) {
  const absl::Status released = lock.Release();
  if (absl::IsAborted(released)) {
    return session.Fail(kOutcomeUnknown, "ABORTED",
                        std::string(released.message()) + ". The command may not have finished its work");
  }
  if (!released.ok())
    session.Note("the lock was not released, and will expire: " + std::string(released.message()));
}

void RunLocked(Session& session, const LockFlags& flags) {
  if (session.memory != nullptr)
    return session.FailUsage("lock runs a program, so it cannot be used in gyre shell");
  const LockOptions options = LockOptionsOf(flags);
  const std::chrono::milliseconds linger = TimeOrZero("--linger", flags.linger);
  const absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  absl::StatusOr<Lock> lock = TakeLock(session, *client, flags.key, options);
  if (const unsigned signals = signals_caught; signals != 0) {
    if (lock.ok()) lock->Release().IgnoreError();
    session.exit_code = kSignalled + std::countr_zero(signals);  // process 1 survives its own signal
    return DieOf(std::countr_zero(signals));
  }
  if (!lock.ok()) {
    session.Fail(lock.status(), Effect::kRead);
    if (absl::IsAborted(lock.status())) session.exit_code = flags.conflict_exit_code;
    return;
  }

  auto command = GuardedCommand::Start(flags.command, "GYRE_LOCK_TOKEN=" + std::to_string(lock->token()),
                                       lock->safe_until() - kKillAhead);
  if (!command.ok()) {
    session.FailHere(command.status());
    session.exit_code = absl::IsNotFound(command.status()) ? kNoSuchProgram : kCannotBeRun;
    if (absl::IsDeadlineExceeded(command.status())) session.exit_code = kOutcomeUnknown;
    return;
  }
  Supervision supervision(**command, *lock);
  const int code = session.exit_code = supervision.Run(linger);
  command->reset();  // its children must not go on without the lock

  ReleaseLock(session, *lock);
  if (const int fatal = supervision.FatalSignal(code); fatal != 0) DieOf(fatal);
}

}  // namespace

void AddLockCommand(CLI::App& app, Session& session) {
  constexpr int kManyWords = 1 << 20;  // see AddKeys
  const auto flags = std::make_shared<LockFlags>();
  CLI::App* lock = app.add_subcommand("lock", "Run a program while holding a distributed lock");
  lock->add_option("KEY", flags->key, "The name of the lock")->required();
  lock->add_option("COMMAND", flags->command, "The program and its arguments")
      ->option_text("-- COMMAND...")
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
      ->allow_extra_args(false)
      ->expected(kManyWords, CLI::detail::expected_max_vector_size);
  lock->add_option("--ttl", flags->ttl,
                   "How long the lock lasts after its holder dies: 5s to 24h (default 15s)")
      ->type_name("DURATION")
      ->check(NotEmpty());
  lock->add_option("--wait", flags->wait, "How long to wait for the lock; 0 tries once (default: no limit)")
      ->type_name("DURATION")
      ->check(NotEmpty());
  lock->add_option("--holder", flags->holder,
                   "The name shown to waiting clients (default: host and process id)")
      ->type_name("NAME")
      ->check(NotEmpty());
  lock->add_option("--linger", flags->linger,
                   "How long the program's children may run after it exits (default 10s)")
      ->type_name("DURATION")
      ->check(NotEmpty());
  lock->add_option("-E,--conflict-exit-code", flags->conflict_exit_code,
                   "The exit code if another client holds the lock (default 4)")
      ->type_name("CODE")
      ->transform(WholeNumber(0, 255));
  Explain(
      *lock,
      "Locks need a linearizable keyspace: gyre keyspace create locks --conflict linearizable.\n"
      "\n"
      "The program finds its fencing token in GYRE_LOCK_TOKEN. If the lock cannot be renewed, the program "
      "gets SIGTERM, and then SIGKILL before another client can take the lock.\n"
      "\n"
      "The exit code is the program's. It is 4 if another client still holds the lock after --wait, and 6 if "
      "the lock was lost.",
      {{"Run a program on one machine at a time", "gyre -k locks lock deploy -- printenv GYRE_LOCK_TOKEN"},
       {"In a cron job, skip this run if another machine holds the lock",
        "gyre -k locks lock nightly --wait 0 -E 0 -- gyre export nightly.jsonl"}});
  lock->callback([&app, &session, flags] {
    if (flags->command.empty()) throw CLI::RequiredError("COMMAND");
    if (std::ranges::count(app.remaining(true), "--") == 0)
      throw CLI::ValidationError("COMMAND", "must follow --, so that gyre does not interpret its options");
    RunLocked(session, *flags);
  });
}

}  // namespace gyre::cli
