// Files and stdin, read whole.
#include "client/cli/base/input.h"

#include <array>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/support/numbers/number_text.h"

namespace gyre::cli {
namespace {

constexpr size_t kReadBytes = 1 << 16;
// A terminal keeps no more of a line, with its end, and drops the rest.
constexpr size_t kTypedLineBytes = 4096;

bool stdin_has_commands = false;

// Also by a name such as /dev/stdin. A file that was opened again is no such thing: it is read from its
// start.
bool IsStdin(int file) {
  if (file == STDIN_FILENO) return true;
  struct stat one = {};
  struct stat other = {};
  return fstat(file, &one) == 0 && fstat(STDIN_FILENO, &other) == 0 && !S_ISREG(one.st_mode) &&
         one.st_dev == other.st_dev && one.st_ino == other.st_ino;
}

absl::StatusOr<std::string> ReadAll(int file, const std::string& name, size_t bytes_max) {
  if (absl::Status free = MayRead(file); !free.ok()) return free;
  const bool typed = isatty(file) == 1;
  std::string bytes;
  std::array<char, kReadBytes> part;
  while (true) {
    const ssize_t count = read(file, part.data(), part.size());
    if (count == 0) return bytes;
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) {
      const bool closed = errno == EBADF && file == STDIN_FILENO;
      return absl::InvalidArgumentError("cannot read " + name + ": " +
                                        (closed ? "it is closed" : std::strerror(errno)));
    }
    if (typed && static_cast<size_t>(count) >= kTypedLineBytes) {
      return absl::InvalidArgumentError("the line is too long for a terminal, which keeps only " +
                                        std::to_string(kTypedLineBytes - 1) +
                                        " bytes of it; use a file instead");
    }
    bytes.append(part.data(), static_cast<size_t>(count));
    if (bytes.size() > bytes_max)
      return absl::InvalidArgumentError(name + " has more than " + ExactBytes(bytes_max) +
                                        ", which is the limit");
  }
}

}  // namespace

absl::StatusOr<std::string> ReadInput(const std::string& path, size_t bytes_max) {
  if (path == "-") return ReadAll(STDIN_FILENO, "stdin", bytes_max);
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return absl::InvalidArgumentError("cannot read " + path + ": " + std::strerror(errno));
  absl::StatusOr<std::string> bytes = ReadAll(file, path, bytes_max);
  close(file);
  return bytes;
}

bool IsFileAtRest(const std::string& path) {
  struct stat about = {};
  if (path == "-" || path == "/dev/stdin") return fstat(STDIN_FILENO, &about) == 0 && S_ISREG(about.st_mode);
  return stat(path.c_str(), &about) == 0 && !S_ISFIFO(about.st_mode);
}

void KeepStdinForCommands() { stdin_has_commands = true; }

absl::Status MayRead(int file) {
  if (!stdin_has_commands || !IsStdin(file)) return absl::OkStatus();
  return absl::InvalidArgumentError("the shell reads its commands from stdin, so use a file instead");
}

}  // namespace gyre::cli
