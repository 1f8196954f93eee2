// The thread that drives a lane: drain the inbox, take a turn, again.
#pragma once

#include <absl/time/time.h>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include "server/core/node_config.h"
#include "server/lane/inbox.h"
#include "server/lane/machine_clock.h"
#include "server/lane/pulse.h"
#include "server/lane/runtime.h"

namespace gyre {

class Lane;  // its header brings the whole core along

class LaneThread {
 public:
  // The runtime's parts must outlive this.
  LaneThread(NodeConfig config, ActorClock clock, Runtime runtime, Inbox<Input>& inbox,
             std::shared_ptr<Pulse> pulse = std::make_shared<Pulse>());
  ~LaneThread();

  // Ends once the inbox is closed and, until `patience` from then on, what is under way has ended. Returns
  // the clock's state for a clean end; nullopt when something was still under way.
  std::optional<ActorState> Join();

 private:
  static constexpr absl::Duration kIdle =
      absl::Milliseconds(200);  // how long a turn may wait without a deadline
  static constexpr absl::Duration kPatience = absl::Seconds(5);

  void Loop();
  void Turn(std::vector<Input>& inputs);
  absl::Duration UntilNextTurn();

  Runtime runtime_;
  Inbox<Input>& inbox_;
  const std::shared_ptr<Pulse> pulse_;
  const std::unique_ptr<Lane> lane_;
  std::thread thread_;
};

}  // namespace gyre
