// The keys in which the waiters for a lock queue. Internal to the SDK.
#pragma once

#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "client/sdk/lock/turn_rules.h"
#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {

// One waiter's access to a queue. A counter gives out tickets. Each waiter after the first has a key of its
// own, its *place*, and is woken by the delete of that key.
//
// A call that fails gives nullopt. What it leaves behind looks like a dead waiter, which the others skip.
//
// Threads: one, which may block.
class LockQueue {
 public:
  LockQueue(Client client, std::string keyspace, std::string lock_key);

  std::optional<LockTickets> Read(const std::stop_token& stop);
  // Takes the last ticket of the queue that it returns, in exchange for any earlier one. The place holds
  // `name`.
  std::optional<LockTickets> Join(const std::string& name, uint64_t random);
  // Removes `count` tickets, and wakes the next waiter. It fails if the front is no longer that of `queue`.
  std::optional<LockTickets> Skip(LockTickets queue, int64_t count);
  // Gives the ticket back. If the front is this ticket or `idle_front`, it wakes the next waiter.
  void Leave(std::optional<int64_t> idle_front = {});

  int64_t ticket() const { return ticket_; }
  std::string place() const { return PlaceOf(ticket_); }
  // Saves the delete of the place.
  void PlaceIsGone() { has_place_ = false; }

 private:
  std::optional<LockTickets> DrawTicket(uint64_t random);
  std::optional<LockTickets> CallNext(LockTickets queue, int64_t from);
  std::optional<int64_t> FirstWithPlace(int64_t from, int64_t end);
  std::optional<LockTickets> MoveFront(int64_t from, int64_t to);
  void DeletePlace();
  absl::StatusOr<GetResult> Get(const std::string& key, const std::stop_token& stop);
  DeleteOptions OfDelete(std::optional<uint64_t> version = {}) const;
  std::string PlaceOf(int64_t ticket) const;
  std::vector<std::string> PlacesOf(int64_t from, int64_t end) const;

  Client client_;
  const std::string keyspace_;
  const std::string lock_key_;
  const std::string counter_key_;
  uint64_t counter_version_ = 0;  // as last read; 0: absent
  int64_t ticket_ = 0;            // 0: none
  bool has_place_ = false;
};

}  // namespace sdk_v1
}  // namespace gyre
