// The lines of a script that `gyre shell` is given on stdin.
#pragma once

#include <absl/status/statusor.h>
#include <cstddef>
#include <cstdint>
#include <string>

namespace gyre::cli {

// Reads a file as it comes: who writes it may wait for the answer to a line before the next one. What editors
// of other systems add means nothing: a byte order mark at the start, and carriage returns at ends of lines.
class ShellScript {
 public:
  // Above a value of 8 MiB, which is the most that a node takes, with a backslash before each byte.
  static constexpr size_t kLineBytesMax = 32 << 20;

  // The file stays the caller's.
  explicit ShellScript(int file) : file_(file) {}

  // The next line, without its end. OUT_OF_RANGE: there is none. INVALID_ARGUMENT, with a sentence: the
  // script cannot be read on, for its file fails, it is packed or UTF-16, or a line is too long.
  absl::StatusOr<std::string> Next();
  // Of the line that Next gave last, or failed at; the first is 1.
  uint64_t line() const { return line_; }

 private:
  // Reads more, or notes the end.
  absl::Status Fill();

  const int file_;
  std::string unread_;
  size_t searched_ = 0;  // so much of it has no end of a line
  bool at_end_ = false;
  uint64_t line_ = 0;
};

}  // namespace gyre::cli
