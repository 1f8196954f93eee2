// The public class of a lock.
#include "gyre/lock.h"

#include <utility>

#include "client/sdk/base/callbacks.h"
#include "client/sdk/calls/handle.h"
#include "client/sdk/lock/acquire.h"
#include "client/sdk/lock/holding.h"

namespace gyre {
inline namespace sdk_v1 {

class Lock::Holding : public LockHolding {
 public:
  using LockHolding::LockHolding;
};

absl::StatusOr<Lock> Lock::Acquire(Client client, std::string key, const LockOptions& options) {
  if (absl::Status status = InItsProcess(client.handle_->forks); !status.ok()) return status;
  const std::shared_ptr<Connection> connection = client.handle_->connection;
  LockOptions resolved = options;
  if (resolved.keyspace.empty()) resolved.keyspace = client.keyspace_;
  auto holding = std::make_shared<Holding>(client, connection, key, resolved);
  absl::Status status =
      LockAcquisition(std::move(client), connection, std::move(key), resolved, *holding).Run();
  if (status.ok()) return Lock(std::move(holding));
  holding->Abandon();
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
