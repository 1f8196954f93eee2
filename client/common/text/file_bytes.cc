// Reads blocks; zlib unpacks them.
#include "client/common/text/file_bytes.h"

#include <array>
#include <string_view>

namespace gyre {
namespace {

constexpr size_t kBlockBytes = size_t{256} << 10;
constexpr std::string_view kGzipBegin = "\x1f\x8b";
constexpr int kGzip = 16;  // how zlib is told

}  // namespace

FileBytes::~FileBytes() {
  if (form_ == Form::kGzip) inflateEnd(&unpacker_);
}

absl::Status FileBytes::Load() {
  const size_t before = packed_.size();
  packed_.resize(before + kBlockBytes);
  const absl::StatusOr<size_t> count = source_->Read(std::span(packed_).subspan(before));
  const size_t loaded = count.value_or(0);
  packed_.resize(before + loaded);
  taken_ += loaded;
  at_end_ = loaded == 0;
  return count.status();
}

absl::Status FileBytes::Read(std::string& bytes) {
  while (packed_.size() < kGzipBegin.size() && !at_end_ && form_ == Form::kUnknown) {
    if (absl::Status status = Load(); !status.ok()) return status;
  }
  if (form_ == Form::kUnknown) {
    form_ = packed_.starts_with(kGzipBegin) ? Form::kGzip : Form::kPlain;
    if (form_ == Form::kGzip && inflateInit2(&unpacker_, MAX_WBITS + kGzip) != Z_OK) {
      form_ = Form::kPlain;
      return absl::DataLossError("there is no memory to unpack it");
    }
  }
  if (form_ == Form::kGzip) return Unpack(bytes);
  if (packed_.empty() && !at_end_) {
    if (absl::Status status = Load(); !status.ok()) return status;
  }
  bytes += packed_;
  packed_.clear();
  return absl::OkStatus();
}

// A gzipped file may consist of several, one behind the other; zeros may follow them, as on a tape.
absl::Status FileBytes::Unpack(std::string& bytes) {
  for (const size_t before = bytes.size(); bytes.size() == before;) {
    if (packed_.empty() && !at_end_) {
      if (absl::Status status = Load(); !status.ok()) return status;
    }
    if (packed_.empty() && !whole_)
      return absl::DataLossError("it ends in the middle of its compressed data");
    if (whole_) {
      packed_.erase(0, packed_.find_first_not_of('\0'));
      if (packed_.empty() && at_end_) return absl::OkStatus();
      if (packed_.empty()) continue;
      if (!packed_.starts_with(kGzipBegin.front()))
        return absl::DataLossError(
            "its compressed data is followed by something else, such as a damaged second part");
      inflateReset(&unpacker_);
    }
    std::array<char, kBlockBytes> room;
    unpacker_.next_in = reinterpret_cast<Bytef*>(packed_.data());
    unpacker_.avail_in = static_cast<uInt>(packed_.size());
    unpacker_.next_out = reinterpret_cast<Bytef*>(room.data());
    unpacker_.avail_out = room.size();
    const int result = inflate(&unpacker_, Z_NO_FLUSH);
    packed_.erase(0, packed_.size() - unpacker_.avail_in);
    bytes.append(room.data(), room.size() - unpacker_.avail_out);
    whole_ = result == Z_STREAM_END;
    if (result != Z_OK && result != Z_BUF_ERROR && !whole_)
      return absl::DataLossError("its compressed data is damaged");
  }
  return absl::OkStatus();
}

}  // namespace gyre
