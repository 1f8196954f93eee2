// A line on stderr that says how far a command is: only for a person who looks, and gone when it ends.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace gyre::cli {

// Whether `file` (STDOUT_FILENO, …) is a terminal that obeys escape codes.
bool ObeysCodes(int file);

class ProgressLine {
 public:
  ProgressLine();
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;
  ~ProgressLine() { Clear(); }

  // Drawn when something else is done, and else at most ten times a second; not at all unless stderr is a
  // terminal where it can be erased. `total` 0: not known.
  void Show(const std::string& doing, uint64_t done, uint64_t total);
  // Makes room for what is printed now.
  void Clear();

 private:
  const bool terminal_;
  bool drawn_ = false;
  std::string doing_;
  std::chrono::steady_clock::time_point next_at_;
  struct {
    std::chrono::steady_clock::time_point at;
    uint64_t done = 0;
  } first_;  // that was shown of `doing_`
};

// "[=====>    ] 52%  doing" with `total`, else "doing 1234".
std::string ProgressText(const std::string& doing, uint64_t done, uint64_t total);
// A duration that is rounded up to whole seconds, as "3m20s".
std::string EstimateText(double seconds);
// ", 3m20s left", at the rate so far. Empty in the first second, and where nothing is done or left.
std::string TimeLeftText(std::chrono::duration<double> spent, uint64_t done, uint64_t left);

}  // namespace gyre::cli
