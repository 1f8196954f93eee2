// Write, sync, rename, and sync the directory.
#include "storage/files/replace.h"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <tuple>
#include <unistd.h>

namespace gyre {
namespace {

bool CloseAfter(int file, bool ok) {
  const int error = errno;
  close(file);
  errno = error;
  return ok;
}

bool SyncFolder(const Replacing& how) {
  const std::filesystem::path parent = std::filesystem::path(how.name).parent_path();
  const int folder =
      openat(how.folder, parent.empty() ? "." : parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  return folder >= 0 && CloseAfter(folder, fsync(folder) == 0);
}

// NFS cannot rename on a condition, but it can link. Some file systems in user space can do neither.
bool RenamePart(const Replacing& how) {
  const char* const part = how.part.c_str();
  const char* const name = how.name.c_str();
  if (how.only_new) {
    if (renameat2(how.folder, part, how.folder, name, RENAME_NOREPLACE) == 0) return true;
    if (errno != EINVAL && errno != ENOSYS) return false;
    if (linkat(how.folder, part, how.folder, name, 0) == 0) return unlinkat(how.folder, part, 0) == 0;
    if (errno != EPERM && errno != EOPNOTSUPP && errno != ENOSYS) return false;
  }
  return renameat(how.folder, part, how.folder, name) == 0;
}

bool WriteAll(int file, std::string_view content) {
  while (!content.empty()) {
    const ssize_t written = write(file, content.data(), content.size());
    if (written < 0 && errno != EINTR) return false;
    if (written > 0) content.remove_prefix(static_cast<size_t>(written));
  }
  return true;
}

}  // namespace

bool PutInPlace(const Replacing& how, int file) {
  const bool sync = how.durable != Durable::kNo;
  return (!sync || fsync(file) == 0) && RenamePart(how) &&
         (!sync || SyncFolder(how) || how.durable == Durable::kIfPossible);
}

void CopyOwnerAndMode(const struct stat& replaced, int file) {
  constexpr mode_t kPermissions = 07777;
  // Only root may give a file away, but everybody may choose among their own groups.
  if (fchown(file, replaced.st_uid, replaced.st_gid) != 0)
    std::ignore = fchown(file, static_cast<uid_t>(-1), replaced.st_gid);
  fchmod(file, replaced.st_mode & kPermissions);
}

bool ReplaceFile(const Replacing& how, std::string_view content, mode_t mode) {
  const int file =
      openat(how.folder, how.part.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, mode);
  if (file < 0) return false;
  if (struct stat old{}; how.keep_owner && fstatat(how.folder, how.name.c_str(), &old, 0) == 0) {
    old.st_mode = mode;
    CopyOwnerAndMode(old, file);
  }
  if (CloseAfter(file, WriteAll(file, content) && PutInPlace(how, file))) return true;
  const int error = errno;
  unlinkat(how.folder, how.part.c_str(), 0);
  errno = error;
  return false;
}

}  // namespace gyre
