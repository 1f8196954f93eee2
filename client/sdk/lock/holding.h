// Takes, renews and releases the key of a lock. Only this excludes a second holder. Internal to the SDK.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "client/sdk/base/forks.h"
#include "gyre/connection.h"
#include "gyre/lock.h"

namespace gyre {
inline namespace sdk_v1 {

// A call of this length asks the next node after a second.
inline constexpr std::chrono::milliseconds kLockCallTimeout{3000};

// ABORTED, with the name of the holder. REQUIRES: the key was found.
absl::Status HeldByAnother(const GetResult& found);

// Threads: one until Keep has succeeded, and then any. Timers hold it weakly, so a lock that is gone plans
// nothing more.
class LockHolding : public std::enable_shared_from_this<LockHolding> {
 public:
  LockHolding(Client client, std::shared_ptr<Connection> connection, std::string key, LockOptions options);

  // What the key holds while the lock is ours.
  const std::string& value() const { return value_; }
  bool IsOwn(const GetResult& found) const { return found.found() && found.values.front().bytes == value_; }

  // REQUIRES: a node has answered, because the limits depend on the nodes' clock drift.
  absl::Status CheckOptions();
  // Writes the key if it still has `version`. It blocks. REQUIRES: CheckOptions has passed.
  absl::Status Take(uint64_t version);
  // Starts the renewals after Take. UNAVAILABLE if too little time is left: then Take again.
  absl::Status Keep();
  // Deletes the key if a Take may have written it, so that others need not wait for its expiry. It blocks.
  void Abandon();

  // These are the methods of Lock.
  uint64_t token() const { return token_; }
  std::stop_token lost() const { return lost_.get_token(); }
  bool held() const;
  TimePoint safe_until() const;
  absl::Status Release(bool waits);

 private:
  void Extend(TimePoint begun, uint64_t version);
  void Plan(TimePoint begun);
  void At(TimePoint time, void (LockHolding::*step)());
  void Renew();
  void Renewed(TimePoint begun, const absl::StatusOr<PutResult>& put);
  void ReadAfterRefusal(const absl::StatusOr<GetResult>& found);
  void RenewLater(const absl::Status& failure);
  void LoseIfLate();
  void TellLost();
  absl::Status DeleteOwn(std::optional<uint64_t> version);
  void StartDelete(uint64_t version, int tries);
  bool IsHeld() const;
  absl::Status RanOut() const;
  GetOptions OfRead() const;
  PutOptions OfWrite(uint64_t version) const;
  DeleteOptions OfDelete(uint64_t version) const;

  const uint64_t forks_ = Forks();
  Client client_;
  const std::shared_ptr<Connection> connection_;
  const std::string key_;
  const LockOptions options_;
  const std::string value_;
  std::stop_source lost_;
  // These do not change once it is held.
  std::chrono::milliseconds safe_time_{0};
  std::chrono::milliseconds notice_{0};
  TimePoint taken_at_;
  uint64_t token_ = 0;
  bool may_have_written_ = false;

  mutable std::mutex mutex_;  // guards what follows
  uint64_t version_ = 0;      // the last one that the key is known to have had with our value
  TimePoint safe_until_;
  TimePoint::duration last_write_took_{};
  absl::Status last_failure_;  // of a renewal
  absl::Status ended_;         // why it is no longer held
  bool released_ = false;
};

}  // namespace sdk_v1
}  // namespace gyre
