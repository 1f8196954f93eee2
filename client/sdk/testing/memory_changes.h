// The changed keys of one keyspace of InMemory, and the questions that wait for them. Internal to the SDK.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {
namespace testing {

// It answers within its methods, so an answer must not call it. Not thread-safe.
class MemoryChanges {
 public:
  static constexpr size_t kKeysMax = 65536;  // a watcher that falls further behind is reset
  using Done = std::function<void(absl::StatusOr<ChangesReply>)>;

  // If the question waits, its number for EndWait.
  std::optional<uint64_t> Ask(const ChangesRequest& request, Done done);
  // Unless that question was answered.
  void EndWait(uint64_t number);
  void Changed(const std::string& key);

 private:
  struct Question {
    ChangesRequest request;
    Done done;
  };
  uint64_t end() const { return first_ + keys_.size(); }
  ChangesReply Read(const ChangesRequest& request, uint64_t from) const;

  std::deque<std::string> keys_;
  uint64_t first_ = 0;  // the number of the first of them
  std::map<uint64_t, Question> waiting_;
  uint64_t questions_ = 0;
};

}  // namespace testing
}  // namespace sdk_v1
}  // namespace gyre
