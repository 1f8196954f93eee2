// Leases: how a backup or a restore tells a prune that it is running.
//
// A lease names a manifest, and keeps nobody out. A prune ends the lease of a process that is gone. If it
// cannot see the process, it ends a lease that has been silent for an hour by the storage's clock. No earlier
// generation depends on that guess: a backup that has lost its lease fails.
#pragma once

#include <absl/synchronization/notification.h>
#include <memory>
#include <set>
#include <thread>

#include "client/common/store/object_store.h"

namespace gyre::backup {

// Gives signs of life on a thread of its own, until it is destroyed.
class Lease {
 public:
  // `store` outlives it.
  static absl::StatusOr<std::unique_ptr<Lease>> Take(ObjectStore& store, uint64_t manifest);
  ~Lease();

  // OK if it has lasted without a break until now; ABORTED if a prune has ended it.
  absl::Status Check() const;
  // A prune that ends the lease also removes the objects whose names continue this one with a dot.
  const std::string& name() const { return name_; }

 private:
  Lease(ObjectStore& store, std::string name);

  ObjectStore& store_;
  const std::string name_;
  absl::Notification ended_;
  std::thread beats_;
};

enum class DeadLeases : uint8_t { kIgnore, kEnd };
// The manifests that running commands use. Whoever goes on to remove anything must end the dead leases.
// `now` is this machine's time. It only decides whether the storage's clock needs to be read.
absl::StatusOr<std::set<uint64_t>> LeasedManifests(ObjectStore& store, absl::Time now, DeadLeases dead);

}  // namespace gyre::backup
