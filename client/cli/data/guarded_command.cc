// The guard, the process group and the terminal of a guarded command.
#include "client/cli/data/guarded_command.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

namespace gyre::cli {
namespace {

// What the guard is told. It is short enough for a pipe to carry it in one piece.
struct GuardOrder {
  GuardedCommand::TimePoint deadline;
  pid_t command = 0;  // 0: not started yet
};

// Unless it is in `group`: then it gets the signal with that.
void SignalOutside(pid_t group, pid_t command, int number) {
  if (command != 0 && getpgid(command) != group && kill(-command, number) != 0) kill(command, number);
}

// Runs in a child that was forked from a process with threads, so it may make only system calls.
[[noreturn]] void Guard(int pipe, GuardOrder order) {
  constexpr int64_t kLongestPollMs = 60'000;
  constexpr int kDescriptorsClosed = 1024;
  if (setpgid(0, 0) != 0) _exit(1);
  // Whoever reads this program's output, or talks to it on a socket, must not wait for the guard.
  dup2(pipe, STDIN_FILENO);
  for (int descriptor = 1; descriptor < kDescriptorsClosed; ++descriptor) close(descriptor);
  for (;;) {
    const auto left =
        std::chrono::floor<std::chrono::milliseconds>(order.deadline - std::chrono::steady_clock::now());
    pollfd input = {.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
    const int ready = poll(&input, 1, static_cast<int>(std::clamp<int64_t>(left.count(), 0, kLongestPollMs)));
    if (ready == 0 && left.count() <= 0) break;
    if (ready > 0 && read(STDIN_FILENO, &order, sizeof order) != sizeof order) break;
  }
  SignalOutside(getpid(), order.command, SIGKILL);
  kill(0, SIGKILL);
  _exit(1);
}

// With all signals blocked from its first moment, so that those for the command do not end it.
pid_t ForkGuard(int read_end, int write_end, GuardedCommand::TimePoint deadline) {
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  const pid_t guard = fork();
  if (guard == 0) {
    close(write_end);
    Guard(read_end, {deadline});
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (guard > 0) setpgid(guard, guard);  // the command joins this group, perhaps before the guard has run
  return guard;
}

// Only the foreground group may read the terminal. In a pipeline another program, such as a pager, may need
// it.
bool MayHandOverTerminal() {
  struct stat output = {};
  const bool piped = fstat(STDOUT_FILENO, &output) == 0 && S_ISFIFO(output.st_mode);
  return !piped && tcgetpgrp(STDIN_FILENO) == getpgrp();
}

void HandTerminalTo(pid_t group) {
  const auto before = std::signal(SIGTTOU, SIG_IGN);  // a process in the background is stopped for this
  tcsetpgrp(STDIN_FILENO, group);
  std::signal(SIGTTOU, before);
}

std::vector<char*> PointersTo(std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  pointers.reserve(texts.size() + 1);
  for (std::string& text : texts) pointers.push_back(text.data());
  pointers.push_back(nullptr);
  return pointers;
}

// Returns an errno.
int SpawnInGroup(pid_t group, std::vector<std::string> words, const std::string& variable, pid_t& command) {
  const std::string name = variable.substr(0, variable.find('=') + 1);
  std::vector<std::string> environment = {variable};
  for (char** entry = environ; *entry != nullptr; ++entry) {
    if (!std::string_view(*entry).starts_with(name)) environment.emplace_back(*entry);
  }
  sigset_t pipe_signal;  // gRPC has it ignored
  sigemptyset(&pipe_signal);
  sigaddset(&pipe_signal, SIGPIPE);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGDEF);
  posix_spawnattr_setpgroup(&attributes, group);
  posix_spawnattr_setsigdefault(&attributes, &pipe_signal);
  const int error = posix_spawnp(&command, words.front().c_str(), nullptr, &attributes,
                                 PointersTo(words).data(), PointersTo(environment).data());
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
  std::signal(SIGPIPE, SIG_IGN);  // the guard may be gone when it is told a deadline
  int ends[2];
  if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) return CannotRun(words.front(), errno);
  const pid_t guard = ForkGuard(ends[0], ends[1], deadline);
  const int fork_error = errno;
  close(ends[0]);
  if (guard < 0) {
    close(ends[1]);
    return CannotRun(words.front(), fork_error);
  }
  std::unique_ptr<GuardedCommand> started(new GuardedCommand(guard, ends[1]));
  started->has_terminal_ = MayHandOverTerminal();
  if (started->has_terminal_) {
    std::signal(SIGTSTP,
                SIG_IGN);  // inherited: Ctrl-Z would stop the command, and leave the terminal with nobody
    HandTerminalTo(guard);
  }
  pid_t command = 0;
  if (const int error = SpawnInGroup(guard, words, variable, command); error != 0)
    return CannotRun(words.front(), error);
  started->command_ = command;
  started->SetDeadline(deadline);
  return started;
}

GuardedCommand::~GuardedCommand() {
  if (has_terminal_) HandTerminalTo(getpgrp());
  Signal(SIGKILL);
  close(pipe_);
  waitpid(guard_, nullptr, 0);
  if (command_ != 0) waitpid(command_, nullptr, 0);
}

void GuardedCommand::SetDeadline(TimePoint deadline) {
  // A guard that does not get it keeps an earlier one, and it is told again.
  const GuardOrder order = {deadline, command_};
  if (deadline != deadline_ && write(pipe_, &order, sizeof order) == sizeof order) deadline_ = deadline;
}

void GuardedCommand::Signal(int number) const {
  SignalOutside(guard_, command_, number);
  kill(-guard_, number);
}

std::optional<int> GuardedCommand::Ended() const {
  constexpr int kSignalled = 128;
  siginfo_t end = {};
  waitid(P_PID, static_cast<id_t>(command_), &end, WEXITED | WNOHANG | WNOWAIT);
  if (end.si_pid == 0) return std::nullopt;
  return end.si_code == CLD_EXITED ? end.si_status : kSignalled + end.si_status;
}

}  // namespace gyre::cli
