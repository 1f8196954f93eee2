// How many lines of one kind may go to the log: what is told by the thousand hides what else there is.
#pragma once

#include <absl/time/time.h>

namespace gyre {

// NOT thread-safe.
class LineBudget {
 public:
  explicit LineBudget(int lines_per_second) : per_second_(lines_per_second) {}

  // Whether one more may be written at `now`. Times that run backwards begin a new second, too.
  bool Take(absl::Time now) {
    if (now >= begun_ + absl::Seconds(1) || now < begun_) {
      begun_ = now;
      taken_ = 0;
    }
    if (taken_ >= per_second_) return false;
    ++taken_;
    return true;
  }

 private:
  const int per_second_;
  absl::Time begun_ = absl::InfinitePast();
  int taken_ = 0;
};

}  // namespace gyre
