// Lets the writes of each key run one after the other, in the order of their arrival.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>
#include <cstdint>
#include <functional>
#include <list>
#include <string>
#include <utility>

namespace gyre::http {

// Threads: any.
class WriteOrder {
 public:
  static constexpr size_t kWaitingMax = 1000;  // for one key

  enum class Entry : uint8_t {
    kFirst,   // The caller has the key's turn now, and `start` is dropped.
    kQueued,  // A later Leave returns `start`, which then has the turn.
    kFull,
  };
  Entry Enter(const std::string& key, std::function<void()> start) {
    const absl::MutexLock lock(&mutex_);
    const auto [queue, is_first] = waiting_.try_emplace(key);
    if (is_first) return Entry::kFirst;
    if (queue->second.size() == kWaitingMax) return Entry::kFull;
    queue->second.push_back(std::move(start));
    return Entry::kQueued;
  }

  // Ends a turn. Returns the next write, which the caller must start, or nullptr. REQUIRES: it has the turn.
  [[nodiscard]] std::function<void()> Leave(const std::string& key) {
    const absl::MutexLock lock(&mutex_);
    const auto queue = waiting_.find(key);
    if (queue->second.empty()) {
      waiting_.erase(queue);
      return nullptr;
    }
    std::function<void()> next = std::move(queue->second.front());
    queue->second.pop_front();
    return next;
  }

 private:
  absl::Mutex mutex_;
  // A key is here while some write has its turn.
  absl::flat_hash_map<std::string, std::list<std::function<void()>>> waiting_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre::http
