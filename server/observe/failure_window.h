// Whether too many of a node's calls have failed in the last ten seconds.
//
// The history's points begin at multiples of ten seconds, so a burst of errors may be split between two of
// them, and exceed the limit in neither. This window slides instead. Not thread-safe.
#pragma once

#include <algorithm>
#include <deque>

#include "server/core/base/time.h"

namespace gyre {

// The limit of the alert GyreCallsFail, for rates per second. A few mistyped commands stay below it.
inline bool TooManyCallsFail(double errors, double calls) { return errors > std::max(0.5, calls / 20); }

class FailureWindow {
 public:
  // Takes the totals of failed calls and of all calls. Keeps ten seconds of these samples.
  bool Exceeded(Micros now, double errors, double calls) {
    samples_.push_back({now, errors, calls});
    while (now - samples_.front().at > Seconds(kSeconds)) samples_.pop_front();
    const Sample& first = samples_.front();
    return TooManyCallsFail((errors - first.errors) / kSeconds, (calls - first.calls) / kSeconds);
  }

 private:
  static constexpr int kSeconds = 10;
  struct Sample {
    Micros at;
    double errors = 0;
    double calls = 0;
  };
  std::deque<Sample> samples_;
};

}  // namespace gyre
