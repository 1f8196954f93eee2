// Files in a directory or in a bucket. Threads: any, but one for each FileText.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/common/store/object_store.h"
#include "client/common/text/text_input.h"
#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {

using StoreRef = std::shared_ptr<backup::ObjectStore>;

// Throws the message of a status that is not OK.
void CheckStorage(const absl::Status& status);

bool IsBucketUrl(const std::string& location);
// A directory, or s3://BUCKET/PREFIX. `create`: a missing directory is made, but not its parent.
StoreRef OpenStore(const std::string& location, bool create = false);

struct StoredFile {
  StoreRef store;
  std::string name;

  std::string location() const { return store->location() + "/" + name; }
  bool Exists() const;
};

// `location` as a name in the folder above it. Nothing for a bucket.
std::optional<StoredFile> InParent(std::string location);
// Nothing if `location` is a directory, or is in a bucket and no object has that name.
std::optional<StoredFile> FileAt(const std::string& location);

// What was seen of a file's bytes, as they are stored.
struct FileSums {
  std::string md5;               // 16 bytes; empty until the file was read to its end
  std::vector<uint32_t> blocks;  // the CRC-32 of each block
};

std::string Md5Of(std::string_view bytes);
std::string Md5OfFile(const StoredFile& file);

// The unpacked text of a file, in UTF-8.
class FileText {
 public:
  // The first reading fills `sums`, which outlives this. A later one fails at the first block that differs,
  // before it gives out any of that. `encoding` is as for TextInput.
  FileText(const StoredFile& file, FileSums& sums, const std::string& encoding = "");
  // Empty at the end.
  std::string NextPiece();

 private:
  std::unique_ptr<TextInput> input_;
};

// The text of a file of at most 1 MiB.
std::string SmallText(const StoredFile& file, FileSums& sums);

// Returns what `work` returns, and puts `where` before the message of its Error.
template <typename Work>
auto Naming(const std::string& where, const Work& work) {
  try {
    return work();
  } catch (const Error& error) {
    throw Error(error.kind(), Join(where, ": ", error.message()));
  }
}

}  // namespace gyre::dynamodb
