// How far another region is behind this node's writes.
//
// E1 cannot know the age of the oldest write that the west lacks, because hints carry no time. But it knows
// when the west last had everything: the west could be reached, and E1 held no hints for it. The west also
// has every write below the stable cut. The lag counts from the later of these two times, so it errs on the
// high side. Only writes that are still in flight are left out.
//
// If E2 is down, it may hold hints of which E1 knows nothing. So E1's lag grows meanwhile, as an upper bound.
//
// A value without a clock. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace gyre {

class RegionLag {
 public:
  // Times are milliseconds since 1970.
  struct Sample {
    uint64_t now_ms = 0;
    // The region cannot be reached, hints wait for its members that are up, or a sender is down.
    bool owed = false;
    uint64_t stable_cut_ms = 0;  // 0: there is none yet
    uint64_t hints_refused = 0;  // since the node started
    uint64_t senders_lost = 0;   // that are given up, refilling, or removed while they are down
  };

  // Returns the lag in milliseconds. It is as exact as the samples are frequent.
  uint64_t Observe(const Sample& sample) {
    // A write whose hint was refused or lost crosses only by anti-entropy, which only the stable cut shows.
    if (sample.hints_refused > std::exchange(hints_refused_, sample.hints_refused) && sample.owed)
      refused_at_ms_ = sample.now_ms;
    if (sample.senders_lost > std::exchange(senders_lost_, sample.senders_lost))
      refused_at_ms_ = sample.now_ms;
    complete_at_ms_ = std::max(complete_at_ms_, sample.stable_cut_ms);
    if (!sample.owed && refused_at_ms_ <= sample.stable_cut_ms) complete_at_ms_ = sample.now_ms;
    if (first_ms_ == 0) first_ms_ = sample.now_ms;
    return sample.now_ms - std::min(sample.now_ms, complete_at_ms_ == 0 ? first_ms_ : complete_at_ms_);
  }

 private:
  uint64_t first_ms_ = 0;
  uint64_t complete_at_ms_ = 0;  // 0: not known
  uint64_t refused_at_ms_ = 0;
  uint64_t hints_refused_ = 0;
  uint64_t senders_lost_ = 0;
};

}  // namespace gyre
