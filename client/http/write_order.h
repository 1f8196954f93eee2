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
  // `write` identifies the entry for Withdraw.
  Entry Enter(const std::string& key, const void* write, std::function<void()> start) {
    const absl::MutexLock lock(&mutex_);
    const auto [queue, is_first] = waiting_.try_emplace(key);
    if (is_first) return Entry::kFirst;
    if (queue->second.size() == kWaitingMax) return Entry::kFull;
    queue->second.emplace_back(write, std::move(start));
    return Entry::kQueued;
  }

  // Removes a write from the queue, if it is still there. The caller must keep the write alive.
  void Withdraw(const std::string& key, const void* write) {
    const absl::MutexLock lock(&mutex_);
    if (const auto queue = waiting_.find(key); queue != waiting_.end())
      queue->second.remove_if([write](const Waiting& each) { return each.first == write; });
  }

  // Ends a turn. Returns the next write, which the caller must start, or nullptr. REQUIRES: it has the turn.
  [[nodiscard]] std::function<void()> Leave(const std::string& key) {
    const absl::MutexLock lock(&mutex_);
    const auto queue = waiting_.find(key);
    if (queue->second.empty()) {
      waiting_.erase(queue);
      return nullptr;
    }
    std::function<void()> next = std::move(queue->second.front().second);
    queue->second.pop_front();
    return next;
  }

 private:
  using Waiting = std::pair<const void*, std::function<void()>>;

  absl::Mutex mutex_;
  // A key is here while some write has its turn.
  absl::flat_hash_map<std::string, std::list<Waiting>> waiting_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre::http
