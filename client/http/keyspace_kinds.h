// Remembers which keyspaces are linearizable, because only those take conditions and deadlines.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/container/flat_hash_map.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <chrono>
#include <optional>
#include <string>

#include "gyre/client.h"
#include "ring/rules.h"

namespace gyre::http {

// A keyspace can be dropped and created again as the other kind. Whoever sees a sign of that calls Forget.
// Threads: any.
class KeyspaceKinds {
 public:
  std::optional<bool> IsKnownLinearizable(const std::string& keyspace) const {
    const absl::MutexLock lock(&mutex_);
    const auto found = linearizable_.find(keyspace);
    return found == linearizable_.end() ? std::nullopt : std::optional(found->second);
  }

  // Blocks, unless the kind is known. Errors: as Client::RulesOf.
  absl::StatusOr<bool> AskIfLinearizable(Client& client, const std::string& keyspace,
                                         std::chrono::milliseconds timeout) {
    if (const std::optional<bool> known = IsKnownLinearizable(keyspace)) return *known;
    const absl::StatusOr<KeyspaceRules> found = client.RulesOf(keyspace, timeout);
    if (!found.ok()) return found.status();
    const absl::MutexLock lock(&mutex_);
    if (linearizable_.size() > rules::kKeyspacesMax) linearizable_.clear();  // Some were dropped.
    return linearizable_[keyspace] = found->conflict == "linearizable";
  }

  void Forget(const std::string& keyspace) {
    const absl::MutexLock lock(&mutex_);
    linearizable_.erase(keyspace);
  }

 private:
  mutable absl::Mutex mutex_;
  absl::flat_hash_map<std::string, bool> linearizable_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre::http
