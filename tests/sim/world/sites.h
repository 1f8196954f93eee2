// The links between regions. All nodes of the east share one wire to the west, and one back.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "tests/sim/world/wire.h"

namespace gyre::sim {

class Sites {
 public:
  // One way, between any two regions. Distance is no fault, so this never ends.
  void SetDelay(Duration delay) { delay_ = delay; }
  Duration delay() const { return delay_; }
  Wire& wire(const std::string& from, const std::string& to) { return wires_[{from, to}]; }
  void EndRateLimits() { wires_.clear(); }

  // What the distance adds to a control message. Those are small, and do not queue behind rows.
  Duration Distance(const std::string& from, const std::string& to) const {
    return from == to ? Duration() : delay_;
  }
  // What the distance and the queue add to a batch that is sent `now`.
  Duration Carry(Instant now, const std::string& from, const std::string& to,
                 const std::vector<Message>& batch) {
    return from == to ? Duration() : delay_ + wire(from, to).Carry(now, batch);
  }

 private:
  Duration delay_ = {};
  std::map<std::pair<std::string, std::string>, Wire> wires_;
};

}  // namespace gyre::sim
