// Taking, renewing and releasing a lock.
//
// The key's value is unique to one Acquire. A write whose answer is lost may still have happened, and then
// its own writer is refused by it. So each refusal is followed by a read: a key that holds our value is ours.
#include "gyre/lock.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <mutex>
#include <unistd.h>
#include <utility>

#include "client/base/callbacks.h"
#include "client/calls/call.h"
#include "client/calls/handle.h"
#include "client/calls/lock_line.h"
#include "client/calls/watch_run.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kSafeTimeMin{1000};
constexpr milliseconds kLockTtlMax = std::chrono::hours(24);
constexpr milliseconds kLockWaitMax = std::chrono::years(100);
constexpr size_t kHolderBytesMax = 256;
constexpr int kDeleteTries = 3;  // each refusal is by a renewal that was still on its way
// A call of this length asks the next node after a second.
constexpr milliseconds kLockCallTimeout{3000};
// A waiter that watches reads the key this often all the same, because a watch may be in a long reset.
constexpr milliseconds kWatchedLockPause{1000};

// So that waiters do not all read at the same moment, and each sees a release within a quarter of a second.
milliseconds LockPause(Connection& connection) { return milliseconds(50 + connection.Random() % 200); }

bool MayPassLater(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsAborted(status) || absl::IsResourceExhausted(status) ||
         OutcomeUnknown(status);
}

std::string UniqueValue(const std::string& holder, Connection& connection) {
  char host[kHolderBytesMax] = {};
  gethostname(host, sizeof host - 1);  // where it fails, the name is empty
  return absl::StrCat(holder.empty() ? absl::StrCat(host, ":", getpid()) : holder, " ",
                      absl::Hex(connection.Random(), absl::kZeroPad16),
                      absl::Hex(connection.Random(), absl::kZeroPad16));
}

absl::Status HeldByAnother(const GetResult& found) {
  const Value& value = found.values.front();
  absl::Status held = absl::AbortedError(absl::StrCat(
      "the lock is held by \"", absl::Utf8SafeCHexEscape(value.bytes.substr(0, 2 * kHolderBytesMax)), "\"",
      value.expires_at_ms == 0 ? "; that value never expires, so it must be deleted" : ""));
  held.SetPayload(kVersionPayload, absl::Cord(std::to_string(value.version)));
  return held;
}

// 0 if the node has not told the time.
milliseconds TimeLeftOf(const GetResult& found) {
  const uint64_t expires_ms = found.values.front().expires_at_ms;
  if (expires_ms == 0) return kLockTtlMax;
  return milliseconds(found.now_ms == 0 ? 0 : expires_ms - std::min(expires_ms, found.now_ms));
}

absl::Status CheckLockOptions(const LockOptions& options, milliseconds drift) {
  if (options.holder.size() > kHolderBytesMax)
    return absl::InvalidArgumentError("the holder of a lock may have at most 256 bytes");
  if (options.ttl < 2 * drift + kSafeTimeMin || options.ttl > kLockTtlMax) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the ttl of the lock is ", options.ttl.count(), " ms; it must be from ",
        (2 * drift + kSafeTimeMin).count(),
        " ms to a day. A key may expire early by twice the nodes' limits.clock_drift_ms, which is ",
        drift.count()));
  }
  const milliseconds notice_max = (options.ttl - 2 * drift) / 2;
  if (options.notice && (*options.notice < milliseconds(0) || *options.notice > notice_max)) {
    return absl::InvalidArgumentError(absl::StrCat("the notice of the lock is ", options.notice->count(),
                                                   " ms; with this ttl it must be from 0 to ",
                                                   notice_max.count()));
  }
  return absl::OkStatus();
}

}  // namespace

// Threads: any. Timers hold it weakly, so a lock that is gone plans nothing more.
class Lock::Holding : public std::enable_shared_from_this<Holding> {
 public:
  Holding(Client client, std::shared_ptr<Connection> connection, std::string key, LockOptions options)
      : client_(std::move(client)),
        connection_(std::move(connection)),
        key_(std::move(key)),
        options_(std::move(options)),
        value_(UniqueValue(options_.holder, *connection_)) {}

  // These two block. They are called before anybody else knows of this.
  absl::Status WaitAndTake() {
    Waiter waiter = {{client_, options_.keyspace, key_, connection_->Random()}};
    absl::Status status = TakeInTurn(waiter);
    waiter.line.Leave(/*taken=*/false);
    return status;
  }
  // Others should not have to wait for a put that was given up, and has happened.
  void CleanUp() {
    if (may_have_written_) DeleteOwn(std::nullopt).IgnoreError();
  }

  uint64_t token() const { return token_; }
  std::stop_token lost() const { return lost_.get_token(); }
  bool held() const {
    const std::lock_guard lock(mutex_);
    return IsHeld();
  }
  TimePoint safe_until() const {
    const std::lock_guard lock(mutex_);
    return safe_until_;
  }

  absl::Status Release(bool waits) {
    // The lock stays with the parent. One of its threads may have held mutex_ when this child was forked.
    if (absl::Status status = InItsProcess(forks_); !status.ok()) return status;
    const std::shared_ptr<Holding> self = shared_from_this();  // who is told may destroy the Lock
    uint64_t version = 0;
    absl::Status before;
    {
      const std::lock_guard lock(mutex_);
      if (std::exchange(released_, true)) return absl::OkStatus();
      if (!IsHeld()) before = ended_.ok() ? RanOut() : ended_;
      ended_.Update(absl::CancelledError("the lock was released"));
      safe_until_ = std::min(safe_until_, connection_->Now());
      version = version_;
    }
    TellLost();
    if (!waits) {
      StartDelete(version, kDeleteTries);
      return before;
    }
    before.Update(DeleteOwn(version));
    return before;
  }

 private:
  struct Waiter {
    LockLine line;
    std::optional<WatchRun> watch = {};
    milliseconds held_for{0};  // until the other holder's key expires, as the last try found; 0: not known
    bool has_yielded = false;  // the last try found the lock free, and left it to another
  };

  absl::Status TakeInTurn(Waiter& waiter) {
    const TimePoint last =
        connection_->Now() + std::clamp(options_.wait.value_or(kLockWaitMax), {}, kLockWaitMax);
    for (bool first = true;; first = false) {
      absl::Status status = TryToTake(waiter, last);
      if (!MayPassLater(status)) return status;
      if (connection_->Now() >= last) {
        if (waiter.has_yielded) continue;  // the last try takes a free lock

        return OutcomeUnknown(status)
                   ? absl::UnavailableError("the lock was not taken: " + std::string(status.message()))
                   : status;
      }
      if (absl::IsAborted(status)) {
        waiter.line.Join(connection_->Now(), options_.stop);
        if (!waiter.watch) waiter.watch.emplace(client_, connection_, OfWatch());
      }
      if (first && options_.on_wait) options_.on_wait(status);
      if (!AwaitRelease(waiter, last)) return StoppedByToken();
    }
  }

  // Until another try is worth while. False: it was stopped.
  bool AwaitRelease(Waiter& waiter, TimePoint last) {
    const TimePoint now = connection_->Now();
    const TimePoint poll_at = std::min(last, now + LockPause(*connection_));
    // Expiry makes no event.
    const TimePoint look_at = std::clamp(now + std::min(waiter.held_for, kWatchedLockPause), poll_at, last);
    while (waiter.watch) {
      const absl::StatusOr<std::optional<WatchEvent>> next = waiter.watch->Next(look_at, options_.stop);
      if (!next.ok()) break;  // it may not watch
      const std::optional<WatchEvent>& event = *next;
      if (!event || !event->state.found()) return true;
      waiter.line.LockIsHeld(connection_->Now());
    }
    const auto sleep = [&](auto done) { connection_->RunAt(poll_at, std::move(done)); };
    return WaitUnlessStopped<Wake>(options_.stop, sleep) == Wake::kTime;
  }

  absl::Status TryToTake(Waiter& waiter, TimePoint last) {
    waiter.held_for = {};
    waiter.has_yielded = false;
    // A read, and not a conditional put: a put that is refused costs the nodes a round of consensus.
    const auto found = AwaitRead<absl::StatusOr<GetResult>>(
        options_.stop, [&](auto done) { client_.AsyncGet(key_, OfRead(), std::move(done)); });
    if (!found.ok()) return found.status();
    const milliseconds drift = connection_->ClockDrift();  // known now that a node has answered
    if (absl::Status status = CheckLockOptions(options_, drift); !status.ok()) return status;
    // In a keyspace that is not linearizable nothing has a version, and the put says what is wrong.
    if (found->version() != 0 && !IsOwn(*found)) {
      waiter.line.LockIsHeld(connection_->Now());
      waiter.held_for = TimeLeftOf(*found);
      return HeldByAnother(*found);
    }
    const TimePoint now = connection_->Now();
    waiter.has_yielded = !found->found() && now < last && !waiter.line.IsMyTurn(now, options_.stop);
    if (waiter.has_yielded)
      return absl::AbortedError("the lock is about to be held by a waiter that came earlier");
    safe_time_ = options_.ttl - 2 * drift;
    notice_ = options_.notice.value_or(safe_time_ / 4);

    const TimePoint begun = connection_->Now();
    const absl::StatusOr<PutResult> put = client_.Put(key_, value_, OfWrite(found->version()));
    may_have_written_ = may_have_written_ || put.ok() || OutcomeUnknown(put.status());
    if (VersionFound(put.status())) {
      const std::optional<GetResult> winner = ValueFound(put.status());
      if (winner && winner->found()) return HeldByAnother(*winner);
    }
    if (!put.ok()) return put.status();
    waiter.line.Leave(/*taken=*/true);  // it may be slow, so it comes before this check
    if (connection_->Now() >= begun + safe_time_ / 2)
      return absl::UnavailableError("writing the lock's key took too long");
    token_ = put->version;
    {
      const std::lock_guard lock(mutex_);
      Extend(begun, put->version);
    }
    Plan(begun);
    return absl::OkStatus();
  }

  // REQUIRES: mutex_ is held. The time counts from before the put, which the nodes may have stamped at once.
  void Extend(TimePoint begun, uint64_t version) {
    version_ = version;
    safe_until_ = begun + safe_time_;
  }
  void Plan(TimePoint begun) {
    At(begun + safe_time_ - notice_, &Holding::LoseIfLate);
    At(begun + safe_time_ / 3, &Holding::Renew);
  }
  void At(TimePoint time, void (Holding::*step)()) {
    connection_->RunAt(time, [weak = weak_from_this(), step](Wake wake) {
      const std::shared_ptr<Holding> self = weak.lock();
      if (self != nullptr && wake == Wake::kTime) (*self.*step)();
    });
  }

  void Renew() {
    uint64_t version = 0;
    {
      const std::lock_guard lock(mutex_);
      if (!IsHeld()) return;
      version = version_;
    }
    client_.AsyncPut(key_, value_, OfWrite(version),
                     [self = shared_from_this(), begun = connection_->Now()](
                         const absl::StatusOr<PutResult>& put) { self->Renewed(begun, put); });
  }

  void Renewed(TimePoint begun, const absl::StatusOr<PutResult>& put) {
    if (VersionFound(put.status())) {
      return client_.AsyncGet(key_, OfRead(),
                              [self = shared_from_this()](const absl::StatusOr<GetResult>& found) {
                                self->ReadAfterRefusal(found);
                              });
    }
    if (!put.ok()) return RenewLater(put.status());
    {
      const std::lock_guard lock(mutex_);
      if (!IsHeld()) return;  // too late: the holder may have seen that it is lost
      Extend(begun, put->version);
      last_failure_ = absl::OkStatus();
    }
    Plan(begun);
  }

  void ReadAfterRefusal(const absl::StatusOr<GetResult>& found) {
    if (!found.ok()) return RenewLater(found.status());
    const bool own = IsOwn(*found);
    {
      const std::lock_guard lock(mutex_);
      if (!IsHeld()) return;
      if (own) {
        version_ = found->version();  // it is not known when that was written, so no time is gained
      } else {
        ended_ = NoLongerOwn();
        safe_until_ = connection_->Now();
      }
    }
    own ? Renew() : TellLost();
  }

  void RenewLater(const absl::Status& failure) {
    {
      const std::lock_guard lock(mutex_);
      last_failure_ = failure;
    }
    At(connection_->Now() + LockPause(*connection_), &Holding::Renew);
  }

  void LoseIfLate() {
    {
      const std::lock_guard lock(mutex_);
      if (IsHeld()) return;
      ended_.Update(RanOut());
    }
    TellLost();
  }
  void TellLost() {
    const InCallback in_callback;
    lost_.request_stop();
  }

  // `version`: what the key should have; unset, it is read first.
  absl::Status DeleteOwn(std::optional<uint64_t> version) {
    absl::Status status;
    for (int i = 0; i < kDeleteTries; ++i) {
      if (!version) {
        const absl::StatusOr<GetResult> found = client_.Get(key_, OfRead());
        if (!found.ok()) return found.status();
        if (!IsOwn(*found)) return NoLongerOwn();
        version = found->version();
      }
      status = client_.Delete(key_, OfDelete(*std::exchange(version, std::nullopt))).status();
      if (!VersionFound(status)) break;
    }
    return status;
  }

  // The same, where nobody may wait.
  void StartDelete(uint64_t version, int tries) {
    DeleteOptions options = OfDelete(version);
    options.tell_value_found = true;
    client_.AsyncDelete(key_, options,
                        [self = shared_from_this(), tries](const absl::StatusOr<DeleteResult>& deleted) {
                          const std::optional<GetResult> found = ValueFound(deleted.status());
                          if (tries > 1 && found && self->IsOwn(*found))
                            self->StartDelete(found->version(), tries - 1);
                        });
  }

  // REQUIRES, these two: mutex_ is held.
  bool IsHeld() const { return ended_.ok() && connection_->Now() < safe_until_ - notice_; }
  absl::Status RanOut() const {
    return absl::AbortedError(absl::StrCat(
        "the lock was lost, because it was not renewed in time: ",
        last_failure_.ok() ? "this process was paused, or no node answered" : last_failure_.message()));
  }
  static absl::Status NoLongerOwn() {
    return absl::AbortedError("the lock was lost: somebody else has deleted or replaced its key");
  }

  bool IsOwn(const GetResult& found) const { return found.found() && found.values.front().bytes == value_; }
  GetOptions OfRead() const { return {.keyspace = options_.keyspace, .timeout = kLockCallTimeout}; }
  // With repeats, because the lock may be taken and released between two gets that both find it free.
  Watcher::Settings OfWatch() const {
    return {.keyspace = options_.keyspace.empty() ? client_.keyspace_ : options_.keyspace,
            .prefix = key_,
            .whole_key = true,
            .from_now = true,
            .gather = milliseconds(2),
            .repeats = true};
  }
  PutOptions OfWrite(uint64_t version) const {
    return {.keyspace = options_.keyspace,
            .ttl = options_.ttl,
            .timeout = kLockCallTimeout,
            .if_version = version,
            .tell_value_found = version == 0};
  }
  DeleteOptions OfDelete(uint64_t version) const {
    return {.keyspace = options_.keyspace, .timeout = kLockCallTimeout, .if_version = version};
  }

  const uint64_t forks_ = Forks();
  Client client_;
  const std::shared_ptr<Connection> connection_;
  const std::string key_;
  const LockOptions options_;
  const std::string value_;
  std::stop_source lost_;
  // These do not change once it is held.
  milliseconds safe_time_{0};
  milliseconds notice_{0};
  uint64_t token_ = 0;
  bool may_have_written_ = false;

  mutable std::mutex mutex_;  // guards what follows
  uint64_t version_ = 0;      // the last one that the key is known to have had with our value
  TimePoint safe_until_;
  absl::Status last_failure_;  // of a renewal
  absl::Status ended_;         // why it is no longer held
  bool released_ = false;
};

absl::StatusOr<Lock> Lock::Acquire(Client client, std::string key, const LockOptions& options) {
  if (absl::Status status = InItsProcess(client.handle_->forks); !status.ok()) return status;
  std::shared_ptr<Connection> connection = client.handle_->connection;
  auto holding = std::make_shared<Holding>(std::move(client), std::move(connection), std::move(key), options);
  absl::Status status = holding->WaitAndTake();
  if (status.ok()) return Lock(std::move(holding));
  holding->CleanUp();
  return status;
}

Lock::Lock(std::shared_ptr<Holding> holding) : holding_(std::move(holding)) {}

Lock& Lock::operator=(Lock&& other) noexcept {
  const Lock before(std::exchange(holding_, std::move(other.holding_)));
  return *this;
}

// NOLINTNEXTLINE(bugprone-exception-escape): shared_from_this() cannot throw while holding_ owns the object.
Lock::~Lock() {
  if (holding_ != nullptr) holding_->Release(/*waits=*/MayBlock().ok()).IgnoreError();
}

uint64_t Lock::token() const { return holding_->token(); }

bool Lock::held() const { return holding_->held(); }

std::stop_token Lock::lost() const { return holding_->lost(); }

std::chrono::steady_clock::time_point Lock::safe_until() const { return holding_->safe_until(); }

absl::Status Lock::Release() {
  if (absl::Status status = MayBlock(); !status.ok()) return status;
  return holding_->Release(/*waits=*/true);
}

}  // namespace sdk_v1
}  // namespace gyre
