// Direct reads of a store's files, and the check of each kind.
#include "storage/rocks/rocks_scrub.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <isa-l/crc.h>
#include <memory>
#include <rocksdb/file_system.h>
#include <rocksdb/sst_file_reader.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include "storage/rescue/file_check.h"
#include "storage/rocks/rocks_open.h"

namespace gyre {
namespace {

constexpr size_t kScrubReadBytes = 8 * RecordCheck::kBlockBytes;

// After its first failure it reads nothing.
class DirectFile {
 public:
  DirectFile(std::string path, absl::FunctionRef<absl::Status(uint64_t)> pace)
      : path_(std::move(path)), pace_(pace), file_(open(path_.c_str(), O_RDONLY | O_CLOEXEC | O_DIRECT)) {
    if (file_ < 0 && errno == EINVAL) {  // its file system has no direct reads
      file_ = open(path_.c_str(), O_RDONLY | O_CLOEXEC);
      if (file_ >= 0) posix_fadvise(file_, 0, 0, POSIX_FADV_DONTNEED);
    }
    struct stat found{};
    if (file_ < 0 || fstat(file_, &found) != 0) Refused(errno);
    size_ = static_cast<uint64_t>(found.st_size);
  }
  DirectFile(const DirectFile&) = delete;
  DirectFile& operator=(const DirectFile&) = delete;
  ~DirectFile() {
    if (file_ >= 0) close(file_);
  }

  const std::string& path() const { return path_; }
  uint64_t size() const { return size_; }  // when it was opened
  bool ok() const { return result_.status.ok(); }
  const ScrubbedFile& result() const { return result_; }

  // It is no damage if the bytes behind these vanish while the file is read.
  void MayShrinkTo(uint64_t bytes) { may_shrink_to_ = bytes; }

  // Fewer bytes at the end of the file. The view lives until the next call.
  std::string_view Read(uint64_t offset, uint64_t bytes) {
    constexpr size_t kAlign = 4096;
    if (!ok() || offset >= size_) return {};
    const size_t skipped = offset % kAlign;
    const size_t wanted = skipped + std::min(bytes, size_ - offset);
    const size_t whole = (wanted + kAlign - 1) / kAlign * kAlign;
    result_.status = pace_(whole);
    buffer_.resize(whole + kAlign);
    char* const to = buffer_.data() + (kAlign - reinterpret_cast<uintptr_t>(buffer_.data()) % kAlign);
    for (size_t done = 0; ok() && done < wanted;) {
      const ssize_t got = pread(file_, to + done, whole - done, static_cast<off_t>(offset - skipped + done));
      if (got > 0) done += static_cast<size_t>(got);
      if (const uint64_t end = offset - skipped + done; got == 0 && end >= may_shrink_to_) {
        size_ = end;
        return {to + skipped, std::max(done, skipped) - skipped};
      }
      if (got == 0) Damaged("it has become shorter");
      if (got < 0 && errno != EINTR) Refused(errno);
    }
    return ok() ? std::string_view(to + skipped, wanted - skipped) : std::string_view();
  }

  // The first failure counts.
  void Damaged(const std::string& how, bool bars_rebuild = false) {
    if (ok()) result_ = {absl::DataLossError("the file " + path_ + " is damaged: " + how), bars_rebuild};
  }

 private:
  void Refused(int error) {
    const std::string why = std::generic_category().message(error);
    if (error == ENOENT) return Damaged("it is missing");
    // A bad sector, or a checksum of the file system. A rebuild skips only what it can read and finds wrong.
    if (error == EIO || error == EBADMSG || error == EUCLEAN) return Damaged(why, /*bars_rebuild=*/true);
    result_.status = absl::UnavailableError("the file " + path_ + " cannot be read: " + why);
  }

  const std::string path_;
  const absl::FunctionRef<absl::Status(uint64_t)> pace_;
  int file_;
  uint64_t size_ = 0;
  uint64_t may_shrink_to_ = UINT64_MAX;
  std::vector<char> buffer_;
  ScrubbedFile result_;
};

// Gives RocksDB that one file, whichever it asks for.
class DirectFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  explicit DirectFileSystem(DirectFile& file)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), file_(file) {}
  const char* Name() const override { return "DirectFileSystem"; }

  rocksdb::IOStatus GetFileSize(const std::string&, const rocksdb::IOOptions&, uint64_t* size,
                                rocksdb::IODebugContext*) override {
    *size = file_.size();
    return rocksdb::IOStatus::OK();
  }
  rocksdb::IOStatus NewRandomAccessFile(const std::string&, const rocksdb::FileOptions&,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* opened,
                                        rocksdb::IODebugContext*) override {
    *opened = std::make_unique<Opened>(file_);
    return rocksdb::IOStatus::OK();
  }

 private:
  struct Opened final : rocksdb::FSRandomAccessFile {
    explicit Opened(DirectFile& direct) : file(direct) {}
    rocksdb::IOStatus Read(uint64_t offset, size_t bytes, const rocksdb::IOOptions&, rocksdb::Slice* result,
                           char* scratch, rocksdb::IODebugContext*) const override {
      *result = {scratch, file.Read(offset, bytes).copy(scratch, bytes)};
      return file.ok() ? rocksdb::IOStatus::OK() : rocksdb::IOStatus::IOError(file.path());
    }
    DirectFile& file;
  };

  DirectFile& file_;
};

// VerifyChecksum leaves out the partitions of the filter, but opening reads those.
void ScrubSst(DirectFile& file) {
  const std::unique_ptr<rocksdb::Env> env =
      rocksdb::NewCompositeEnv(std::make_shared<DirectFileSystem>(file));
  rocksdb::Options options = OptionsForFiles();  // with an empty block cache of its own
  options.env = env.get();
  rocksdb::SstFileReader reader(options);
  rocksdb::ReadOptions read = ToRead();
  read.readahead_size = kScrubReadBytes;
  rocksdb::Status status = reader.Open(file.path());
  if (status.ok()) status = reader.VerifyChecksum(read);
  if (!status.ok()) file.Damaged(status.ToString());
}

uint64_t LittleEndianOf(std::string_view bytes) {
  uint64_t number = 0;
  for (size_t i = bytes.size(); i-- > 0;) number = number << 8 | static_cast<uint8_t>(bytes[i]);
  return number;
}

// CRC-32C, rotated and shifted as RocksDB stores it. The library only reads, although its type does not say
// so.
uint32_t BlobChecksumOf(std::string_view bytes) {
  const uint32_t crc = ~crc32_iscsi(reinterpret_cast<unsigned char*>(const_cast<char*>(bytes.data())),
                                    static_cast<int>(bytes.size()), ~0u);
  return (crc >> 15 | crc << 17) + 0xa282ead8u;
}

// A header of 30 bytes, records, and a footer of 32 that ends with its checksum. A record has the lengths of
// its key and its value and an expiry (8 bytes each), the checksum of these, that of the rest, key and value.
void ScrubBlobs(DirectFile& file) {
  constexpr size_t kHeadBytes = 32;
  const auto sealed = [](std::string_view head, size_t bytes) {
    return head.size() == kHeadBytes &&
           BlobChecksumOf(head.substr(0, bytes)) == LittleEndianOf(head.substr(bytes, 4));
  };
  uint64_t at = 30;
  const std::string magic(file.Read(0, 4));
  while (at + kHeadBytes < file.size()) {
    const std::string head(file.Read(at, kHeadBytes));
    if (!sealed(head, 24)) break;
    const uint64_t bytes = LittleEndianOf(head.substr(0, 8)) + LittleEndianOf(head.substr(8, 8));
    if (BlobChecksumOf(file.Read(at + kHeadBytes, bytes)) != LittleEndianOf(head.substr(28))) break;
    at += kHeadBytes + bytes;
  }
  const std::string_view footer = file.Read(at, kHeadBytes);
  if (at + kHeadBytes != file.size() || !sealed(footer, 28) || !footer.starts_with(magic))
    file.Damaged("a checksum fails at byte " + std::to_string(at));
}

// The last record may be half written just now.
void ScrubRecords(DirectFile& file, uint64_t synced_bytes) {
  RecordCheck check;
  for (uint64_t at = 0; at < file.size() && file.ok(); at += kScrubReadBytes)
    check.Add(file.Read(at, kScrubReadBytes));
  if (check.sound_bytes() < synced_bytes || check.wrong_checksum() || check.wrong_length() || check.goes_on())
    file.Damaged("its records break off at byte " + std::to_string(check.sound_bytes()));
}

ScrubbedFile ScrubCurrent(const std::string& directory, const std::string& manifest,
                          absl::FunctionRef<absl::Status(uint64_t)> pace) {
  DirectFile file(directory + "/CURRENT", pace);
  if (file.Read(0, kScrubReadBytes) != manifest + "\n") file.Damaged("it does not name " + manifest);
  return file.result();
}

}  // namespace

ScrubbedFile ScrubFile(const std::string& directory, const Engine::File& file,
                       absl::FunctionRef<absl::Status(uint64_t bytes)> pace) {
  DirectFile direct(directory + "/" + file.name, pace);
  if (file.name.ends_with(".sst")) {
    ScrubSst(direct);
  } else if (file.name.ends_with(".blob")) {
    ScrubBlobs(direct);
  } else {
    if (file.name.starts_with("MANIFEST-")) direct.MayShrinkTo(file.synced_bytes);  // see rocks_manifest.h
    ScrubRecords(direct, file.synced_bytes);
  }
  if (!file.name.starts_with("MANIFEST-")) return direct.result();
  ScrubbedFile found = direct.ok() ? ScrubCurrent(directory, file.name, pace) : direct.result();
  found.bars_rebuild = absl::IsDataLoss(found.status);
  return found;
}

absl::StatusOr<std::vector<Engine::File>> FilesInUse(rocksdb::DB& db) {
  std::vector<std::string> listed;  // each begins with a slash
  std::vector<std::string> present;
  uint64_t manifest_bytes = 0;
  rocksdb::Status status = db.GetLiveFiles(listed, &manifest_bytes, /*flush_memtable=*/false);
  if (status.ok()) status = db.GetEnv()->GetChildren(db.GetName(), &present);
  if (!status.ok()) {
    return absl::UnavailableError("the files in " + db.GetName() + " cannot be listed: " + status.ToString());
  }
  std::vector<Engine::File> files;
  const auto add = [&](const std::string& name, size_t digits_from, uint64_t synced_bytes) {
    const uint64_t number = std::strtoull(name.c_str() + digits_from, nullptr, 10);
    if (number > 0) files.push_back({number, name, synced_bytes});
  };
  for (const std::string& name : listed) {
    // A MANIFEST without synced bytes could not be written. That CURRENT names an older one is no damage.
    if (name.starts_with("/MANIFEST-") && manifest_bytes > 0)
      add(name.substr(1), name.find('-'), manifest_bytes);
    if (name.ends_with(".sst") || name.ends_with(".blob")) add(name.substr(1), 0, 0);
  }
  for (const std::string& name : present) {
    if (name.ends_with(".log")) add(name, 0, 0);
  }
  std::ranges::sort(files, {}, &Engine::File::number);
  return files;
}

}  // namespace gyre
