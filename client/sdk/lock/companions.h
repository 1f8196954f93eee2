// The waiters for one lock that share a connection. Internal to the SDK.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>

namespace gyre {
inline namespace sdk_v1 {

// One waiter's entry in a table of the process. Companions are killed, paused and cut off together, so only
// the foremost of them has to look for dead waiters.
//
// Threads: one for each object. The table has a mutex.
class LockCompanions {
 public:
  // `connection` is only compared. Null: the waiter has no companions.
  LockCompanions(const void* connection, std::string keyspace, std::string key);
  ~LockCompanions() { SetTicket(0); }
  LockCompanions(const LockCompanions&) = delete;
  LockCompanions& operator=(const LockCompanions&) = delete;

  // 0: the others must not count on this waiter.
  void SetTicket(int64_t ticket);
  bool OneIsAhead() const;

 private:
  using Group = std::tuple<uintptr_t, std::string, std::string>;
  struct Table;
  static Table& TheTable();

  const Group group_;
  int64_t ticket_ = 0;
};

}  // namespace sdk_v1
}  // namespace gyre
