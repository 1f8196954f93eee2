// Puts chunks into packs. One pack is uploaded while the next one fills.
//
// Threads: one at a time. Errors: those of the store; they may be about an earlier chunk.
#pragma once

#include <future>
#include <utility>

#include "client/backup/format/manifest_parts.h"
#include "client/backup/format/names.h"
#include "client/common/store/object_store.h"

namespace gyre::backup {

class PackWriter {
 public:
  explicit PackWriter(ObjectStore& store) : store_(store) {}

  // Call it before each chunk. A pack has one keyspace, so that the last copy of one keeps no rows of others.
  absl::Status SwitchTo(uint32_t keyspace) {
    return std::exchange(keyspace_, keyspace) == keyspace ? absl::OkStatus() : Upload();
  }
  // Where the next chunk will lie.
  uint64_t pack() const { return pack_; }
  uint64_t offset() const { return content_.size(); }

  absl::Status Append(std::string_view chunk) {
    content_ += chunk;
    return content_.size() >= kPackBytesEnough ? Upload() : absl::OkStatus();
  }
  // Returns when all chunks are durable.
  absl::Status Finish() {
    absl::Status status = Upload();
    return status.ok() ? Await() : status;
  }
  const PackList& written() const { return written_; }

 private:
  static constexpr size_t kPackBytesEnough = 16 << 20;

  absl::Status Await() { return upload_.valid() ? upload_.get() : absl::OkStatus(); }
  absl::Status Upload() {
    if (absl::Status status = Await(); !status.ok() || content_.empty()) return status;
    written_[pack_] = content_.size();
    upload_ = std::async(std::launch::async, &ObjectStore::Create, &store_,
                         PackName(std::exchange(pack_, RandomId())), std::exchange(content_, {}));
    return absl::OkStatus();
  }

  ObjectStore& store_;
  uint64_t pack_ = RandomId();
  uint32_t keyspace_ = 0;
  std::string content_;
  std::future<absl::Status> upload_;
  PackList written_;
};

}  // namespace gyre::backup
