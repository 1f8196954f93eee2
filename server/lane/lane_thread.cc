// The loop of a lane's thread.
#include "server/lane/lane_thread.h"

#include <algorithm>
#include <utility>

#include "server/lane/lane.h"
#include "server/lane/machine_clock.h"
#include "server/lane/thread_name.h"

namespace gyre {

LaneThread::LaneThread(NodeConfig config, ActorClock clock, Runtime runtime, LaneInbox& inbox,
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
  LaneInbox::NextTurn next = {.within = lane_->next_deadline() ? Duration() : kIdle};
  while (inbox_.Drain(next.within, inputs, next.may_be_borrowed ? this : nullptr)) next = TakeOwnTurn(inputs);
  inputs.push_back(Drain{});
  const Instant give_up = SteadyInstant() + kPatience;
  next = TakeOwnTurn(inputs);
  while (!lane_->idle() && SteadyInstant() < give_up) {
    inbox_.DrainLate(std::min(next.within, give_up - SteadyInstant()), inputs);
    next = TakeOwnTurn(inputs);
  }
  pulse_->Pause();
}

// One comes at least every kIdle, and waits for a borrowed turn to end. So its beat vouches for those, too.
LaneInbox::NextTurn LaneThread::TakeOwnTurn(std::vector<Input>& inputs) {
  if (std::exchange(was_borrowed_, false)) timer_paused_until_ = runtime_.clock.Read().steady + kTimerPause;
  const LaneInbox::NextTurn next = Turn(inputs);
  pulse_->Beat();
  return next;
}

LaneInbox::NextTurn LaneThread::TakeBorrowedTurn(std::vector<Input>& inputs) {
  was_borrowed_ = true;
  return Turn(inputs);
}

LaneInbox::NextTurn LaneThread::Turn(std::vector<Input>& inputs) {
  const Instant begun = runtime_.clock.Read().steady;
  const size_t count = inputs.size();
  lane_->Turn(inputs);
  const bool small =
      count <= LaneInbox::kBorrowedInputsMax && lane_->node().calls_in_flight() <= kCallsOfSmallTurnMax;
  small_turns_ = small ? small_turns_ + 1 : 0;

  const std::optional<Instant> due = lane_->next_deadline();
  if (due && *due <= begun) return {};  // the turn has left work undone
  const Duration within = due ? std::max(*due, timer_paused_until_) - runtime_.clock.Read().steady : kIdle;
  return {.within = std::min(within, kIdle),
          .may_be_borrowed = small_turns_ >= kSmallTurnsToLend && !runtime_.network.HasBacklog()};
}

}  // namespace gyre
