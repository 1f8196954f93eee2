// The order in which the waiters for a lock take it. Internal to the SDK.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "gyre/client.h"
#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {

// One contender's place in the line, which is a key beside the lock's. The line is a courtesy: only the
// lock's own key excludes a second holder. So a line that cannot be read or written counts as empty. Threads:
// one, which may block.
class LockLine {
 public:
  // Before the lock's key, so that a program which lists its locks by a prefix finds no line.
  static constexpr char kPrefix[] = ".gyre-waiters:";
  static constexpr size_t kWaitersMax = 256;  // further ones wait behind these, in no order
  // A free lock is left to each waiter ahead for so long, and for at most four of them. They may have died.
  static constexpr std::chrono::milliseconds kTurn{500};
  static constexpr size_t kTurnsMax = 4;

  // `name`: random.
  LockLine(Client client, std::string keyspace, const std::string& lock_key, uint64_t name);

  // The lock was found free. Whether this contender may try to take it.
  bool IsMyTurn(TimePoint now, const std::stop_token& stop);
  // The time for which it was free still counts. Otherwise a program that jumps the line now and then would
  // keep a dead waiter in its place.
  void LockIsHeld(TimePoint now) {
    free_before_ += now - std::exchange(free_since_, std::nullopt).value_or(now);
  }
  // Unless it stood in the line some seconds ago. A waiter that was paused may have lost its place.
  void Join(TimePoint now, const std::stop_token& stop);
  // If it has `taken` the lock, those whose turn it has waited out leave, too. A living one joins again.
  void Leave(bool taken);

 private:
  using Names = std::vector<std::string>;
  absl::Status Change(const std::function<void(Names&)>& change, const std::stop_token& stop);

  Client client_;
  const std::string keyspace_;
  const std::string key_;
  const std::string name_;
  TimePoint join_at_ = TimePoint::min();
  bool may_have_joined_ = false;
  Names ahead_;
  bool waited_out_ = false;  // those ahead
  // How long the lock has been free while the same waiter was the first.
  std::optional<TimePoint> free_since_;
  TimePoint::duration free_before_{};
};

}  // namespace sdk_v1
}  // namespace gyre
