// The allowance of a link between regions, from the delay of its probes.
#include "server/core/message/link_pace.h"

#include <algorithm>
#include <utility>

namespace gyre {
namespace {

constexpr Micros kPacePeriod = Millis(250);
constexpr Micros kPaceStretch = Seconds(15);
constexpr Micros kLinkIdleAfter = Seconds(3);
constexpr Micros kLinkLateAfter = Seconds(1);
constexpr Micros kBackloggedAfter = Seconds(5);
constexpr Micros kShortQueue = Millis(100);
constexpr Micros kLongQueue = Millis(250);
constexpr size_t kAllowanceMin = 2 << 10;
constexpr size_t kAllowanceFirst = 64 << 10;
constexpr size_t kBytesAroundRow = 32;

}  // namespace

LinkPace::LinkPace() : allowance_(kAllowanceFirst) {}

bool LinkPace::Advance(Micros now) {
  if (now < period_end_) return false;
  if (now < period_end_ + kLinkIdleAfter) {
    Resize(now);
  } else {  // What was measured is out of date, and the last probe may be lost.
    allowance_ = kAllowanceFirst;
    round_trip_ = quickest_.value_or(Micros{});
    unanswered_since_.reset();
  }
  spent_ = 0;
  refused_ = false;
  period_end_ = now + kPacePeriod;
  if (!unanswered_since_) unanswered_since_ = now;
  return true;
}

void LinkPace::Resize(Micros now) {
  if (refused_) {
    if (!refused_at_ || now > *refused_at_ + kLinkIdleAfter) refusing_since_ = now;
    refused_at_ = now;
  }
  const Micros queue = Lag(now) - Earlier(quickest_, quickest_before_).value_or(Micros{});
  if (queue > kLongQueue) {
    allowance_ = std::max(kAllowanceMin, std::min(allowance_, std::max(spent_, allowance_ / 2)) * 3 / 4);
    careful_until_ = now + kPaceStretch;
  } else if (queue < kShortQueue && refused_) {
    allowance_ += kAllowanceMin + allowance_ / (now < careful_until_ ? 8 : 2);
  }
}

// A link keeps its order, so earlier probes are answered or lost.
void LinkPace::ProbeAnswered(Micros now, Micros sent_at) {
  if (!unanswered_since_ || sent_at < *unanswered_since_) return;
  const Micros last_sent_at = period_end_ - kPacePeriod;
  unanswered_since_.reset();
  if (sent_at < last_sent_at) unanswered_since_ = std::min(last_sent_at, sent_at + kPacePeriod);
  round_trip_ = now - sent_at;
  if (now >= stretch_end_) {
    quickest_before_ = std::exchange(quickest_, std::nullopt);
    stretch_end_ = now + kPaceStretch;
  }
  quickest_ = Earlier(quickest_, round_trip_);
}

bool LinkPace::Admits() {
  refused_ = spent_ >= allowance_;
  return !refused_;
}

void LinkPace::Spend(size_t row_bytes) { spent_ += row_bytes + kBytesAroundRow; }

Micros LinkPace::Lag(Micros now) const {
  return std::max(round_trip_, now - unanswered_since_.value_or(now));
}

bool LinkPace::IsLate(Micros now) const { return Lag(now) > kLinkLateAfter; }

bool LinkPace::IsBacklogged(Micros now) const {
  return refused_at_ && now <= *refused_at_ + kLinkIdleAfter &&
         *refused_at_ >= refusing_since_ + kBackloggedAfter;
}

}  // namespace gyre
