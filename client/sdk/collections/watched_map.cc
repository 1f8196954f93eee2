// WatchedMap: a thread runs one watch after another, and readers share its copy under a lock.
#include "gyre/watched_map.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <algorithm>
#include <condition_variable>
#include <thread>

#include "client/sdk/base/callbacks.h"
#include "client/sdk/calls/handle.h"
#include "client/sdk/collections/key_copy.h"

namespace gyre {
inline namespace sdk_v1 {

class WatchedMap::State {
 public:
  using Millis = std::chrono::milliseconds;

  State(Client client, WatchedMapOptions options)
      : client_(std::move(client)),
        connection_(*client_.handle_->connection),
        options_(std::move(options)),
        copy_(options_.bytes_max),
        thread_([this](const std::stop_token& stop) { Follow(stop); }) {}

  // A forked child lacks the thread, which may have held the lock.
  absl::Status CheckProcess() const { return InItsProcess(client_.handle_->forks); }
  static void Release(State* state) {
    if (state->CheckProcess().ok()) delete state;
  }

  absl::Status WaitUntilListed() {
    const absl::MutexLock lock(&mutex_);
    const TimePoint deadline = After(options_.timeout);
    while (!opened_ && WaitBriefly(deadline, {})) {
    }
    if (opened_) return *opened_;
    return absl::DeadlineExceededError(
        "the watched map has not read all keys within its timeout of " +
        std::to_string(options_.timeout.count()) + " ms; " +
        (freshness_.ok() ? "raise that, or watch a smaller keyspace" : std::string(freshness_.message())));
  }

  absl::Status WaitForChange(uint64_t revision, Millis timeout, const std::stop_token& stop) {
    const absl::MutexLock lock(&mutex_);
    const TimePoint deadline = After(timeout);
    do {
      DropExpired();
      if (Revision() > revision) return absl::OkStatus();
    } while (WaitBriefly(deadline, stop));
    return stop.stop_requested() ? StoppedByToken()
                                 : absl::DeadlineExceededError("the watched map has not changed");
  }

  std::optional<std::string> Get(std::string_view key) {
    const absl::MutexLock lock(&mutex_);
    DropExpired();
    return copy_.Get(key);
  }
  Contents Snapshot() {
    const absl::MutexLock lock(&mutex_);
    DropExpired();
    return {copy_.All(), status_, Revision()};
  }
  absl::Status status() {
    const absl::MutexLock lock(&mutex_);
    DropExpired();
    return status_;
  }

 private:
  static constexpr Millis kPauseFirst{250};  // between two watches
  static constexpr Millis kPauseMax{60'000};
  static constexpr Millis kWaitSlice{100};  // No event announces an expiry, so waiters look this often.

  // For a standard condition variable. Abseil's would wait for a time of day, which can be stepped.
  struct Lockable {
    void lock() ABSL_NO_THREAD_SAFETY_ANALYSIS { mutex.Lock(); }
    void unlock() ABSL_NO_THREAD_SAFETY_ANALYSIS { mutex.Unlock(); }
    absl::Mutex& mutex;
  };

  void Follow(const std::stop_token& stop) {
    for (Millis pause = kPauseFirst; !stop.stop_requested(); pause = std::min(kPauseMax, 2 * pause)) {
      const TimePoint lasted_long_at = After(kPauseMax);
      const absl::Status ended = WatchOnce(stop);
      if (connection_.Now() >= lasted_long_at) pause = kPauseFirst;
      const absl::MutexLock lock(&mutex_);
      EndWatch(ended);
      for (const TimePoint until = After(pause); WaitBriefly(until, stop);) {
      }
    }
  }

  absl::Status WatchOnce(const std::stop_token& stop) {
    std::stop_source this_watch;
    const std::stop_callback on_stop(stop, [&] { this_watch.request_stop(); });
    {
      const absl::MutexLock lock(&mutex_);
      watch_ = this_watch;
      freshness_ = absl::OkStatus();
    }
    return client_.Watch(
        {.keyspace = options_.keyspace,
         .prefix = options_.prefix,
         .stop = this_watch.get_token(),
         .on_freshness = [this](const absl::Status& freshness) { TakeFreshness(freshness); }},
        [this](const WatchEvent& event) { return Take(event); });
  }

  void TakeFreshness(const absl::Status& freshness) {
    const absl::MutexLock lock(&mutex_);
    freshness_ = freshness;
    Publish();
  }

  bool Take(const WatchEvent& event) {
    const absl::MutexLock lock(&mutex_);
    DropExpired();
    if (watch_.stop_requested()) return false;
    if (event.kind == WatchEvent::Kind::kReset) {
      copy_.BeginListing();
      // After a failed watch, its error says more.
      if (incomplete_.ok())
        incomplete_ = absl::UnavailableError(
            "the watched map is reading all keys again, because it may have missed a change");
    } else if (event.kind == WatchEvent::Kind::kListed) {
      copy_.EndListing();
      incomplete_ = absl::OkStatus();
      if (!opened_) opened_ = absl::OkStatus();
    } else if (!copy_.Set(event.key, event.state.values)) {
      EndWatch(absl::ResourceExhaustedError("the watched keys need more than " +
                                            std::to_string(options_.bytes_max) +
                                            " bytes; raise bytes_max, or watch a longer prefix"));
    }
    Publish();
    return true;
  }

  // Only the first cause counts, because stopping the watch makes it return CANCELLED.
  void EndWatch(const absl::Status& why) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (!watch_.request_stop()) return;
    incomplete_ = why;
    freshness_ = absl::OkStatus();
    if (!opened_) opened_ = why;
    Publish();
  }

  void Publish() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const absl::Status& now = freshness_.ok() ? incomplete_ : freshness_;
    if (std::exchange(status_, now) != now) ++status_changes_;
    changed_.notify_all();
  }

  // A clock that was ahead has made it drop live values, and no event would bring them back.
  void DropExpired() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const uint64_t now_ms = NodeTimeMs();
    copy_.DropExpired(now_ms);
    if (!incomplete_.ok() || copy_.dropped_until_ms() <= now_ms) return;
    if (Millis(copy_.dropped_until_ms() - now_ms) > connection_.ClockDrift())
      EndWatch(absl::UnavailableError(
          "the watched map is reading all keys again, because the nodes' time went back"));
  }

  uint64_t NodeTimeMs() const {
    const uint64_t time_ms = connection_.NodeTimeAt(connection_.Now());
    return time_ms == 0 || time_ms == UINT64_MAX ? connection_.Stamp() : time_ms;  // InMemory has only Stamp.
  }

  uint64_t Revision() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return copy_.changes() + status_changes_;
  }

  TimePoint After(Millis time) const {
    return connection_.Now() + std::clamp<Millis>(time, Millis(0), std::chrono::years(100));
  }

  // Returns false, and does not wait, after the deadline or `stop`.
  bool WaitBriefly(TimePoint deadline, const std::stop_token& stop) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const TimePoint::duration left = deadline - connection_.Now();
    if (left.count() <= 0 || stop.stop_requested()) return false;
    const std::stop_callback on_stop(stop, [this] { changed_.notify_all(); });
    Lockable held = {mutex_};
    changed_.wait_for(held, std::min<TimePoint::duration>(left, kWaitSlice));
    return true;
  }

  Client client_;
  Connection& connection_;
  const WatchedMapOptions options_;

  absl::Mutex mutex_;
  std::condition_variable_any changed_;
  KeyCopy copy_ ABSL_GUARDED_BY(mutex_);
  std::stop_source watch_ ABSL_GUARDED_BY(mutex_);
  std::optional<absl::Status> opened_ ABSL_GUARDED_BY(mutex_);  // the result of Open
  absl::Status incomplete_ ABSL_GUARDED_BY(mutex_);             // why the copy waits for the end of a listing
  absl::Status freshness_ ABSL_GUARDED_BY(mutex_);              // the running watch's warning
  absl::Status status_ ABSL_GUARDED_BY(mutex_);                 // OK if those two are
  uint64_t status_changes_ ABSL_GUARDED_BY(mutex_) = 0;

  std::jthread thread_;  // It comes last, so that it ends first.
};

absl::StatusOr<WatchedMap> WatchedMap::Open(Client client, WatchedMapOptions options) {
  absl::Status status = MayBlock();
  status.Update(InItsProcess(client.handle_->forks));
  if (options.timeout.count() <= 0) status.Update(absl::InvalidArgumentError("timeout must be positive"));
  if (!status.ok()) return status;
  std::shared_ptr<State> state(new State(std::move(client), std::move(options)), State::Release);
  if (status = state->WaitUntilListed(); !status.ok()) return status;
  return WatchedMap(std::move(state));
}

std::optional<std::string> WatchedMap::Get(std::string_view key) const {
  return state_->CheckProcess().ok() ? state_->Get(key) : std::nullopt;
}

WatchedMap::Contents WatchedMap::Snapshot() const {
  const absl::Status here = state_->CheckProcess();
  return here.ok() ? state_->Snapshot() : Contents{.status = here};
}

absl::Status WatchedMap::status() const {
  const absl::Status here = state_->CheckProcess();
  return here.ok() ? state_->status() : here;
}

absl::Status WatchedMap::WaitForChange(uint64_t revision, std::chrono::milliseconds timeout,
                                       const std::stop_token& stop) const {
  absl::Status allowed = MayBlock();
  allowed.Update(state_->CheckProcess());
  return allowed.ok() ? state_->WaitForChange(revision, timeout, stop) : allowed;
}

}  // namespace sdk_v1
}  // namespace gyre
