// The table has one entry for each waiter with a ticket.
#include "client/sdk/lock/companions.h"

#include <absl/synchronization/mutex.h>
#include <set>
#include <utility>

namespace gyre {
inline namespace sdk_v1 {

struct LockCompanions::Table {
  absl::Mutex mutex;
  std::multiset<std::pair<Group, int64_t>> tickets ABSL_GUARDED_BY(mutex);
};

// Never destroyed, because a thread may still wait while the process exits.
LockCompanions::Table& LockCompanions::TheTable() {
  static auto* const table = new Table;
  return *table;
}

LockCompanions::LockCompanions(const void* connection, std::string keyspace, std::string key)
    : group_(reinterpret_cast<uintptr_t>(connection != nullptr ? connection : this), std::move(keyspace),
             std::move(key)) {}

void LockCompanions::SetTicket(int64_t ticket) {
  if (ticket == ticket_) return;
  Table& table = TheTable();
  const absl::MutexLock lock(&table.mutex);
  if (ticket != 0) table.tickets.emplace(group_, ticket);
  if (ticket_ != 0) table.tickets.erase(table.tickets.find({group_, ticket_}));
  ticket_ = ticket;
}

bool LockCompanions::OneIsAhead() const {
  if (ticket_ == 0) return false;
  Table& table = TheTable();
  const absl::MutexLock lock(&table.mutex);
  return table.tickets.lower_bound({group_, 0})->second < ticket_;
}

}  // namespace sdk_v1
}  // namespace gyre
