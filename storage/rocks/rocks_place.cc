// Whether a store's directory is still where it was opened, by a file in it that never changes.
#include "storage/rocks/rocks_place.h"

#include <cerrno>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

namespace gyre {

StorePlace::StorePlace(std::string path)
    : path_(std::move(path)), file_(path_ + "/IDENTITY"), open_(open(file_.c_str(), O_RDONLY | O_CLOEXEC)) {
  struct stat opened{};
  if (open_ >= 0 && fstat(open_, &opened) == 0) device_and_inode_.emplace(opened.st_dev, opened.st_ino);
}

StorePlace::~StorePlace() {
  if (open_ >= 0) close(open_);
}

absl::Status StorePlace::Check() const {
  struct stat there{};
  const bool found = stat(file_.c_str(), &there) == 0;
  // What cannot be asked just now says nothing.
  if (!found && errno != ENOENT && errno != ENOTDIR) return absl::OkStatus();
  if (found && device_and_inode_ == std::pair<uint64_t, uint64_t>(there.st_dev, there.st_ino))
    return absl::OkStatus();
  // An overlay file system may give an open file new numbers.
  struct stat opened{};
  if (open_ < 0 || fstat(open_, &opened) != 0) return absl::OkStatus();
  if (found && there.st_ino == opened.st_ino && there.st_dev == opened.st_dev) return absl::OkStatus();
  return absl::UnavailableError("the store in " + path_ + " was " +
                                (found ? "replaced" : "removed or moved away") +
                                " while it was in use: what is written to it is lost");
}

}  // namespace gyre
