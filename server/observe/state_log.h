// Log lines about states of the core that matter to an operator. Each is logged once, when it begins or ends.
#pragma once

#include <cstdint>
#include <map>
#include <spdlog/spdlog.h>
#include <utility>

#include "server/lane/node_numbers.h"

namespace gyre {

// For one thread, which calls Look about once a second.
class StateLog {
 public:
  void Look(const NodeNumbers& numbers) {
    const bool clock_was_off = std::exchange(clock_was_off_, numbers.clock_is_off);
    if (numbers.clock_is_off && !clock_was_off) {
      spdlog::warn(
          "this node's clock differs by {} ms from the median of the members' clocks, more than "
          "limits.clock_drift_ms: other nodes coordinate its writes until you correct the clock",
          numbers.clock_offset_ms);
    }
    if (!numbers.clock_is_off && clock_was_off) spdlog::info("this node's clock is right again");
    if (!std::exchange(cut_was_ahead_, numbers.cut_ahead_ms > 0) && numbers.cut_ahead_ms > 0) {
      spdlog::error(
          "the stable cut is {} s in the future: all clocks have been ahead, or they are behind now. Until "
          "they reach this garbage-collection watermark, deleted keys stay on disk, and time stands still in "
          "linearizable keyspaces, so no lock expires. Check the clocks, and see docs/operating/clocks.md",
          numbers.cut_ahead_ms / 1000);
    }
    if (!std::exchange(was_closed_, numbers.closed) && numbers.closed) {
      spdlog::error(
          "some linearizable keys are unavailable: too many of their replicas have lost their stores, so the "
          "latest values are not known. Bring those stores back, or continue without them: gyre cluster "
          "accept-loss");
    }
    if (std::exchange(was_filling_, numbers.filling) && !numbers.filling)
      spdlog::info("the refill is complete: this node has caught up with the other replicas");
    LookAtHints(*numbers.hints);
  }

 private:
  // Under load, hints for a slow replica come and go all the time, which is not worth a line.
  static constexpr uint64_t kLooksOfAnOutage = 3;

  struct HeldHints {
    uint64_t delivered_before = 0;
    uint64_t looks = 0;
  };

  void LookAtHints(const NodeNumbers::Hints& hints) {
    for (const auto& [target, stats] : hints) {
      if (stats.hints > 0) ++held_.try_emplace(target, HeldHints{stats.delivered}).first->second.looks;
    }
    std::erase_if(held_, [&](const auto& entry) {
      const auto& [target, held] = entry;
      const auto found = hints.find(target);
      const HintStats stats = found == hints.end() ? HintStats{} : found->second;
      if (stats.hints > 0) return false;
      if (held.looks < kLooksOfAnOutage) return true;
      if (stats.delivered > held.delivered_before) {
        spdlog::info("this node holds no more hints (missed writes) for node {}; delivered: {}",
                     ToString(target), stats.delivered - held.delivered_before);
      } else {
        spdlog::info("this node has discarded its hints (missed writes) for node {}", ToString(target));
      }
      return true;
    });
  }

  std::map<NodeId, HeldHints> held_;  // by the node that they are for
  bool was_filling_ = false;
  bool clock_was_off_ = false;
  bool cut_was_ahead_ = false;
  bool was_closed_ = false;
};

}  // namespace gyre
