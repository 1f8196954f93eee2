// GetMany and PutMany: a window of asynchronous calls that moves over the keys.
#include <absl/container/flat_hash_map.h>
#include <algorithm>
#include <condition_variable>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <string_view>
#include <utility>
#include <vector>

#include "client/sdk/base/callbacks.h"
#include "client/sdk/calls/handle.h"
#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

// Each answer starts the next call on its own thread. So the calls that a batch of answers starts leave as
// one batch, and the caller's thread sleeps until the end.
class CallWindow {
 public:
  // What is known of a call before it is made.
  struct Item {
    size_t bytes = 0;
    std::string_view key = {};  // set: it waits for an earlier call with this key
  };
  struct Job {
    size_t calls = 0;
    std::function<Item(size_t index)> item;
    std::function<void(size_t index, CallWindow& window)> start;  // leads to one Ended
    bool reads = false;
  };

  CallWindow(Job job, Connection& connection, std::chrono::milliseconds timeout, std::stop_token stop)
      : job_(std::move(job)),
        connection_(connection),
        patience_(2 * std::clamp<std::chrono::milliseconds>(timeout, {}, std::chrono::hours(1))),
        stop_(std::move(stop)),
        answered_at_(connection.Now()) {}

  // Returns when no call is under way any more: the indexes of those that were not made, and why. If
  // `refusal` is an error, none is made.
  std::pair<std::vector<size_t>, absl::Status> Run(absl::Status refusal) {
    std::unique_lock lock(mutex_);
    given_up_ = std::move(refusal);
    StartMore(lock);
    idle_.wait(lock, [this] { return under_way_ == 0 && !starting_; });
    std::vector<size_t> left(ready_.begin(), ready_.end());
    for (const auto& [key, behind] : keys_) left.insert(left.end(), behind.begin(), behind.end());
    while (next_ < job_.calls) left.push_back(next_++);
    return {std::move(left), given_up_};
  }

  void Ended(size_t index, const absl::Status& status, size_t answer_bytes) {
    const Item item = job_.item(index);
    const TimePoint now = connection_.Now();
    std::unique_lock lock(mutex_);
    --under_way_;
    bytes_ -= item.bytes;
    if (!item.key.empty()) PassKeyOn(item.key);
    if (status.ok()) answer_bytes_ = std::max(answer_bytes, answer_bytes_ - answer_bytes_ / kCallsFirst);
    if (job_.reads && absl::IsResourceExhausted(status)) {
      // The size of a value shows only in its answer, so the window may have been too wide.
      room_ = std::max<size_t>(room_ / 2, 1);
      if (++refusals_[index] < kTriesMax) ready_.push_back(index);
      if (now - answered_at_ > patience_) given_up_.Update(status);
    } else if (!absl::IsUnavailable(status) && !OutcomeUnknown(status)) {
      answered_at_ = now;
      room_ = std::min(room_ + 1, kCallsMax);
    } else if (now - answered_at_ > patience_) {
      given_up_.Update(
          absl::UnavailableError("this key was not sent, because the calls before it kept failing: " +
                                 std::string(status.message())));
    }
    StartMore(lock);
    if (under_way_ == 0 && !starting_) idle_.notify_one();
  }

 private:
  static constexpr size_t kCallsFirst = 16;  // until answers have shown how large the values are
  static constexpr size_t kCallsMax = 1024;
  static constexpr size_t kBytesMax = 16 << 20;
  static constexpr int kTriesMax = 4;

  // One thread at a time does this. A call may be answered before `start` returns, and must not recurse then.
  void StartMore(std::unique_lock<std::mutex>& lock) {
    if (std::exchange(starting_, true)) return;
    while (FindReady() && TakeRoom(job_.item(ready_.front()))) {
      const size_t index = ready_.front();
      ready_.pop_front();
      lock.unlock();
      job_.start(index, *this);
      lock.lock();
    }
    starting_ = false;
  }

  // A call that waits for its key does not hold up those behind it.
  bool FindReady() {
    for (; ready_.empty() && next_ < job_.calls; ++next_) {
      const std::string_view key = job_.item(next_).key;
      if (key.empty() || keys_.try_emplace(key).second) {
        ready_.push_back(next_);
      } else {
        keys_[key].push_back(next_);
      }
    }
    return !ready_.empty();
  }

  void PassKeyOn(std::string_view key) {
    const auto behind = keys_.find(key);
    if (behind->second.empty()) return keys_.erase(behind);
    ready_.push_back(behind->second.front());
    behind->second.pop_front();
  }

  bool TakeRoom(const Item& item) {
    if (stop_.stop_requested()) given_up_.Update(StoppedByToken());
    if (!given_up_.ok()) return false;
    const size_t expected = bytes_ + item.bytes + (under_way_ + 1) * answer_bytes_;
    if (under_way_ > 0 && (under_way_ >= room_ || expected > kBytesMax)) return false;
    ++under_way_;
    bytes_ += item.bytes;
    return true;
  }

  const Job job_;
  Connection& connection_;
  const TimePoint::duration patience_;
  const std::stop_token stop_;

  std::mutex mutex_;  // guards what follows
  std::condition_variable idle_;
  size_t next_ = 0;
  size_t under_way_ = 0;
  size_t room_ = kCallsFirst;
  size_t bytes_ = 0;          // of the requests under way
  size_t answer_bytes_ = 0;   // about the largest of the last answers
  std::deque<size_t> ready_;  // before next_, and waiting only for room
  // Of the calls that are ready or under way, with the later calls that have the same key.
  absl::flat_hash_map<std::string_view, std::list<size_t>> keys_;
  absl::flat_hash_map<size_t, int> refusals_;  // by index
  bool starting_ = false;
  TimePoint answered_at_;
  absl::Status given_up_;
};

size_t BytesOfValues(const absl::StatusOr<GetResult>& result) {
  size_t bytes = 0;
  if (!result.ok()) return bytes;
  for (const Value& value : result->values) bytes += value.bytes.size();
  return bytes;
}

// Unless `refusal` is an error, makes the calls. Those that are not made get the reason as their result.
template <typename Result>
void RunWindow(CallWindow& window, absl::Status refusal, std::vector<absl::StatusOr<Result>>& results) {
  refusal.Update(MayBlock());
  const auto [left, why] = window.Run(std::move(refusal));
  for (const size_t i : left) results[i] = why;
}

}  // namespace

std::vector<absl::StatusOr<GetResult>> Client::GetMany(const std::vector<std::string>& keys,
                                                       const GetOptions& options,
                                                       const std::stop_token& stop) {
  std::vector<absl::StatusOr<GetResult>> results(keys.size());
  const auto item = [&](size_t i) { return CallWindow::Item{.bytes = keys[i].size()}; };
  const auto start = [&](size_t i, CallWindow& window) {
    AsyncGet(keys[i], options, [&results, &window, i](absl::StatusOr<GetResult> result) {
      results[i] = std::move(result);
      window.Ended(i, results[i].status(), BytesOfValues(results[i]));
    });
  };
  CallWindow window({keys.size(), item, start, /*reads=*/true}, *handle_->connection,
                    options.timeout.value_or(timeout_), stop);
  RunWindow(window,
            options.context ? absl::InvalidArgumentError("a context belongs to one key: give it to Get")
                            : absl::OkStatus(),
            results);
  return results;
}

std::vector<absl::StatusOr<PutResult>> Client::PutMany(const std::vector<PutEntry>& entries,
                                                       const PutOptions& options,
                                                       const std::stop_token& stop) {
  std::vector<absl::StatusOr<PutResult>> results(entries.size());
  const auto item = [&](size_t i) {
    return CallWindow::Item{entries[i].key.size() + entries[i].value.size(), entries[i].key};
  };
  PutOptions each = options;
  const auto start = [&](size_t i, CallWindow& window) {
    each.context = entries[i].context;
    AsyncPut(entries[i].key, entries[i].value, each,
             [&results, &window, i](absl::StatusOr<PutResult> result) {
               results[i] = std::move(result);
               window.Ended(i, results[i].status(), 0);
             });
  };
  CallWindow window({entries.size(), item, start}, *handle_->connection, options.timeout.value_or(timeout_),
                    stop);
  const bool of_one_key = options.context || options.if_version || !options.write_id.empty();
  RunWindow(window,
            of_one_key ? absl::InvalidArgumentError("a context, version or write id belongs to one key: give "
                                                    "the context in its PutEntry, and the others to Put")
                       : absl::OkStatus(),
            results);
  return results;
}

}  // namespace sdk_v1
}  // namespace gyre
