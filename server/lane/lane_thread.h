// The thread that drives a lane: drain the inbox, take a turn, again.
#pragma once

#include <absl/time/time.h>
#include <algorithm>
#include <functional>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "server/lane/inbox.h"
#include "server/lane/lane.h"
#include "server/lane/machine_clock.h"
#include "server/lane/pulse.h"
#include "server/lane/thread_name.h"

namespace gyre {

class LaneThread {
 public:
  // The runtime's parts must outlive this.
  LaneThread(Node::Config config, ActorClock clock, Runtime runtime, Inbox<Input>& inbox,
             std::shared_ptr<Pulse> pulse = std::make_shared<Pulse>())
      : runtime_(runtime),
        inbox_(inbox),
        pulse_(std::move(pulse)),
        lane_(std::move(config), std::move(clock), runtime),
        thread_([this] { Loop(); }) {}
  ~LaneThread() { Join(); }

  // Ends once the inbox is closed and, until `patience` from then on, what is under way has ended. Returns
  // the clock's state for a clean end; nullopt when something was still under way.
  std::optional<ActorState> Join() {
    if (thread_.joinable()) thread_.join();
    if (!lane_.idle()) return std::nullopt;
    return lane_.node().CleanState();
  }

 private:
  static constexpr absl::Duration kIdle =
      absl::Milliseconds(200);  // how long a turn may wait without a deadline
  static constexpr absl::Duration kPatience = absl::Seconds(5);

  void Loop() {
    NameThisThread("lane");
    std::vector<Input> inputs;
    pulse_->Beat();
    while (inbox_.Drain(NextTurn(), inputs)) Turn(inputs);
    inputs.push_back(Drain{});
    const absl::Time give_up = absl::Now() + kPatience;
    Turn(inputs);
    while (!lane_.idle() && absl::Now() < give_up) {
      inbox_.DrainLate(std::min(NextTurn(), give_up), inputs);
      Turn(inputs);
    }
    pulse_->Pause();
  }

  void Turn(std::vector<Input>& inputs) {
    lane_.Turn(inputs);
    pulse_->Beat();
  }

  absl::Time NextTurn() {
    const std::optional<Micros> due = lane_.next_deadline();
    if (!due) return absl::Now() + kIdle;
    const Micros wait = *due - runtime_.clock.Read().steady;
    return absl::Now() + std::min(absl::Microseconds(wait.value), kIdle);
  }

  Runtime runtime_;
  Inbox<Input>& inbox_;
  const std::shared_ptr<Pulse> pulse_;
  Lane lane_;
  std::thread thread_;
};

}  // namespace gyre
