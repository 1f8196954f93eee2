// Writes NAME.gyre-part and renames it.
#include "client/cli/base/output_file.h"

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

#include "storage/files/replace.h"

namespace gyre::cli {
namespace {

constexpr char kPart[] = ".gyre-part";  // a name that nobody else has a file of
constexpr mode_t kMode = 0600;          // it may hold keys and values

// Through links, so that a link stays one, also one whose file is not there yet.
std::string PlaceOf(const std::string& path) {
  constexpr int kLinksMax = 40;  // as the kernel has it
  std::filesystem::path place = path;
  std::error_code error;
  for (int i = 0; i < kLinksMax && std::filesystem::is_symlink(place, error); ++i)
    place = place.parent_path() / std::filesystem::read_symlink(place, error);
  return place;
}

// Under whatever name, as /dev/stdout: then others write there, too.
bool IsStdout(const struct stat& file) {
  struct stat opened{};
  return fstat(STDOUT_FILENO, &opened) == 0 && opened.st_dev == file.st_dev && opened.st_ino == file.st_ino;
}

absl::Status CannotWrite(const std::string& path, int error) {
  const std::string what = "cannot write " + path + ": " + std::strerror(error);
  if (error == ENOSPC || error == EDQUOT) return absl::ResourceExhaustedError(what);
  if (error == ENOENT || error == ENOTDIR) return absl::NotFoundError(what);
  return absl::PermissionDeniedError(what);
}

}  // namespace

absl::StatusOr<std::unique_ptr<OutputFile>> OutputFile::Open(const std::string& path, int flags) {
  const std::string place = PlaceOf(path);
  struct stat there{};
  const bool exists = stat(path.c_str(), &there) == 0;
  const bool is_stdout = exists && IsStdout(there);
  const bool special = is_stdout || (exists && !S_ISREG(there.st_mode));
  std::string part = special ? "" : place + kPart;
  int fd = is_stdout ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0)
           : special ? open(path.c_str(), O_WRONLY | O_CLOEXEC)
                     : open(part.c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW | flags, kMode);
  if (fd < 0 && exists && !special && (errno == EACCES || errno == EROFS)) {
    part.clear();
    fd = open(place.c_str(), O_WRONLY | O_CLOEXEC);
  }
  if (fd < 0) return CannotWrite(path, errno);
  if (!special && flock(fd, LOCK_EX | LOCK_NB) != 0) {
    close(fd);
    return absl::FailedPreconditionError("another program is writing " + path + ": wait for it to finish");
  }
  // Who held it may have put it in its place since.
  struct stat opened{};
  struct stat named{};
  if (!part.empty() &&
      (fstat(fd, &opened) != 0 || stat(part.c_str(), &named) != 0 || opened.st_ino != named.st_ino)) {
    close(fd);
    return absl::FailedPreconditionError("another program has just written " + path);
  }
  there.st_mode &= ~mode_t{S_IRWXO};
  if (!special && exists) CopyOwnerAndMode(there, fd);
  if (!exists) fchmod(fd, kMode);  // The part may be left from an earlier run.
  std::FILE* const file = fdopen(fd, "wb");
  if (file == nullptr) {
    close(fd);
    return CannotWrite(path, ENOMEM);
  }
  return std::unique_ptr<OutputFile>(new OutputFile(place, std::move(part), file, /*shared=*/special));
}

absl::StatusOr<std::unique_ptr<OutputFile>> OutputFile::Create(const std::string& path) {
  auto file = Open(path, O_CREAT);
  // Only now that nobody else writes it.
  if (file.ok() && !(*file)->part_.empty() && ftruncate(fileno((*file)->file_), 0) != 0)
    return (*file)->Failed(errno);
  return file;
}

absl::StatusOr<std::unique_ptr<OutputFile>> OutputFile::GoOn(const std::string& path, uint64_t bytes) {
  auto gone = absl::FailedPreconditionError("the partially written " + path + " no longer exists");
  if (access((PlaceOf(path) + kPart).c_str(), F_OK) != 0) return gone;
  auto file = Open(path, 0);
  if (!file.ok()) return file;
  std::FILE* const opened = (*file)->file_;
  struct stat there{};
  if ((*file)->part_.empty() || fstat(fileno(opened), &there) != 0 ||
      static_cast<uint64_t>(there.st_size) < bytes) {
    (*file)->Leave();
    return gone;
  }
  if (ftruncate(fileno(opened), static_cast<off_t>(bytes)) != 0 || std::fseek(opened, 0, SEEK_END) != 0)
    return (*file)->Failed(errno);
  (*file)->bytes_ = bytes;
  return file;
}

OutputFile::~OutputFile() {
  if (file_ == nullptr) return;
  if (!part_.empty()) unlink(part_.c_str());
  std::fclose(file_);  // which lets others write it
}

void OutputFile::Leave() { std::fclose(std::exchange(file_, nullptr)); }

absl::Status OutputFile::Failed(int error) {
  if (error_ == 0) error_ = error;
  return CannotWrite(path_, error);
}

absl::Status OutputFile::Write(std::string_view bytes) {
  // What is written in its own place was there before, and perhaps longer.
  if (part_.empty() && !shared_ && bytes_ == 0 && ftruncate(fileno(file_), 0) != 0) return Failed(errno);
  if (std::fwrite(bytes.data(), 1, bytes.size(), file_) != bytes.size()) return Failed(errno);
  bytes_ += bytes.size();
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> OutputFile::Flush() {
  if (std::fflush(file_) != 0) return Failed(errno);
  return bytes_;
}

absl::Status OutputFile::Finish() {
  if (bytes_ == 0) Write({}).IgnoreError();  // which empties what was there
  // Closed last, which lets others write it.
  bool done = error_ == 0 && std::fflush(file_) == 0;
  if (!part_.empty())
    done = done && PutInPlace({AT_FDCWD, path_, part_, Durable::kIfPossible}, fileno(file_));
  const int error = error_ == 0 ? errno : error_;
  if (!done && !part_.empty()) unlink(part_.c_str());
  std::fclose(std::exchange(file_, nullptr));
  return done ? absl::OkStatus() : CannotWrite(path_, error);
}

absl::Status WriteWhole(const std::string& path, std::string_view bytes) {
  auto file = OutputFile::Create(path);
  if (!file.ok()) return file.status();
  if (absl::Status status = (*file)->Write(bytes); !status.ok()) return status;
  return (*file)->Finish();
}

}  // namespace gyre::cli
