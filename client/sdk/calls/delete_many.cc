// Deletes many keys, some at a time.
#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <utility>

#include "client/sdk/base/callbacks.h"
#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr int kUnderWayMax = 256;

// Counts deletes that have no answer yet, and keeps the first failure.
class UnderWay {
 public:
  // Waits for room. False after a failure.
  bool Begin() {
    const absl::MutexLock lock(&mutex_, absl::Condition(this, &UnderWay::HasRoom));
    if (failure_.ok()) ++count_;
    return failure_.ok();
  }
  void End(const absl::Status& status) {
    const absl::MutexLock lock(&mutex_);
    failure_.Update(status);
    --count_;
  }
  absl::Status WaitForAll() {
    const absl::MutexLock lock(&mutex_, absl::Condition(this, &UnderWay::IsEmpty));
    return failure_;
  }

 private:
  bool HasRoom() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return count_ < kUnderWayMax; }
  bool IsEmpty() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return count_ == 0; }

  absl::Mutex mutex_;
  int count_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
};

// Each row that `find` visits, with the context that it was read with.
absl::StatusOr<uint64_t> DeleteFound(Client& client, const DeleteOptions& options, const auto& find) {
  std::atomic<uint64_t> deleted = 0;
  UnderWay under_way;
  absl::Status status = find([&](const ScanRow& row) {
    if (!under_way.Begin()) return false;
    DeleteOptions seen = options;
    seen.context = row.context;
    client.AsyncDelete(row.key, seen, [&](const absl::StatusOr<DeleteResult>& result) {
      if (result.ok()) ++deleted;
      // Of a linearizable key that was written meanwhile.
      under_way.End(VersionFound(result.status()) ? absl::OkStatus() : result.status());
    });
    return true;
  });
  status.Update(under_way.WaitForAll());
  if (!status.ok()) return status;
  return deleted.load();
}

}  // namespace

absl::Status Client::DeleteMany(const std::vector<std::string>& keys, const DeleteOptions& options) {
  if (options.context || options.if_version)
    return absl::InvalidArgumentError("a context or version belongs to one key: give it to Delete");
  if (absl::Status status = MayBlock(); !status.ok()) return status;
  UnderWay under_way;
  for (const std::string& key : keys) {
    if (!under_way.Begin()) break;
    AsyncDelete(key, options,
                [&under_way](const absl::StatusOr<DeleteResult>& result) { under_way.End(result.status()); });
  }
  return under_way.WaitForAll();
}

absl::StatusOr<uint64_t> Client::DeletePrefix(const std::string& prefix, const DeleteOptions& options) {
  if (prefix.empty()) return absl::InvalidArgumentError("the prefix of the keys to delete is empty");
  ScanOptions which;
  which.keyspace = options.keyspace;
  which.prefix = prefix;
  which.keys_only = true;
  which.timeout = options.timeout;
  return DeleteFound(*this, options, [&](const auto& visit) { return Scan(which, visit); });
}

absl::StatusOr<uint64_t> Client::DeleteRange(const RangeOptions& which, const DeleteOptions& options) {
  RangeOptions keys = which;
  keys.keys_only = true;
  DeleteOptions each = options;
  keys.keyspace = each.keyspace = which.keyspace.empty() ? options.keyspace : which.keyspace;
  return DeleteFound(*this, each, [&](const auto& visit) { return Range(keys, visit); });
}

}  // namespace sdk_v1
}  // namespace gyre
