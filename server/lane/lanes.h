// The one door into a node's lanes. A node has one lane today. Whoever hands over an input says here which
// lane would need it if there were several.
#pragma once

#include <utility>
#include <vector>

#include "server/core/message/message.h"
#include "server/lane/lane_inbox.h"

namespace gyre {

// Thread-safe, and never waits for a lane. Inputs of one thread arrive in their order.
class Lanes {
 public:
  using BorrowedTurn = LaneInbox::BorrowedTurn;

  // Calls and messages about rows, each for the lane of its key.
  void ToKeys(std::vector<Input> inputs) { inbox_.PushAll(std::move(inputs)); }
  // News that every lane goes by, such as a layout or a link that broke.
  void ToAll(Input input) { inbox_.Push(std::move(input)); }
  // For the lane that runs what a node has only once: repair, rebalancing and the stable cut.
  void ToKeeper(Input input) { inbox_.Push(std::move(input)); }

  // Before ToKeys, so that this thread may take the turn itself. See LaneInbox for what that requires.
  BorrowedTurn Borrow(size_t count, size_t bytes) { return inbox_.Borrow(count, bytes); }
  static constexpr size_t kBorrowedInputsMax = LaneInbox::kBorrowedInputsMax;

  absl::Duration borrowed_time() const { return inbox_.borrowed_time(); }
  absl::Duration turn_age() const { return inbox_.turn_age(); }
  size_t inputs_waiting() const { return inbox_.size(); }
  // The lanes refuse new calls, and end when those under way have ended.
  void Close() { inbox_.Close(); }

  // For the lane's own thread, and for the threads that do its disk's work.
  LaneInbox& of_the_lane() { return inbox_; }

 private:
  LaneInbox inbox_;
};

}  // namespace gyre
