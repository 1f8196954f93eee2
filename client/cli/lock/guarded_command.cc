// Starts the guard, and talks to it.
#include "client/cli/lock/guarded_command.h"

#include <cerrno>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

#include "client/cli/lock/guard.h"

namespace gyre::cli {
namespace {

constexpr char kThisProgram[] = "/proc/self/exe";

// Returns an errno. All signals are blocked from the guard's first moment, so that those for the command do
// not end it.
int SpawnGuard(int socket, const std::string& variable, std::vector<std::string> words, pid_t& guard) {
  words.insert(words.begin(), {kGuardName, std::to_string(socket), variable});
  std::vector<char*> pointers(words.size() + 1);
  for (size_t i = 0; i < words.size(); ++i) pointers[i] = words[i].data();
  fcntl(socket, F_SETFD, 0);
  sigset_t all;
  sigfillset(&all);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  posix_spawnattr_setsigmask(&attributes, &all);
  const int error = posix_spawn(&guard, kThisProgram, nullptr, &attributes, pointers.data(), environ);
  posix_spawnattr_destroy(&attributes);
  return error;
}

absl::Status CannotRun(const std::string& program, int error) {
  return {error == ENOENT ? absl::StatusCode::kNotFound : absl::StatusCode::kPermissionDenied,
          "\"" + program + "\" cannot be run: " + std::strerror(error)};
}

}  // namespace

absl::StatusOr<std::unique_ptr<GuardedCommand>> GuardedCommand::Start(const std::vector<std::string>& words,
                                                                      const std::string& variable,
                                                                      TimePoint deadline) {
  std::signal(SIGCHLD, SIG_DFL);  // if it is ignored, no exit code can be had
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
    return CannotRun(words.front(), errno);
  std::unique_ptr<GuardedCommand> started(new GuardedCommand(ends[0]));
  started->SetDeadline(deadline);
  // If the guard is killed, the offspring falls to this process.
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  Offspring& offspring = started->offspring_ = {.reaper = getpid(), .sessions = {getsid(0)}};
  offspring.strangers = Offspring{.reaper = getpid(), .with_daemons = true}.Living();
  const int error = SpawnGuard(ends[1], variable, words, started->guard_);
  close(ends[1]);
  if (error != 0) return CannotRun(kThisProgram, error);
  offspring.reaper = started->guard_;
  while (!started->started_ && started->TakeReport(0)) {
  }
  const pid_t command = started->started_.value_or(-ECHILD);
  if (command == -ETIMEDOUT)
    return absl::DeadlineExceededError("the lock was lost before the command could start");
  if (command < 0) return CannotRun(words.front(), -command);
  offspring.sessions.insert(command);
  return started;
}

GuardedCommand::~GuardedCommand() {
  const bool guarded = IsGuarded();
  offspring_.Kill();
  if (guarded) kill(guard_, SIGKILL);  // first, or it takes the closed socket for the death of this process
  close(socket_);
  if (!guarded) return;
  TEMP_FAILURE_RETRY(waitpid(guard_, nullptr, 0));
  if (witness_ <= 0) return;
  // It has fallen to this process, and dies with the guard. In a container nobody else may reap it.
  TEMP_FAILURE_RETRY(waitpid(witness_, nullptr, 0));
}

// A guard that does not get it keeps an earlier one, and is told again.
void GuardedCommand::SetDeadline(TimePoint deadline) {
  if (deadline != deadline_ && send(socket_, &deadline, sizeof deadline, MSG_DONTWAIT | MSG_NOSIGNAL) > 0)
    deadline_ = deadline;
}

bool GuardedCommand::IsGuarded() {
  if (guard_ != 0 && waitpid(guard_, nullptr, WNOHANG) == guard_) {
    guard_ = 0;
    offspring_.reaper = getpid();
  }
  return guard_ != 0;
}

// A process whose parent ends during one look at /proc can be missed, so "none" needs a second look.
std::vector<pid_t> GuardedCommand::Living() const {
  const std::vector<pid_t> living = offspring_.Living();
  return living.empty() ? offspring_.Living() : living;
}

bool GuardedCommand::TakeReport(int flags) {
  GuardReport report;
  if (TEMP_FAILURE_RETRY(recv(socket_, &report, sizeof report, flags)) <= 0) return false;
  if (report.kind == GuardReport::kWitness) offspring_.strangers.push_back(witness_ = report.number);
  if (report.kind == GuardReport::kStarted) started_ = report.number;
  if (report.kind == GuardReport::kEnded) code_ = report.number;
  if (report.kind == GuardReport::kWitnessGot) witness_got_ |= 1U << report.number;
  if (report.kind == GuardReport::kGuardGot) guard_got_ |= 1U << report.number;
  return true;
}

std::optional<int> GuardedCommand::Ended() {
  while (TakeReport(MSG_DONTWAIT)) {
  }
  return code_;
}

void GuardedCommand::Signal(unsigned signals, bool arrived) {
  unsigned of_group = 0;
  if (arrived) {
    Ended();
    of_group = witness_got_ & ~guard_got_;
    witness_got_ = guard_got_ = 0;
  }
  for (const pid_t each : offspring_.Claim()) {
    const unsigned lacks = getpgid(each) == getpgrp() ? signals & ~of_group : signals;
    for (const int number : kSignalsPassedOn) {
      if ((lacks >> number & 1) != 0) kill(each, number);
    }
  }
}

}  // namespace gyre::cli
