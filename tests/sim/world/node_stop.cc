// The orderly stop of a simulated node.
#include <utility>

#include "tests/sim/world/node.h"

namespace gyre::sim {

void SimNode::StopInOrder(Duration notice, std::function<void()> ended) {
  world_.Trace(name_, [] { return "is told to stop"; });
  Push(AnnounceStop{});
  world_.In(notice, [this, life = life_, ended = std::move(ended)] {
    if (!alive() || life != life_) return;
    Push(Drain{});
    AwaitIdle(world_.now() + Seconds(5), ended);
  });
}

// After a clean end the next life goes on as the same writer, which is right only if no write was cut off.
void SimNode::AwaitIdle(Instant deadline, std::function<void()> ended) {
  world_.In(Millis(5), [this, life = life_, deadline, ended = std::move(ended)] {
    if (!alive() || life != life_) return;
    const bool idle = inbox_.empty() && lane_->idle();
    if (!idle && !healed_ && world_.now() < deadline) return AwaitIdle(deadline, ended);
    if (idle) Write({.actor = lane_->node().CleanState()}).IgnoreError();
    world_.Add(Count::kOrderlyStops);
    ended();
  });
}

}  // namespace gyre::sim
