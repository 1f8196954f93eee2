// The process that carries out what is typed at the prompt of `gyre shell`, so that Ctrl-C ends a command and
// not the shell.
#pragma once

#include <string>
#include <sys/types.h>
#include <vector>

#include "client/cli/base/memory.h"

namespace gyre::cli {

// It is forked when first needed, and again after a command that was ended; so this process must use no
// client of its own, for which see client.h. Commands of one process share their connections. What they saw
// is also remembered here, and so outlives it.
//
// Its keyspace is what GYRE_KEYSPACE says here. This process should ignore SIGINT and SIGQUIT, which the
// terminal sends to both. For one thread. `memory` outlives the worker.
class ShellWorker {
 public:
  explicit ShellWorker(Memory& memory) : memory_(memory) {}
  ~ShellWorker() { End(); }
  ShellWorker(const ShellWorker&) = delete;
  ShellWorker& operator=(const ShellWorker&) = delete;

  // Runs `gyre WORDS` and returns its exit code; where a signal ended it, kSignalled and its number.
  static constexpr int kSignalled = 128;
  int Run(const std::vector<std::string>& words);
  // What may stand as the last of `words`.
  std::vector<std::string> Complete(const std::vector<std::string>& words);

 private:
  enum class Task : char { kRun, kComplete };
  // Empty when the process ended before it answered; End says how.
  std::vector<std::string> Ask(Task task, const std::vector<std::string>& words);
  void Start();
  // The exit code of the process.
  int End();
  // What the process does.
  void Serve(int channel);
  std::vector<std::string> Answer(const std::vector<std::string>& request);

  Memory& memory_;
  pid_t process_ = 0;  // 0: there is none
  int channel_ = -1;
};

}  // namespace gyre::cli
