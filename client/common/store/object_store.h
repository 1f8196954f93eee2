// Where backups are kept: named objects, in a directory or in a bucket.
//
// A name consists of letters, digits, '.', '-' and '_', in parts that '/' separates. An object is whole or
// absent at any moment. A change is durable, and seen by all readers and listings, when its call returns.
//
// Threads: any.
// Errors:  sentences that name the object and say what to do. They never hold a credential.
//   NOT_FOUND            there is no such object; never said of a missing bucket
//   PERMISSION_DENIED    the storage is read-only, or refuses the credentials
//   RESOURCE_EXHAUSTED   it is full
//   UNAVAILABLE          it has failed or hung in all attempts; a change may have been made
//   DATA_LOSS            the disk cannot read the object, or it is archived; either may pass
//   FAILED_PRECONDITION  anything else that the operator has to put right
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <absl/time/time.h>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace gyre::backup {

class SecretKey;

struct ObjectInfo {
  std::string name;
  uint64_t bytes = 0;
  absl::Time written;     // by the storage's clock
  bool archived = false;  // its storage class cannot be read without a request to restore it
};

class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // The directory, or s3://BUCKET/PREFIX; for messages.
  virtual std::string location() const = 0;

  // The bytes from `offset` on. They are fewer than `bytes_max`, or none, only where the object ends.
  // REQUIRES: bytes_max > 0.
  virtual absl::StatusOr<std::string> Read(const std::string& name, uint64_t offset, uint64_t bytes_max) = 0;
  // ALREADY_EXISTS if an object with other content has that name; it stays as it is. On a service without
  // conditional writes, two calls at the same moment may both succeed, and the later one wins.
  virtual absl::Status Create(const std::string& name, std::string_view content) = 0;
  virtual absl::Status Replace(const std::string& name, std::string_view content) = 0;
  // OK also if there is no such object.
  virtual absl::Status Remove(const std::string& name) = 0;
  // Visits the objects below `folder`, at any depth and in any order, until `visit` returns false. `folder`
  // ends with '/', or is empty for all. Names are whole, and those that others made can be anything.
  virtual absl::Status List(const std::string& folder, absl::FunctionRef<bool(const ObjectInfo&)> visit) = 0;
  // The storage's clock, read without storing anything, so it works when the storage is full. It may be a
  // second behind. FAILED_PRECONDITION if the storage does not show it.
  virtual absl::StatusOr<absl::Time> Now() = 0;

  // A store that wraps another must pass the following three on.

  // When a lifecycle rule will remove or archive an object that List has shown, by the storage's clock. The
  // infinite future if no such rule is known. It may cost a request, and has the errors of Read.
  virtual absl::StatusOr<absl::Time> ReadableUntil(const ObjectInfo& /*object*/) {
    return absl::InfiniteFuture();
  }
  // Sentences about what the operator has asked for, and this store ignores. ReadableUntil adds one
  // if it may not see all rules.
  virtual std::vector<std::string> warnings() const { return {}; }
  // The key that seals the chunks in packs, or nullptr in a plain repository. It lives as long as the store.
  virtual const SecretKey* key() const { return nullptr; }
};

}  // namespace gyre::backup
