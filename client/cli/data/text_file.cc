// Reads blocks from a file descriptor.
#include "client/cli/data/text_file.h"

#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/base/input.h"

namespace gyre::cli {
namespace {

class DescriptorSource final : public ByteSource {
 public:
  explicit DescriptorSource(int file) : file_(file) {}
  ~DescriptorSource() override { close(file_); }

  absl::StatusOr<size_t> Read(std::span<char> room) override {
    for (;;) {
      const ssize_t count = read(file_, room.data(), room.size());
      if (count >= 0) return static_cast<size_t>(count);
      if (errno != EINTR) return absl::DataLossError(std::strerror(errno));
    }
  }

  uint64_t bytes() const override {
    struct stat facts{};
    return fstat(file_, &facts) == 0 && S_ISREG(facts.st_mode) ? static_cast<uint64_t>(facts.st_size) : 0;
  }

 private:
  const int file_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<TextInput>> OpenTextFile(const std::string& path,
                                                        const std::string& encoding) {
  const bool is_stdin = path == "-";
  if (absl::Status free = is_stdin ? MayRead(STDIN_FILENO) : absl::OkStatus(); !free.ok()) return free;
  const int file =
      is_stdin ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) : open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const std::string name = is_stdin ? "stdin" : path;
  if (file < 0) return absl::InvalidArgumentError("cannot read " + name + ": " + std::strerror(errno));
  auto source = std::make_unique<DescriptorSource>(file);
  if (absl::Status free = MayRead(file); !free.ok()) return free;
  return TextInput::Open(name, std::move(source), encoding);
}

}  // namespace gyre::cli
