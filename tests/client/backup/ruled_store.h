// A bucket in memory that has a lifecycle rule.
#pragma once

#include <algorithm>
#include <set>

#include "tests/client/backup/memory_store.h"

namespace gyre::backup {

class RuledStore : public MemoryStore {
 public:
  absl::Duration lifetime = absl::InfiniteDuration();
  std::string folder;  // to which the rule applies
  std::set<std::string> archived;
  bool lists_archived = true;

  RuledStore() = default;
  // As the next command finds it.
  RuledStore(const RuledStore& other)
      : MemoryStore(other),
        lifetime(other.lifetime),
        folder(other.folder),
        archived(other.archived),
        lists_archived(other.lists_archived) {
    ahead = other.ahead;
  }

  // Sets the clock, and lets the rule act. It is a day late with the objects whose names begin with `slow`.
  void AdvanceTo(absl::Time now, const std::string& slow = "none") {
    ahead = now - absl::Now();
    std::erase_if(objects(), [&](const auto& object) {
      return EndOf(object.first, object.second.written) +
                 absl::Hours(object.first.starts_with(slow) ? 24 : 0) <=
             now;
    });
  }

  absl::StatusOr<std::string> Read(const std::string& name, uint64_t offset, uint64_t bytes_max) override {
    if (archived.contains(name)) return absl::DataLossError(name + " is archived");
    return MemoryStore::Read(name, offset, bytes_max);
  }
  absl::Status List(const std::string& below, absl::FunctionRef<bool(const ObjectInfo&)> visit) override {
    return MemoryStore::List(below, [&](ObjectInfo object) {
      object.archived = lists_archived && archived.contains(object.name);
      return visit(object);
    });
  }
  absl::StatusOr<absl::Time> ReadableUntil(const ObjectInfo& object) override {
    if (absl::Status status = Read(object.name, 0, 1).status(); !status.ok()) return status;
    return EndOf(object.name, object.written);
  }

 private:
  // The next midnight after its lifetime, as at Amazon.
  absl::Time EndOf(const std::string& name, absl::Time written) const {
    if (!name.starts_with(folder)) return absl::InfiniteFuture();
    return absl::UnixEpoch() + absl::Ceil(written - absl::UnixEpoch(), absl::Hours(24)) + lifetime;
  }
};

}  // namespace gyre::backup
