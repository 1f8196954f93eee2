// How far shares are from the best ones. Internal to the `balanced` allocator.
#pragma once

#include <numeric>
#include <span>
#include <vector>

#include "ring/balance/token_board.h"

namespace gyre {

// The sum of (share - best)^2 / best is what an allocation keeps small: a tenth too much weighs as heavily on
// a large member as on so many small ones.
class Unevenness {
 public:
  // REQUIRES: `best` outlives this.
  explicit Unevenness(std::span<const Units> best)
      : best_(best), all_(std::accumulate(best.begin(), best.end(), Units{0})) {
    for (const Units share : best) {
      scale_.push_back(share == 0 ? 0 : static_cast<Units>(UnitsSquared{all_} * kScale / share));
    }
  }

  std::span<const Units> best() const { return best_; }

  // What a member adds to it with such a share.
  UnitsSquared Of(MemberIndex member, Units share) const {
    const UnitsSquared off = share - best_[member];
    return ((off * off) >> kPositionBitsPerUnit) * scale_[member];
  }
  // By how much off^2 / best falls when `off` falls by `width`.
  UnitsSquared Relief(MemberIndex member, Units off, Units width) const {
    return ((UnitsSquared{width} * (2 * off - width)) >> kPositionBitsPerUnit) * scale_[member];
  }
  // By how much it falls when so much goes from a member to one that is less full by so many thousandths of
  // the best.
  UnitsSquared Worth(Units width, Units thousandths) const {
    return ((UnitsSquared{width} * all_) >> kPositionBitsPerUnit) * UnitsSquared{2 * kScale} * thousandths /
           1000;
  }

 private:
  static constexpr Units kScale = 256;

  const std::span<const Units> best_;
  const Units all_;
  std::vector<Units> scale_;  // by member
};

}  // namespace gyre
