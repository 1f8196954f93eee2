// Walks to each file folder by folder, without following links.
#include "client/common/store/directory_store.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>
#include <algorithm>
#include <cerrno>
#include <cstring>
#include <dirent.h>
#include <fcntl.h>
#include <random>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>
#include <vector>

#include "storage/files/replace.h"

namespace gyre::backup {
namespace {

constexpr int kDirectoryMode = 0700;  // it holds the data of users
constexpr int kFileMode = 0600;
constexpr int kAsFolder = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;

class Fd {
 public:
  explicit Fd(int fd) : fd_(fd) {}
  Fd(Fd&& other) noexcept : fd_(other.release()) {}
  Fd& operator=(Fd&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~Fd() {
    if (fd_ >= 0) close(fd_);
  }
  int get() const { return fd_; }
  int release() { return std::exchange(fd_, -1); }

 private:
  int fd_;
};

absl::Status Failed(const std::string& what, const std::string& path, int error = errno) {
  const std::string cannot = "cannot " + what + " " + path + ": " + std::strerror(error);
  if (error == ELOOP || error == ENOTDIR) {
    return absl::FailedPreconditionError(
        path + " is a symbolic link, or one of its parents is a link or a file. Links are not followed");
  }
  if (error == ENOSPC || error == EDQUOT)
    return absl::ResourceExhaustedError(cannot + "; free some space (for backups, with gyre backups prune)");
  if (error == EACCES || error == EPERM || error == EROFS) return absl::PermissionDeniedError(cannot);
  if (error == ENOENT) return absl::NotFoundError(cannot);
  if (error == EIO && what == "read") return absl::DataLossError(cannot);
  return absl::FailedPreconditionError(cannot + "; check the disk");
}

std::string FileOf(const std::string& name) { return name.substr(name.rfind('/') + 1); }

// Other tools take b2:bucket or host:folder for remote storage. A time of day, as in night-03:00, is neither.
std::vector<std::string> SchemeWarnings(const std::string& path) {
  const size_t colon = path.find(':');
  if (colon == 0 || colon >= path.find('/')) return {};
  const bool is_time = colon >= 2 && absl::ascii_isdigit(path[colon - 2]) &&
                       absl::ascii_isdigit(path[colon - 1]) && absl::ascii_isdigit(path[colon + 1]);
  if (is_time) return {};
  return {"gyre knows no storage " + path.substr(0, colon + 1) +
          " and takes the location for a directory on this machine. For a bucket, write s3://BUCKET/PREFIX "
          "and set AWS_ENDPOINT_URL. For a directory, begin with ./"};
}

absl::Status FailedAtRoot(const std::string& what, const std::string& path) {
  absl::Status status = Failed(what, path);
  for (const std::string& warning : SchemeWarnings(path))
    status = {status.code(), absl::StrCat(status.message(), "; ", warning)};
  return status;
}

class DirectoryStore final : public ObjectStore {
 public:
  DirectoryStore(std::string path, Fd root) : path_(std::move(path)), root_(std::move(root)) {}

  std::string location() const override { return path_; }
  absl::StatusOr<std::string> Read(const std::string& name, uint64_t offset, uint64_t bytes_max) override;
  absl::Status Create(const std::string& name, std::string_view content) override {
    absl::Status status = Write(name, content, /*only_new=*/true);
    if (absl::IsAlreadyExists(status) && Read(name, 0, content.size() + 1).value_or("") == content)
      return absl::OkStatus();
    return status;
  }
  absl::Status Replace(const std::string& name, std::string_view content) override {
    return Write(name, content, /*only_new=*/false);
  }
  absl::Status Remove(const std::string& name) override;
  absl::Status List(const std::string& folder, absl::FunctionRef<bool(const ObjectInfo&)> visit) override;
  absl::StatusOr<absl::Time> Now() override;
  std::vector<std::string> warnings() const override { return SchemeWarnings(path_); }

 private:
  absl::StatusOr<Fd> OpenFolderOf(const std::string& name, bool create) const;
  absl::Status Write(const std::string& name, std::string_view content, bool only_new);
  std::string PathOf(const std::string& name) const { return path_ + "/" + name; }

  const std::string path_;
  const Fd root_;
};

absl::StatusOr<Fd> DirectoryStore::OpenFolderOf(const std::string& name, bool create) const {
  std::vector<std::string> steps = absl::StrSplit(name, '/');
  if (std::ranges::count(steps, "..") > 0)
    return absl::FailedPreconditionError(PathOf(name) + " is outside of the backup's directory");
  steps.pop_back();
  Fd folder(openat(root_.get(), ".", kAsFolder));
  if (folder.get() < 0) return Failed("open", path_);
  for (const std::string& step : steps) {
    if (create && (mkdirat(folder.get(), step.c_str(), kDirectoryMode) != 0 || fsync(folder.get()) != 0) &&
        errno != EEXIST) {
      return Failed("write", PathOf(name));
    }
    Fd next(openat(folder.get(), step.c_str(), kAsFolder));
    if (next.get() < 0) return Failed("open", PathOf(name));
    folder = std::move(next);
  }
  return folder;
}

absl::StatusOr<std::string> DirectoryStore::Read(const std::string& name, uint64_t offset,
                                                 uint64_t bytes_max) {
  const absl::StatusOr<Fd> folder = OpenFolderOf(name, /*create=*/false);
  if (!folder.ok()) return folder.status();
  const Fd file(openat(folder->get(), FileOf(name).c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK));
  struct stat about = {};
  if (file.get() < 0 || fstat(file.get(), &about) != 0) return Failed("read", PathOf(name));
  if (!S_ISREG(about.st_mode)) return absl::FailedPreconditionError(PathOf(name) + " is not a regular file");
  const auto size = static_cast<uint64_t>(about.st_size);
  std::string content(std::min(bytes_max, size - std::min(size, offset)), '\0');
  size_t done = 0;
  while (done < content.size()) {
    const ssize_t got =
        pread(file.get(), content.data() + done, content.size() - done, static_cast<off_t>(offset + done));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return Failed("read", PathOf(name));
    if (got == 0) break;
    done += static_cast<size_t>(got);
  }
  content.resize(done);
  return content;
}

// It tries again if another process has just removed the folder, which was empty.
absl::Status DirectoryStore::Write(const std::string& name, std::string_view content, bool only_new) {
  constexpr int kTries = 4;
  const std::string part = absl::StrCat(FileOf(name), ".", std::random_device()(), ".part");
  const auto write = [&] {
    const absl::StatusOr<Fd> folder = OpenFolderOf(name, /*create=*/true);
    if (!folder.ok()) return folder.status();
    const Replacing how = {.folder = folder->get(), .name = FileOf(name), .part = part, .only_new = only_new};
    if (ReplaceFile(how, content, kFileMode)) return absl::OkStatus();
    return errno == EEXIST ? absl::AlreadyExistsError(PathOf(name) + " exists")
                           : Failed("write", PathOf(name));
  };
  absl::Status status = write();
  for (int tries = 1; tries < kTries && absl::IsNotFound(status); ++tries) status = write();
  return status;
}

absl::Status DirectoryStore::Remove(const std::string& name) {
  const absl::StatusOr<Fd> folder = OpenFolderOf(name, /*create=*/false);
  if (!folder.ok()) return absl::IsNotFound(folder.status()) ? absl::OkStatus() : folder.status();
  if ((unlinkat(folder->get(), FileOf(name).c_str(), 0) != 0 || fsync(folder->get()) != 0) && errno != ENOENT)
    return Failed("remove", PathOf(name));
  for (std::string above = name; above.contains('/');) {
    above.resize(above.rfind('/'));
    if (unlinkat(root_.get(), above.c_str(), AT_REMOVEDIR) != 0) break;  // it is not empty
  }
  return absl::OkStatus();
}

absl::Status DirectoryStore::List(const std::string& folder,
                                  absl::FunctionRef<bool(const ObjectInfo&)> visit) {
  for (std::vector<std::string> left = {folder}; !left.empty();) {
    const std::string here = std::move(left.back());
    left.pop_back();
    absl::StatusOr<Fd> opened = OpenFolderOf(here, /*create=*/false);
    if (absl::IsNotFound(opened.status())) continue;
    if (!opened.ok()) return opened.status();
    const std::unique_ptr<DIR, int (*)(DIR*)> listing(fdopendir(opened->get()), closedir);
    if (listing == nullptr) return Failed("list", PathOf(here));
    const int fd = opened->release();
    for (errno = 0; const dirent* entry = readdir(listing.get()); errno = 0) {
      const std::string file = entry->d_name;
      if (file == "." || file == ".." || file == "lost+found") continue;
      struct stat about = {};
      if (fstatat(fd, file.c_str(), &about, AT_SYMLINK_NOFOLLOW) != 0) {
        if (errno == ENOENT) continue;
        return Failed("look at", PathOf(here + file));
      }
      if (S_ISLNK(about.st_mode) && !folder.empty()) return Failed("list", PathOf(here + file), ELOOP);
      if (S_ISDIR(about.st_mode)) {
        left.push_back(here + file + "/");
      } else if (!visit({here + file, static_cast<uint64_t>(about.st_size),
                         absl::TimeFromTimespec(about.st_mtim)})) {
        return absl::OkStatus();
      }
    }
    if (errno != 0) return Failed("list", PathOf(here));
  }
  return absl::OkStatus();
}

// Touching the directory needs no new block or inode. On NFS, the server supplies the time.
absl::StatusOr<absl::Time> DirectoryStore::Now() {
  struct stat about = {};
  if (futimens(root_.get(), nullptr) != 0 || fstat(root_.get(), &about) != 0) return Failed("touch", path_);
  return absl::TimeFromTimespec(about.st_mtim);
}

}  // namespace

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenDirectory(const std::string& path, bool create) {
  if (path.empty()) return absl::InvalidArgumentError("the directory of the backup has an empty name");
  const bool made = create && mkdir(path.c_str(), kDirectoryMode) == 0;
  if (create && !made && errno != EEXIST) return FailedAtRoot("make", path);
  Fd root(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (root.get() < 0 && errno == ENOTDIR) return absl::FailedPreconditionError(path + " is not a directory");
  if (root.get() < 0) return FailedAtRoot("open", path);
  if (made) fsync(Fd(openat(root.get(), "..", kAsFolder)).get());  // where the parent may be read
  return std::make_unique<DirectoryStore>(path, std::move(root));
}

}  // namespace gyre::backup
