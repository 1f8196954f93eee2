// One call of Lock::Acquire: tries, and sleeps or watches between the tries. Internal to the SDK.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "client/sdk/calls/watch_run.h"
#include "client/sdk/lock/holding.h"
#include "client/sdk/lock/waiter.h"

namespace gyre {
inline namespace sdk_v1 {

// Threads: one, which may block.
class LockAcquisition {
 public:
  // `options` and `holding` must outlive it. `connection` is that of `client`.
  LockAcquisition(Client client, std::shared_ptr<Connection> connection, std::string key,
                  const LockOptions& options, LockHolding& holding);
  // Leaves the queue, also if LockOptions::on_wait has thrown.
  // NOLINTNEXTLINE(bugprone-exception-escape): std::visit throws only for a request without a value.
  ~LockAcquisition() { waiter_.Leave(/*has_taken=*/false); }
  LockAcquisition(const LockAcquisition&) = delete;
  LockAcquisition& operator=(const LockAcquisition&) = delete;

  // OK: `holding` has the lock. The errors are those of Lock::Acquire.
  absl::Status Run();

 private:
  absl::Status Try();
  bool Sleep();
  void Watch(const std::string& key);

  const Client client_;
  const std::shared_ptr<Connection> connection_;
  const LockOptions& options_;
  LockHolding& holding_;
  const TimePoint deadline_;
  LockWaiter waiter_;
  bool has_yielded_ = false;  // the last try has left the lock to others, without seeing it held

  std::string watched_key_;
  std::optional<WatchRun> watch_;
  bool watch_works_ = false;
  bool may_watch_ = true;
};

}  // namespace sdk_v1
}  // namespace gyre
