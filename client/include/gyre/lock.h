// A lock that processes on different machines share: one key of a linearizable keyspace.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "gyre/client.h"
#include "gyre/export.h"

namespace gyre {
inline namespace sdk_v1 {

/// Options for Lock::Acquire.
struct LockOptions {
  std::string keyspace = {};  ///< must be linearizable; empty: the client's keyspace
  /// How long the key outlives a holder that has died; at most a day. A key may expire early by twice the
  /// nodes' limits.clock_drift_ms, so the holder can count only on the rest, its *safe time*. That must be at
  /// least a second: with the default drift, the ttl must be at least 5 s.
  std::chrono::milliseconds ttl{15'000};
  /// How long to wait for another holder, or for a cluster that cannot be reached. 0: try once. Unset: until
  /// `stop`.
  std::optional<std::chrono::milliseconds> wait = {};
  std::stop_token stop = {};  ///< ends the wait with CANCELLED; it does not release a lock
  /// How long the holder needs to end its work, once Lock::lost tells it to. At most half of the safe time;
  /// unset: a quarter.
  std::optional<std::chrono::milliseconds> notice = {};
  /// A readable name for the holder, stored at the start of the key's value; at most 256 bytes. Empty: the
  /// host name and the process id.
  std::string holder = {};
  /// Called once with the reason, if Acquire has to wait. It runs on the thread of Acquire.
  std::function<void(const absl::Status&)> on_wait = {};
};

/// Holds a lock, renews it in the background, and releases it when it is destroyed.
///
///     absl::StatusOr<gyre::Lock> lock = gyre::Lock::Acquire(client, "report", {.keyspace = "locks"});
///     while (lock.ok() && lock->held()) WriteSomeMore(lock->token());
///
/// A process can be paused just after `held()`, and go on when another has the lock. No lock can prevent
/// that. So pass `token()` with each write, and let the guarded resource refuse a token below the highest it
/// has seen.
///
/// The token is also the only guard after a machine was suspended: its steady clock stood still, so `held()`
/// can be true for some seconds after it wakes.
///
/// Waiters are served in the order in which they came. Their queue is kept beside the lock, in keys that
/// begin with ".gyre-". The last try of a `wait`, and so a `wait` of 0, takes a free lock even if others are
/// queued. It is not reentrant: a second Acquire waits for the first.
///
/// Threads: every method may be called from any thread. Ownership: it keeps a copy of the client. A lock that
/// was moved from may only be destroyed or assigned to.
class GYRE_EXPORT Lock {
 public:
  /// Waits until the key is absent, and takes it. A watch wakes the waiter when its turn has come. Without
  /// the permission to scan it polls instead. It leaves the queue before it returns, which can take some
  /// seconds longer than `wait` or `stop` if no node answers.
  ///
  /// When `wait` is over: ABORTED, which names the holder, or UNAVAILABLE. CANCELLED after `stop`.
  /// INVALID_ARGUMENT for wrong options, or a keyspace that is not linearizable. It needs the permissions to
  /// read, write and delete.
  static absl::StatusOr<Lock> Acquire(Client client, std::string key, const LockOptions& options = {});

  /// The renewals go on, for the new owner.
  Lock(Lock&& other) noexcept = default;
  /// Releases what this one holds first.
  Lock& operator=(Lock&& other) noexcept;
  /// Calls Release. Within a callback it only starts the release.
  ~Lock();

  /// The fencing token: above that of every earlier holder, and the same after each renewal.
  uint64_t token() const;
  /// True while at least `notice` of the safe time is left. Once it is false, it stays false.
  bool held() const;
  /// A token that is stopped when `held()` turns false: renewals have failed for too long, the key was
  /// changed by somebody else, or the lock was released. A std::stop_callback on it runs as a callback does.
  std::stop_token lost() const;
  /// No other Acquire succeeds before this time, unless somebody deletes the key. Each renewal moves it on.
  std::chrono::steady_clock::time_point safe_until() const;

  /// Ends the renewals, and deletes the key if it is still this lock's. ABORTED if the lock was lost before,
  /// with the reason. After any other error the key expires by itself. A second call does nothing.
  absl::Status Release();

 private:
  class Holding;
  explicit Lock(std::shared_ptr<Holding> holding);
  std::shared_ptr<Holding> holding_;
};

}  // namespace sdk_v1
}  // namespace gyre
