// Changes of directories that survive loss of power.
#include "server/datadir/files.h"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

namespace gyre {

absl::Status SystemError(const std::string& what) {
  return absl::UnavailableError(what + ": " + std::strerror(errno));
}

absl::Status SyncDirectory(const std::string& dir) {
  const int fd = open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return SystemError("the directory " + dir + " cannot be opened");
  const bool synced = fsync(fd) == 0;
  const auto status = synced ? absl::OkStatus() : SystemError("the directory " + dir + " cannot be synced");
  close(fd);
  return status;
}

absl::Status RenameIn(const std::string& dir, const std::string& from, const std::string& to) {
  if (std::rename((dir + "/" + from).c_str(), (dir + "/" + to).c_str()) != 0)
    return SystemError(dir + "/" + from + " cannot be renamed to " + to);
  return SyncDirectory(dir);
}

uint64_t BytesBelow(const std::string& directory) {
  uint64_t sum = 0;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator
           entry(directory, std::filesystem::directory_options::skip_permission_denied, error),
       end;
       !error && entry != end; entry.increment(error)) {
    std::error_code gone;
    const uintmax_t bytes = entry->is_regular_file(gone) ? entry->file_size(gone) : 0;
    if (!gone) sum += bytes;
  }
  return sum;
}

}  // namespace gyre
