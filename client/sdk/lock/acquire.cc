// The loop of a waiter, with its deadline and its watch.
#include "client/sdk/lock/acquire.h"

#include <algorithm>
#include <utility>

#include "client/sdk/base/callbacks.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr std::chrono::milliseconds kLockWaitMax = std::chrono::years(100);

bool MayPassLater(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsAborted(status) || absl::IsResourceExhausted(status) ||
         OutcomeUnknown(status);
}

}  // namespace

LockAcquisition::LockAcquisition(Client client, std::shared_ptr<Connection> connection, std::string key,
                                 const LockOptions& options, LockHolding& holding)
    : client_(std::move(client)),
      connection_(std::move(connection)),
      options_(options),
      holding_(holding),
      deadline_(connection_->Now() + std::clamp(options.wait.value_or(kLockWaitMax), {}, kLockWaitMax)),
      waiter_(client_, {.keyspace = options.keyspace,
                        .key = std::move(key),
                        .name = holding.value(),
                        .stop = options.stop,
                        .now = [this] { return connection_->Now(); },
                        .random = [this] { return connection_->Random(); },
                        .connection = connection_.get()}) {}

absl::Status LockAcquisition::Run() {
  for (bool first = true;; first = false) {
    absl::Status status = Try();
    if (!MayPassLater(status)) return status;
    if (connection_->Now() >= deadline_) {
      if (has_yielded_) continue;  // the last try takes a free lock
      return OutcomeUnknown(status)
                 ? absl::UnavailableError("the lock was not taken: " + std::string(status.message()))
                 : status;
    }
    if (first && options_.on_wait) options_.on_wait(status);
    if (!Sleep()) return StoppedByToken();
  }
}

absl::Status LockAcquisition::Try() {
  has_yielded_ = false;
  const bool is_last = connection_->Now() >= deadline_;
  const absl::StatusOr<LockSight> sight = is_last ? waiter_.LookAtLock() : waiter_.Look();
  if (!sight.ok()) return sight.status();
  if (absl::Status status = holding_.CheckOptions(); !status.ok()) return status;
  const bool is_own = sight->lock && holding_.IsOwn(*sight->lock);
  if (!is_own && !(is_last ? sight->is_free() : waiter_.Act(*sight))) {
    if (sight->is_held()) return HeldByAnother(*sight->lock);
    has_yielded_ = true;
    return absl::AbortedError("the lock is about to be held by a waiter that came earlier");
  }
  if (absl::Status status = holding_.Take(is_own ? sight->lock->version() : 0); !status.ok()) {
    if (absl::IsAborted(status) && !is_last) waiter_.LostRace(*sight);
    return status;
  }
  Watch({});
  waiter_.Leave(/*has_taken=*/true);  // it may be slow, so it comes before Keep checks the time
  return holding_.Keep();
}

// Until another try is worth while. False: it was stopped.
bool LockAcquisition::Sleep() {
  Watch(waiter_.WatchedKey());
  const auto next_look = [&] {
    return std::min(deadline_, waiter_.NextLook(watch_works_ && watch_->freshness().ok()));
  };
  for (const TimePoint until = next_look(); watch_;) {
    absl::StatusOr<std::optional<WatchEvent>> next = watch_->Next(until, options_.stop);
    if (!next.ok()) {
      may_watch_ = absl::IsUnavailable(next.status()) || absl::IsDeadlineExceeded(next.status());
      Watch({});
      break;
    }
    std::optional<WatchEvent>& event = *next;
    if (!event) return true;
    if (event->kind != WatchEvent::Kind::kKey) {
      watch_works_ = event->kind != WatchEvent::Kind::kReset;
      waiter_.WatchBegan();
      return true;
    }
    if (waiter_.Changed(std::move(event->state))) return true;
  }
  const auto sleep = [&](auto done) { connection_->RunAt(next_look(), std::move(done)); };
  return WaitUnlessStopped<Wake>(options_.stop, sleep) == Wake::kTime;
}

// An empty key ends the watch.
void LockAcquisition::Watch(const std::string& key) {
  if (std::exchange(watched_key_, key) == key) return;
  watch_.reset();
  watch_works_ = false;
  if (key.empty() || !may_watch_) return;
  // With repeats, because the lock may be taken and released between two gets that both find it free.
  watch_.emplace(client_, connection_,
                 Watcher::Settings{.keyspace = options_.keyspace,
                                   .prefix = key,
                                   .whole_key = true,
                                   .from_now = true,
                                   .gather = std::chrono::milliseconds(2),
                                   .repeats = true});
}

}  // namespace sdk_v1
}  // namespace gyre
