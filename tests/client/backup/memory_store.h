// Objects in memory, with a hook for faults and for what other processes do meanwhile.
#pragma once

#include <absl/time/clock.h>
#include <functional>
#include <map>
#include <memory>
#include <mutex>

#include "client/common/store/object_store.h"

namespace gyre::backup {

// A copy has the same objects and a hook of its own, as another process has.
class MemoryStore : public ObjectStore {
 public:
  struct Object {
    std::string content;
    absl::Time written = absl::Now();
  };
  // Is called before each request, for one at a time. An error fails that request.
  std::function<absl::Status()> before = absl::OkStatus;
  bool before_reads = true;
  absl::Duration ahead;  // is added to the time of each object that this copy writes
  absl::Status refusal;  // if it is an error, every write fails with it
  bool shows_clock = true;

  MemoryStore() = default;
  MemoryStore(const MemoryStore& other) : shared_(other.shared_) {}
  // While no request runs.
  std::map<std::string, Object>& objects() { return shared_->objects; }

  // For all copies: Create replaces an object, as on a service without conditional writes.
  void IgnoreConditions() { shared_->ignores_conditions = true; }

  std::string location() const override { return "memory"; }
  absl::StatusOr<std::string> Read(const std::string& name, uint64_t offset, uint64_t bytes_max) override {
    std::string bytes;
    absl::Status status = Request(
        [&] {
          if (!objects().contains(name)) return absl::NotFoundError(name);
          const std::string& content = objects()[name].content;
          bytes = content.substr(std::min(offset, content.size()), bytes_max);
          return absl::OkStatus();
        },
        before_reads);
    if (!status.ok()) return status;
    return bytes;
  }
  absl::Status Create(const std::string& name, std::string_view content) override {
    if (shared_->ignores_conditions) return Replace(name, content);
    if (!refusal.ok()) return refusal;
    return Request([&] {
      const bool is_ours =
          objects().insert({name, {std::string(content), absl::Now() + ahead}}).first->second.content ==
          content;
      return is_ours ? absl::OkStatus() : absl::AlreadyExistsError(name);
    });
  }
  absl::Status Replace(const std::string& name, std::string_view content) override {
    if (!refusal.ok()) return refusal;
    return Request([&] {
      objects()[name] = {std::string(content), absl::Now() + ahead};
      return absl::OkStatus();
    });
  }
  absl::Status Remove(const std::string& name) override {
    return Request([&] {
      objects().erase(name);
      return absl::OkStatus();
    });
  }
  absl::Status List(const std::string& folder, absl::FunctionRef<bool(const ObjectInfo&)> visit) override {
    return Request([&] {
      for (const auto& [name, object] : objects()) {
        if (name.starts_with(folder) && !visit({name, object.content.size(), object.written})) break;
      }
      return absl::OkStatus();
    });
  }
  absl::StatusOr<absl::Time> Now() override {
    if (!shows_clock) return absl::FailedPreconditionError("no clock");
    return absl::Now() + ahead;
  }

 private:
  absl::Status Request(absl::FunctionRef<absl::Status()> work, bool hooked = true) {
    const std::lock_guard one_at_a_time(mutex_);
    if (absl::Status status = hooked ? before() : absl::OkStatus(); !status.ok()) return status;
    const std::lock_guard lock(shared_->mutex);
    return work();
  }

  struct Shared {
    bool ignores_conditions = false;
    std::mutex mutex;
    std::map<std::string, Object> objects;
  };
  std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
  std::mutex mutex_;
};

}  // namespace gyre::backup
