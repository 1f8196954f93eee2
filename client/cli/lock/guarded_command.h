// A command that cannot outlive a deadline, even if this process is killed or paused.
#pragma once

#include <absl/status/statusor.h>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <sys/types.h>
#include <vector>

#include "client/cli/lock/offspring.h"

namespace gyre::cli {

// The command runs in this process's group, below a guard (guard.h). Not thread-safe.
class GuardedCommand {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  // `words`: the program, looked up in PATH, and its arguments. `variable`: NAME=VALUE, added to its
  // environment. NOT_FOUND or PERMISSION_DENIED if the program cannot be run. DEADLINE_EXCEEDED if it is too
  // late for that.
  static absl::StatusOr<std::unique_ptr<GuardedCommand>> Start(const std::vector<std::string>& words,
                                                               const std::string& variable,
                                                               TimePoint deadline);
  // Kills what is left of the command and its offspring.
  ~GuardedCommand();
  GuardedCommand(const GuardedCommand&) = delete;
  GuardedCommand& operator=(const GuardedCommand&) = delete;

  void SetDeadline(TimePoint deadline);
  // The command and its offspring, as far as they run.
  std::vector<pid_t> Living() const;
  // From now on that includes what looks like a daemon (offspring.h).
  void IncludeDaemons() { offspring_.with_daemons = true; }
  // Sends them a set of signals, a bit each. `arrived`: this process got those a moment ago, and whoever has
  // got them with it is left out.
  void Signal(unsigned signals, bool arrived);
  // Once it has ended, its exit code as a shell tells it: 128 and the number for a signal. Does not wait.
  std::optional<int> Ended();
  // False once the guard has ended: the deadline has passed, or somebody has killed it.
  bool IsGuarded();

 private:
  explicit GuardedCommand(int socket) : socket_(socket) {}

  bool TakeReport(int flags);

  const int socket_;
  pid_t guard_ = 0;  // 0: there is none
  pid_t witness_ = 0;
  Offspring offspring_;
  TimePoint deadline_;
  std::optional<int> code_;
  std::optional<pid_t> started_;
  unsigned witness_got_ = 0;  // these two: since signals were last passed on
  unsigned guard_got_ = 0;
};

}  // namespace gyre::cli
