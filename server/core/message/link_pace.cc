// The allowance of a link between regions, from the delay of its probes.
#include "server/core/message/link_pace.h"

#include <algorithm>

namespace gyre {
namespace {

constexpr Duration kPacePeriod = Millis(250);
constexpr Duration kCarefulFor = Seconds(15);
constexpr Duration kQueueStandsAfter = Seconds(5);
constexpr Duration kRouteChangedAfter = Seconds(20);
constexpr Duration kLinkIdleAfter = Seconds(3);
constexpr Duration kLinkLateAfter = Seconds(1);
constexpr Duration kBackloggedAfter = Seconds(5);
constexpr Duration kShortQueue = Millis(100);
constexpr Duration kLongQueue = Millis(250);
constexpr size_t kAllowanceMin = 2 << 10;
constexpr size_t kAllowanceFirst = 64 << 10;
constexpr size_t kBytesAroundRow = 32;

}  // namespace

LinkPace::LinkPace() : allowance_(kAllowanceFirst) {}

bool LinkPace::Advance(Instant now) {
  if (now < period_end_) return false;
  if (now < period_end_ + kLinkIdleAfter) {
    Resize(now);
  } else {  // What was measured is out of date, and the last probe may be lost.
    allowance_ = kAllowanceFirst;
    round_trip_ = distance_.value_or(Duration());
    unanswered_since_.reset();
  }
  spent_ = 0;
  refused_ = wanted_ = false;
  period_end_ = now + kPacePeriod;
  if (!unanswered_since_) unanswered_since_ = now;
  return true;
}

void LinkPace::Resize(Instant now) {
  if (refused_) {
    if (!refused_at_ || now > *refused_at_ + kLinkIdleAfter) refusing_since_ = now;
    refused_at_ = now;
  }
  if (IsFull(now)) {
    allowance_ = std::max(kAllowanceMin, std::min(allowance_, std::max(spent_, allowance_ / 2)) * 3 / 4);
    careful_until_ = now + kCarefulFor;
  } else if (Queue(now) < kShortQueue && (refused_ || wanted_)) {
    allowance_ += kAllowanceMin + allowance_ / (now < careful_until_ ? 8 : 2);
  }
}

// A link keeps its order, so earlier probes are answered or lost.
void LinkPace::ProbeAnswered(Instant now, Instant sent_at) {
  if (!unanswered_since_ || sent_at < *unanswered_since_) return;
  const Instant last_sent_at = period_end_ - kPacePeriod;
  unanswered_since_.reset();
  if (sent_at < last_sent_at) unanswered_since_ = std::min(last_sent_at, sent_at + kPacePeriod);
  round_trip_ = now - sent_at;
  LearnDistance(now);
}

// A queue that stands looks like a longer route. If it passed for one, the next queue would grow on top of
// it. So the allowance shrinks first (IsFull), and only a delay that outlasts this counts as distance.
void LinkPace::LearnDistance(Instant now) {
  distance_ = std::min(distance_.value_or(round_trip_), round_trip_);
  quickest_since_ = std::min(quickest_since_.value_or(round_trip_), round_trip_);
  if (round_trip_ >= *distance_ + kShortQueue) {
    if (now < drained_at_ + kRouteChangedAfter) return;
    distance_ = quickest_since_;
  }
  drained_at_ = now;
  quickest_since_.reset();
}

bool LinkPace::Admits() {
  refused_ = spent_ >= allowance_;
  return !refused_;
}

void LinkPace::Spend(size_t row_bytes) { spent_ += row_bytes + kBytesAroundRow; }

Duration LinkPace::Lag(Instant now) const {
  return std::max(round_trip_, now - unanswered_since_.value_or(now));
}

Duration LinkPace::Queue(Instant now) const { return Lag(now) - distance_.value_or(Duration()); }

bool LinkPace::IsFull(Instant now) const {
  const bool stands = quickest_since_ && now >= drained_at_ + kQueueStandsAfter;
  return stands || Queue(now) > kLongQueue;
}

bool LinkPace::IsLate(Instant now) const { return Lag(now) > kLinkLateAfter; }

bool LinkPace::IsBacklogged(Instant now) const {
  return refused_at_ && now <= *refused_at_ + kLinkIdleAfter &&
         *refused_at_ >= refusing_since_ + kBackloggedAfter;
}

}  // namespace gyre
