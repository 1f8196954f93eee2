// The usual latency, and the verdict on a run of slow answers.
#include "client/sdk/transport/failover/slow_answers.h"

#include <utility>

namespace gyre {
inline namespace sdk_v1 {

void SlowAnswers::BatchAnswered(TimePoint now) {
  const TimePoint::duration latency = std::exchange(fastest_, TimePoint::duration::max());
  if (latency == TimePoint::duration::max()) return;
  // The late answers of an ejected node must not become the usual latency.
  if (health_.IsEjected(node_, access_, now)) return;
  usual_.IsSlow(latency) ? NoteSlow(now) : NoteFast(latency, now);
}

void SlowAnswers::NoteFast(TimePoint::duration latency, TimePoint now) {
  score_ = std::max(score_ - 1, 0);
  const TimePoint::duration old = usual_.value.load(std::memory_order_relaxed);
  usual_.value.store(old == UsualLatency::kToBeLearned ? latency : old + (latency - old) / 16,
                     std::memory_order_relaxed);
  usual_.last_fast_at.store(now, std::memory_order_relaxed);
}

void SlowAnswers::NoteSlow(TimePoint now) {
  const bool follows_other = usual_.last_slow_node.exchange(node_) != node_;
  if (++score_ == 1) {
    slow_since_ = now;
    others_were_slow_ = false;
    return;
  }
  others_were_slow_ |= follows_other;
  if (score_ < kScoreMin || now - slow_since_ < kLasting) return;
  score_ = 0;
  if (!others_were_slow_ || usual_.last_fast_at.load() > slow_since_)
    health_.Eject(node_, access_, NodeHealth::Evidence::kSlow, now);
  usual_.value = UsualLatency::kToBeLearned;
}

}  // namespace sdk_v1
}  // namespace gyre
