// Waits for the end of the command rather than that of its pipe, which an agent that it starts may keep open.
#include "client/common/store/command_output.h"

#include <absl/cleanup/cleanup.h>
#include <absl/strings/str_cat.h>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "storage/time/steady_now.h"

namespace gyre::backup {
namespace {

constexpr size_t kCommandOutputBytesMax = 64 << 10;
constexpr int kCommandPollMs = 10;

absl::Status CannotRunCommand(int error) {
  return absl::FailedPreconditionError(absl::StrCat("cannot be run: ", std::strerror(error)));
}

bool HasControllingTerminal() {
  const int terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (terminal >= 0) close(terminal);
  return terminal >= 0;
}

absl::StatusOr<pid_t> SpawnShell(const std::string& command, int output, bool own_group) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
#if __GLIBC_PREREQ(2, 34)
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
#else
  for (int file = STDERR_FILENO + 1; file < 1024; ++file) posix_spawn_file_actions_addclose(&files, file);
#endif
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigaddset(&signals, SIGPIPE);  // libcurl and gRPC may ignore it, but a pipeline needs it
  posix_spawnattr_setsigdefault(&attributes, &signals);
  const int flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | (own_group ? POSIX_SPAWN_SETPGROUP : 0);
  posix_spawnattr_setflags(&attributes, static_cast<short>(flags));
  std::string words[] = {"sh", "-c", command};
  char* const arguments[] = {words[0].data(), words[1].data(), words[2].data(), nullptr};
  pid_t shell = 0;
  const int error = posix_spawn(&shell, "/bin/sh", &files, &attributes, arguments, environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) return CannotRunCommand(error);
  return shell;
}

// Appends what has arrived. False if that makes the output too long.
bool DrainPipe(int pipe, std::string& output) {
  char buffer[4096];
  while (output.size() <= kCommandOutputBytesMax) {
    const ssize_t got = read(pipe, buffer, sizeof buffer);
    if (got <= 0) return true;
    output.append(buffer, static_cast<size_t>(got));
  }
  return false;
}

}  // namespace

absl::StatusOr<std::string> CommandOutput(const std::string& command, absl::Duration timeout) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return CannotRunCommand(errno);
  const absl::Cleanup close_pipe = [&ends] {
    close(ends[0]);
    close(ends[1]);
  };
  fcntl(ends[0], F_SETFL, O_NONBLOCK);
  // In a process group of its own it can be killed with all its children, but it could not read a terminal.
  const bool own_group = !HasControllingTerminal();
  const absl::StatusOr<pid_t> shell = SpawnShell(command, ends[1], own_group);
  if (!shell.ok()) return shell.status();

  const absl::Time deadline = SteadyNow() + timeout;
  std::string output;
  int status = 0;
  pid_t ended = 0;
  bool fits = true;
  while (ended == 0 && fits && SteadyNow() < deadline) {
    pollfd readable = {.fd = ends[0], .events = POLLIN, .revents = 0};
    poll(&readable, 1, kCommandPollMs);
    ended = waitpid(*shell, &status, WNOHANG);
    if (ended < 0) return CannotRunCommand(errno);
    fits = DrainPipe(ends[0], output);
  }
  if (ended == 0 && kill(own_group ? -*shell : *shell, SIGKILL) == 0) waitpid(*shell, nullptr, 0);
  if (!fits) return absl::FailedPreconditionError("has printed more than 64 KiB");
  if (ended == 0)
    return absl::FailedPreconditionError("has not ended within " + absl::FormatDuration(timeout));
  if (WIFSIGNALED(status))
    return absl::FailedPreconditionError(absl::StrCat("was ended by signal ", WTERMSIG(status)));
  if (WEXITSTATUS(status) != 0)
    return absl::FailedPreconditionError(absl::StrCat("has exited with code ", WEXITSTATUS(status)));
  return output;
}

}  // namespace gyre::backup
