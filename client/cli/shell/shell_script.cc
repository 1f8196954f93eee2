// Reads blocks and takes them apart.
#include "client/cli/shell/shell_script.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <unistd.h>

#include "client/cli/base/input.h"
#include "proto/support/numbers/number_text.h"
#include "proto/support/text/encoding.h"

namespace gyre::cli {
namespace {

constexpr size_t kScriptBlockBytes = 1 << 16;

}  // namespace

absl::Status ShellScript::Fill() {
  std::array<char, kScriptBlockBytes> block;
  ssize_t count = 0;
  do {
    count = read(file_, block.data(), block.size());
  } while (count < 0 && errno == EINTR);
  if (count < 0)
    return absl::InvalidArgumentError(std::string("cannot read the commands from stdin: ") +
                                      std::strerror(errno));
  at_end_ = count == 0;
  unread_.append(block.data(), static_cast<size_t>(count));
  return absl::OkStatus();
}

absl::StatusOr<std::string> ShellScript::Next() {
  ++line_;
  size_t end = 0;
  while ((end = unread_.find('\n', searched_)) == std::string::npos && !at_end_) {
    searched_ = unread_.size();
    if (searched_ > kLineBytesMax) {
      return absl::InvalidArgumentError("the line has more than " + ExactBytes(kLineBytesMax) +
                                        ", which is the limit");
    }
    if (absl::Status filled = Fill(); !filled.ok()) return filled;
  }
  searched_ = 0;
  // Lines that end as on an old Mac: there is no other end in all of it.
  if (line_ == 1 && end == std::string::npos && unread_.find('\r') < unread_.size() - 1) {
    std::ranges::replace(unread_, '\r', '\n');
    end = unread_.find('\n');
  }
  if (unread_.empty()) return absl::OutOfRangeError("the script has ended");
  std::string line = unread_.substr(0, end);
  unread_.erase(0, end == std::string::npos ? end : end + 1);
  if (line_ == 1) {
    if (line.contains('\0') || !MarkedEncoding(line).empty())
      return absl::InvalidArgumentError("the script is not UTF-8 text; save it as UTF-8");
    if (line.starts_with(kByteOrderMark)) line.erase(0, kByteOrderMark.size());
  }
  while (line.ends_with('\r')) line.pop_back();
  return line;
}

}  // namespace gyre::cli
