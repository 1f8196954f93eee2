// The leaves whose Merkle hashes have differed in one comparison, and when to look at them again.
//
// A write in flight makes a leaf differ for a moment. Comparing rows is expensive, so the hashes get a second
// look first. A leaf with a partition is very expensive, and differs whenever any write to it is in flight.
// So it gets many quick looks, called glances, until it is equal once.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "server/core/repair/exchange/survey.h"

namespace gyre {

class SuspectLeaves {
 public:
  // `spans_regions`: the comparisons that this one waits for take longer. `far`: so does each glance.
  SuspectLeaves(bool looked_twice, bool spans_regions, bool far)
      : looks_max_(spans_regions ? 6 * kLooksMax : kLooksMax),
        glance_cost_(far ? 8 : 1),
        looks_(looked_twice ? 1 : 0) {}

  void Add(const peer::Slice& leaf) { leaves_.push_back(leaf); }
  const std::vector<peer::Slice>& leaves() const { return leaves_; }
  bool looked_twice() const { return looks_ > 0; }
  // Set while the comparison waits for the next look.
  std::optional<Instant> look_at() const { return look_at_; }
  // Ends that wait.
  std::vector<peer::Slice> Take() {
    look_at_.reset();
    return std::exchange(leaves_, {});
  }

  // These two begin a wait, or return false if there have been too many.
  bool LookLater(Instant now) {
    if (++looks_ > looks_max_) return false;
    look_at_ = now + RangeSurvey::kSecondLook;
    return true;
  }
  bool GlanceLater(Instant now) {
    if (std::exchange(leaves_at_last_glance_, leaves_.size()) != leaves_.size())
      glances_allowed_ = std::min(glances_ + kVainGlancesMax, kGlancesMax);
    glances_ += glance_cost_;
    if (glances_ > glances_allowed_) return false;
    look_at_ = now + kGlance;
    return true;
  }

 private:
  static constexpr int kLooksMax = 10;  // Further looks happen while a node compares rows with another peer.
  static constexpr Duration kGlance = Millis(10);
  static constexpr int kVainGlancesMax = 32;  // So many in a row may clear no leaf.
  static constexpr int kGlancesMax = 256;

  std::vector<peer::Slice> leaves_;
  std::optional<Instant> look_at_;
  const int looks_max_;
  const int glance_cost_;
  int looks_;
  int glances_ = 0;
  int glances_allowed_ = 0;
  size_t leaves_at_last_glance_ = 0;
};

}  // namespace gyre
