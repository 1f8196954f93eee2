// Starts the command, and waits for its end or for a deadline.
#include "client/cli/lock/guard.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <poll.h>
#include <string>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/lock/offspring.h"

namespace gyre::cli {
namespace {

void Report(int file, GuardReport report) {
  [[maybe_unused]] const ssize_t written = write(file, &report, sizeof report);
}

// Whoever reads the command's output must not wait for this process.
void CloseAllBut(int socket) {
  constexpr int kDescriptorsClosed = 1024;
  for (int descriptor = 0; descriptor < kDescriptorsClosed; ++descriptor) {
    if (descriptor != socket) close(descriptor);
  }
}

sigset_t SetOfSignalsPassedOn() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : kSignalsPassedOn) sigaddset(&signals, number);
  return signals;
}

// Or `pkill -f` would take this process for the command.
void HideWords(char** words) {
  for (; *words != nullptr; ++words) std::memset(*words, 0, std::strlen(*words));
}

pid_t ForkWitness(int socket, char** words) {
  const pid_t guard = getpid();
  if (const pid_t witness = fork(); witness != 0) return witness;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  HideWords(words);
  CloseAllBut(socket);
  for (const sigset_t signals = SetOfSignalsPassedOn(); getppid() == guard;) {
    if (const int number = sigwaitinfo(&signals, nullptr); number > 0)
      Report(socket, {GuardReport::kWitnessGot, number});
  }
  _exit(0);
}

// The process id, or minus an errno. The command stays in the caller's group, and begins when the guard has
// left it.
pid_t ForkCommand(char** words) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return -errno;
  GuardReport report;
  const pid_t guard = getpid();
  const pid_t command = fork();
  if (command < 0) return -errno;
  if (command == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);  // should the guard be killed together with gyre
    close(ends[0]);
    if (read(ends[1], &report, sizeof report) <= 0) _exit(1);
    std::signal(SIGPIPE, SIG_DFL);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, nullptr);
    if (getppid() == guard) execvp(words[0], words);  // which gives a script without #! to sh
    Report(ends[1], {GuardReport::kStarted, -errno});
    _exit(1);
  }
  close(ends[1]);
  setsid();  // a signal for the group from before this is passed on, as the command may have missed it
  HideWords(words);
  Report(ends[0], {GuardReport::kStarted, command});
  return read(ends[0], &report, sizeof report) > 0 ? report.number : command;
}

void Reap(int socket, pid_t command) {
  int status = 0;
  for (pid_t ended = waitpid(-1, &status, WNOHANG); ended > 0; ended = waitpid(-1, &status, WNOHANG)) {
    if (ended == command)
      Report(socket,
             {GuardReport::kEnded, WIFEXITED(status) ? WEXITSTATUS(status) : kSignalled + WTERMSIG(status)});
  }
}

// It signals every process of a service, and so the command, too.
bool IsSystemd(uint32_t process) {
  std::string name;
  std::ifstream("/proc/" + std::to_string(process) + "/comm") >> name;
  return process == 1 || name == "systemd";
}

void WaitForDeadline(int socket, pid_t command, std::chrono::steady_clock::time_point deadline) {
  constexpr int64_t kLongestPollMs = 1000;
  sigset_t wanted = SetOfSignalsPassedOn();
  sigaddset(&wanted, SIGCHLD);
  const int signals = signalfd(-1, &wanted, 0);
  for (;; Reap(socket, command)) {
    const auto left =
        std::chrono::floor<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    pollfd news[] = {{socket, POLLIN, 0}, {signals, POLLIN, 0}};
    poll(news, 2, static_cast<int>(std::clamp<int64_t>(left.count(), 0, kLongestPollMs)));
    if (news[0].revents == 0 ? left.count() <= 0 : read(socket, &deadline, sizeof deadline) <= 0) return;
    signalfd_siginfo got = {};
    if (news[1].revents == 0 || read(signals, &got, sizeof got) <= 0) continue;
    if (got.ssi_signo != SIGCHLD && !IsSystemd(got.ssi_pid))
      Report(socket, {GuardReport::kGuardGot, static_cast<int>(got.ssi_signo)});
  }
}

}  // namespace

void RunGuard(char** arguments) {
  prctl(PR_SET_NAME, kGuardName);
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  const auto socket = static_cast<int>(std::strtol(arguments[0], nullptr, 10));
  fcntl(socket, F_SETFD, FD_CLOEXEC);
  putenv(arguments[1]);
  std::chrono::steady_clock::time_point deadline;
  if (read(socket, &deadline, sizeof deadline) <= 0) _exit(1);
  const pid_t witness = ForkWitness(socket, arguments + 2);
  const pid_t command = std::chrono::steady_clock::now() < deadline ? ForkCommand(arguments + 2) : -ETIMEDOUT;
  Offspring offspring = {.reaper = getpid(), .strangers = {witness}, .with_daemons = true};
  Report(socket, {GuardReport::kWitness, witness});
  Report(socket, {GuardReport::kStarted, command});
  CloseAllBut(socket);
  if (command > 0) WaitForDeadline(socket, command, deadline);
  offspring.Kill();
  Reap(socket, command);
  _exit(0);
}

}  // namespace gyre::cli
