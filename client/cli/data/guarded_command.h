// A command that cannot outlive a deadline, even if this process is killed or paused.
#pragma once

#include <absl/status/statusor.h>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <sys/types.h>
#include <vector>

namespace gyre::cli {

// The command runs in a process group of its own, together with a *guard* process. The guard reads deadlines
// from a pipe. It kills the whole group when the last deadline passes, or when the pipe closes because this
// process has died. A command that makes a group of its own, as `timeout` does, is killed with that group. A
// child of it that leaves the group escapes.
//
// Not thread-safe.
class GuardedCommand {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  // `words`: the program, looked up in PATH, and its arguments. `variable`: NAME=VALUE, added to its
  // environment. NOT_FOUND or PERMISSION_DENIED if the program cannot be run.
  static absl::StatusOr<std::unique_ptr<GuardedCommand>> Start(const std::vector<std::string>& words,
                                                               const std::string& variable,
                                                               TimePoint deadline);
  // Kills what is left of the group.
  ~GuardedCommand();
  GuardedCommand(const GuardedCommand&) = delete;
  GuardedCommand& operator=(const GuardedCommand&) = delete;

  void SetDeadline(TimePoint deadline);
  // To the command and its children.
  void Signal(int number) const;
  // Once it has ended, its exit code as a shell tells it: 128 and the number for a signal. Does not wait.
  std::optional<int> Ended() const;

 private:
  GuardedCommand(pid_t guard, int pipe) : guard_(guard), pipe_(pipe) {}

  const pid_t guard_;  // also the id of the group
  const int pipe_;
  pid_t command_ = 0;  // not waited for before the end, so that its id cannot pass to another process
  TimePoint deadline_;
  bool has_terminal_ = false;
};

}  // namespace gyre::cli
