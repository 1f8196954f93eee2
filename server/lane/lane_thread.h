// The thread that drives a lane: drain the inbox, take a turn, again. While the node has little to do, it
// lends the turn to the threads that bring inputs (lane_inbox.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include "server/core/node_config.h"
#include "server/lane/lane_inbox.h"
#include "server/lane/machine_clock.h"
#include "server/lane/pulse.h"
#include "server/lane/runtime.h"

namespace gyre {

class Lane;  // its header brings the whole core along

class LaneThread final : LaneInbox::Lender {
 public:
  // The runtime's parts must outlive this.
  LaneThread(NodeConfig config, ActorClock clock, Runtime runtime, LaneInbox& inbox,
             std::shared_ptr<Pulse> pulse = std::make_shared<Pulse>());
  ~LaneThread() override;

  // Ends once the inbox is closed and, until `patience` from then on, what is under way has ended. Returns
  // the clock's state for a clean end; nullopt when something was still under way.
  std::optional<ActorState> Join();

 private:
  static constexpr Duration kIdle = Millis(200);  // how long a turn may wait without a deadline
  static constexpr Duration kPatience = Seconds(5);
  // Each get leaves a deadline for its hedge, which would wake this thread once for each call. So while turns
  // are borrowed, deadlines wake it at most this often. Borrowed turns serve the deadlines in between.
  static constexpr Duration kTimerPause = Millis(1);
  // Under load some turns are small by chance, and borrowing them would split batches. So the turn is lent
  // only after this many small ones in a row.
  static constexpr uint64_t kSmallTurnsToLend = 16;
  // With three calls in flight on each node, shared frames already save more than borrowing does.
  static constexpr size_t kCallsOfSmallTurnMax = 2;

  void Loop();
  LaneInbox::NextTurn TakeOwnTurn(std::vector<Input>& inputs);
  LaneInbox::NextTurn TakeBorrowedTurn(std::vector<Input>& inputs) override;
  LaneInbox::NextTurn Turn(std::vector<Input>& inputs);

  Runtime runtime_;
  LaneInbox& inbox_;
  const std::shared_ptr<Pulse> pulse_;

  // Only the thread that has the turn uses these.
  const std::unique_ptr<Lane> lane_;
  uint64_t small_turns_ = 0;   // in a row
  bool was_borrowed_ = false;  // since this thread's last turn
  Instant timer_paused_until_;

  std::thread thread_;
};

}  // namespace gyre
