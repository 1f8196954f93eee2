// Parses manifest.jsonl from a window that moves over it.
#include "client/backup/format/old_manifest.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <memory>
#include <openssl/evp.h>

#include "client/backup/format/json.h"
#include "client/backup/format/names.h"
#include "storage/format/backup_chunk.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

// The methods throw Wrong. If the store was the cause, Failure tells that instead.
class OldText {
 public:
  explicit OldText(ObjectStore& store) : store_(store) { EVP_DigestInit(hash_.get(), EVP_sha256()); }

  // Up to and including the next of the characters `ends`.
  std::string Through(std::string_view ends) {
    while (window_.find_first_of(ends, at_) == window_.npos) {
      if (!ReadMore()) throw Wrong{"its end is missing"};
    }
    std::string piece = window_.substr(at_, window_.find_first_of(ends, at_) + 1 - at_);
    at_ += piece.size();
    EVP_DigestUpdate(hash_.get(), piece.data(), piece.size());
    return piece;
  }
  bool AtEnd() { return at_ == window_.size() && !ReadMore(); }
  std::string HashSoFar() const {
    const Hash copy(EVP_MD_CTX_new(), EVP_MD_CTX_free);
    EVP_MD_CTX_copy(copy.get(), hash_.get());
    std::string sha256(kSha256Bytes, '\0');
    EVP_DigestFinal(copy.get(), reinterpret_cast<unsigned char*>(sha256.data()), nullptr);
    return sha256;
  }
  absl::Status Failure(const std::string& what) const {
    return unread_.ok() ? absl::DataLossError(store_.location() + "/" + kOldManifest + " " + what) : unread_;
  }

 private:
  using Hash = std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)>;
  static constexpr size_t kStepBytes = 4 << 20;
  static constexpr size_t kPieceBytesMax = 64 << 20;

  bool ReadMore() {
    window_.erase(0, std::exchange(at_, 0));
    if (window_.size() > kPieceBytesMax) throw Wrong{"a line does not end"};
    const absl::StatusOr<std::string> more = store_.Read(kOldManifest, offset_, kStepBytes);
    unread_ = more.status();
    if (!more.ok()) throw Wrong{};
    offset_ += more->size();
    window_ += *more;
    return !more->empty();
  }

  ObjectStore& store_;
  const Hash hash_{EVP_MD_CTX_new(), EVP_MD_CTX_free};
  std::string window_;
  size_t at_ = 0;
  uint64_t offset_ = 0;
  absl::Status unread_;
};

NodeManifest TakeOldNode(const Json& json) {
  NodeManifest node = {.id = Take<std::string>(json, "node"),
                       .stable_cut = Timestamp(TakeHex(json, "stable_cut"))};
  if (json.contains("cut_of_all")) node.cut_of_all = Timestamp(TakeHex(json, "cut_of_all"));
  for (const Json& range : Take<std::vector<Json>>(json, "complete"))
    node.complete.push_back(
        {Take<uint32_t>(range, "keyspace"), TakeHex(range, "begin"), TakeHex(range, "end")});
  return node;
}

// "NAME ROWS BYTES" with its quotes, and the character behind it.
ChunkRef TakeOldChunk(const std::string& text) {
  const std::vector<std::string> words = absl::StrSplit(text, absl::ByAnyChar("\" "));
  ChunkRef chunk;
  if (words.size() != 5 || !FromHexDigits(words[1], chunk.sha256) || chunk.sha256.size() != kSha256Bytes ||
      !absl::SimpleAtoi(words[2], &chunk.rows) || !absl::SimpleAtoi(words[3], &chunk.bytes) ||
      chunk.bytes == 0 || chunk.bytes > kChunkBytesMax) {
    throw Wrong{"a chunk's line lacks a valid SHA-256, row count or size"};
  }
  return chunk;
}

// `begun` is the line as far as it was read.
absl::Status ReadOldRun(OldText& text, const std::string& begun, const OldManifestVisitor& visitor) {
  absl::Status status =
      visitor.run(Take<std::string>(ParseObject(begun + text.Through("[") + "]}"), "hints_for"));
  for (std::string piece; status.ok() && !piece.ends_with(']');) {
    piece = text.Through(",]");
    if (piece != "]") status = visitor.chunk(TakeOldChunk(piece));
  }
  if (status.ok()) text.Through("\n");
  return status;
}

}  // namespace

absl::StatusOr<Generation> ReadOldHead(ObjectStore& store) {
  OldText text(store);
  try {
    absl::StatusOr<Generation> head = DecodeOldHead(text.Through("\n"));
    return head.ok() ? head : text.Failure(std::string(head.status().message()));
  } catch (const Wrong& wrong) {
    return text.Failure("is damaged: " + wrong.what);
  }
}

absl::StatusOr<std::string> ReadOldManifest(ObjectStore& store, const OldManifestVisitor& visitor) {
  OldText text(store);
  try {
    text.Through("\n");
    absl::Status status;
    for (bool has_node = false; status.ok(); has_node = true) {
      const std::string checksum = ChecksumLine(text.HashSoFar());
      const std::string begun = text.Through(":");
      if (begun == R"({"node":)") {
        status = visitor.node(TakeOldNode(ParseObject(begun + text.Through("\n"))));
      } else if (begun == R"({"hints_for":)" && has_node) {
        status = ReadOldRun(text, begun, visitor);
      } else if (begun + text.Through("\n") == checksum && text.AtEnd()) {
        return ToHexDigits(text.HashSoFar());
      } else {
        throw Wrong{"it fails its checksum"};
      }
    }
    return status;
  } catch (const Wrong& wrong) {
    return text.Failure("is damaged: " + wrong.what);
  }
}

}  // namespace gyre::backup
