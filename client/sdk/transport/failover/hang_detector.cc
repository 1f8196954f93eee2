// The transitions of a HangDetector.
#include "client/sdk/transport/failover/hang_detector.h"

#include <algorithm>

namespace gyre {
inline namespace sdk_v1 {

void HangDetector::OtherNodeAnswered(TimePoint now, Episode episode) {
  if (state_ != State::kOverdue || episode != episode_) return;
  other_took_ = now - since_;
  Enter(State::kSuspected, now);
}

TimePoint HangDetector::due(Duration patience) const {
  switch (state_) {
    case State::kResponsive:
      return since_ + patience;
    case State::kPinged:
      return since_ + patience + allowance_;
    case State::kSuspected:  // If the other node was slow too, this one's answer may be just behind it.
      return since_ + std::min(other_took_, patience);
    case State::kOverdue:
    case State::kHung:
      break;
  }
  return TimePoint::max();
}

HangDetector::Action HangDetector::Advance(TimePoint now, Duration patience) {
  if (now < due(patience)) return Action::kNone;
  if (state_ == State::kResponsive) {
    ++episode_;
    Enter(State::kPinged, now);
    return Action::kPingNode;
  }
  if (state_ == State::kPinged) {
    Enter(State::kOverdue, now);
    return Action::kPingOthers;
  }
  Enter(State::kHung, now);
  return Action::kFailOver;
}

}  // namespace sdk_v1
}  // namespace gyre
