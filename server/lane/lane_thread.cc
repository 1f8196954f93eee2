// The loop of a lane's thread.
#include "server/lane/lane_thread.h"

#include <algorithm>
#include <utility>

#include "server/lane/lane.h"
#include "server/lane/thread_name.h"
#include "storage/time/steady_now.h"

namespace gyre {

LaneThread::LaneThread(NodeConfig config, ActorClock clock, Runtime runtime, Inbox<Input>& inbox,
                       std::shared_ptr<Pulse> pulse)
    : runtime_(runtime),
      inbox_(inbox),
      pulse_(std::move(pulse)),
      lane_(std::make_unique<Lane>(std::move(config), clock, runtime)),
      thread_([this] { Loop(); }) {}

LaneThread::~LaneThread() { Join(); }

std::optional<ActorState> LaneThread::Join() {
  if (thread_.joinable()) thread_.join();
  if (!lane_->idle()) return std::nullopt;
  return lane_->node().CleanState();
}

void LaneThread::Loop() {
  NameThisThread("lane");
  std::vector<Input> inputs;
  pulse_->Beat();
  while (inbox_.Drain(UntilNextTurn(), inputs)) Turn(inputs);
  inputs.push_back(Drain{});
  const absl::Time give_up = SteadyNow() + kPatience;
  Turn(inputs);
  while (!lane_->idle() && SteadyNow() < give_up) {
    inbox_.DrainLate(std::min(UntilNextTurn(), give_up - SteadyNow()), inputs);
    Turn(inputs);
  }
  pulse_->Pause();
}

void LaneThread::Turn(std::vector<Input>& inputs) {
  lane_->Turn(inputs);
  pulse_->Beat();
}

absl::Duration LaneThread::UntilNextTurn() {
  const std::optional<Micros> due = lane_->next_deadline();
  if (!due) return kIdle;
  const Micros wait = *due - runtime_.clock.Read().steady;
  return std::min(absl::Microseconds(wait.value), kIdle);
}

}  // namespace gyre
