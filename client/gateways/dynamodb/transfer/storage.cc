// Reads objects block by block, and sums them on the way.
#include "client/gateways/dynamodb/transfer/storage.h"

#include <algorithm>
#include <filesystem>
#include <openssl/evp.h>
#include <utility>
#include <zlib.h>

#include "client/common/s3/s3_store.h"
#include "client/common/store/directory_store.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kStoredBlockBytes = 4 << 20;  // one request to S3
constexpr size_t kTextPieceBytes = 256 << 10;
constexpr size_t kSmallTextMax = 1 << 20;

template <typename T>
T FromStorage(absl::StatusOr<T> result) {
  CheckStorage(result.status());
  return *std::move(result);
}

class Md5 {
 public:
  Md5() {
    if (context_ == nullptr || EVP_DigestInit_ex(context_.get(), EVP_md5(), nullptr) != 1)
      throw Invalid(
          "OpenSSL refuses MD5, which the checksums of exports use; run this without its FIPS mode");
  }
  void Add(std::string_view bytes) { EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()); }
  std::string Finish() {
    std::string sum(16, '\0');
    EVP_DigestFinal_ex(context_.get(), reinterpret_cast<unsigned char*>(sum.data()), nullptr);
    return sum;
  }

 private:
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context_{EVP_MD_CTX_new(), EVP_MD_CTX_free};
};

class SummedBlocks final : public ByteSource {
 public:
  SummedBlocks(StoredFile file, FileSums& sums) : file_(std::move(file)), sums_(sums) {}

  absl::StatusOr<size_t> Read(std::span<char> room) override {
    if (at_ == block_.size()) Fetch();
    const size_t count = block_.copy(room.data(), room.size(), at_);
    at_ += count;
    return count;
  }

  // False at the end.
  bool Fetch() {
    if (fetched_ > 0 && block_.size() < kStoredBlockBytes) return false;
    block_ = FromStorage(file_.store->Read(file_.name, fetched_ * kStoredBlockBytes, kStoredBlockBytes));
    at_ = 0;
    const auto crc =
        static_cast<uint32_t>(crc32_z(0, reinterpret_cast<const Bytef*>(block_.data()), block_.size()));
    if (sums_.md5.empty()) {
      sums_.blocks.push_back(crc);
      md5_.Add(block_);
      if (block_.size() < kStoredBlockBytes) sums_.md5 = md5_.Finish();
    } else if (fetched_ >= sums_.blocks.size() || sums_.blocks[fetched_] != crc) {
      throw Invalid(file_.location(), " has changed since it was checked; put it back as it was");
    }
    ++fetched_;
    return true;
  }

 private:
  const StoredFile file_;
  FileSums& sums_;
  Md5 md5_;
  std::string block_;
  size_t at_ = 0;
  size_t fetched_ = 0;  // blocks
};

}  // namespace

void CheckStorage(const absl::Status& status) {
  if (!status.ok()) throw Invalid(std::string(status.message()));
}

bool IsBucketUrl(const std::string& location) {
  return location.starts_with("s3:") || location.find("://") < location.find('/');
}

StoreRef OpenStore(const std::string& location, bool create) {
  if (IsBucketUrl(location)) return FromStorage(backup::OpenS3(location));
  const size_t length = std::max<size_t>(location.find_last_not_of('/') + 1, 1);
  return FromStorage(backup::OpenDirectory(location.substr(0, length), create));
}

bool StoredFile::Exists() const {
  const absl::Status status = store->Read(name, 0, 1).status();
  if (!absl::IsNotFound(status)) CheckStorage(status);
  return status.ok();
}

std::optional<StoredFile> InParent(std::string location) {
  if (IsBucketUrl(location)) {
    if (std::ranges::count(location, '/') < 3) return std::nullopt;
  } else {  // A store follows no link, but the user may name one.
    std::error_code error;
    const std::filesystem::path real = std::filesystem::canonical(location, error);
    if (error) throw Invalid("cannot read ", location, ": ", error.message());
    location = real;
  }
  const size_t slash = location.rfind('/');
  StoreRef parent = OpenStore(location.substr(0, slash + 1));
  return StoredFile{std::move(parent), location.substr(slash + 1)};
}

std::optional<StoredFile> FileAt(const std::string& location) {
  if (!IsBucketUrl(location)) {
    std::error_code ignored;  // InParent reports it
    const std::filesystem::file_status kind = std::filesystem::status(location, ignored);
    if (location == "-" || std::filesystem::is_other(kind))
      throw Invalid(location,
                    " is not a file. An import checks its input before it loads it, so save it in a file");
    return std::filesystem::is_directory(kind) ? std::nullopt : InParent(location);
  }
  std::optional<StoredFile> file = location.ends_with('/') ? std::nullopt : InParent(location);
  if (!file) return std::nullopt;
  const absl::Status status = file->store->Read(file->name, 0, 1).status();
  // A policy may allow only the objects below a prefix.
  if (absl::IsNotFound(status) || absl::IsPermissionDenied(status)) return std::nullopt;
  CheckStorage(status);
  return file;
}

std::string Md5Of(std::string_view bytes) {
  Md5 md5;
  md5.Add(bytes);
  return md5.Finish();
}

std::string Md5OfFile(const StoredFile& file) {
  FileSums sums;
  for (SummedBlocks blocks(file, sums); blocks.Fetch();) continue;
  return sums.md5;
}

FileText::FileText(const StoredFile& file, FileSums& sums, const std::string& encoding)
    : input_(FromStorage(
          TextInput::Open(file.location(), std::make_unique<SummedBlocks>(file, sums), encoding))) {}

std::string FileText::NextPiece() { return FromStorage(input_->NextPiece(kTextPieceBytes)); }

std::string SmallText(const StoredFile& file, FileSums& sums) {
  FileText reader(file, sums);
  std::string text;
  for (std::string piece; !(piece = reader.NextPiece()).empty();) {
    text += piece;
    if (text.size() > kSmallTextMax) throw Invalid(file.location(), " has over 1 MiB; is it the right file?");
  }
  return text;
}

}  // namespace gyre::dynamodb
