// What a node remembers of its metrics: the last hour, and since when each condition holds.
#pragma once

#include <absl/synchronization/mutex.h>
#include <map>
#include <optional>
#include <string>

#include "client/console/history.h"
#include "server/core/base/time.h"
#include "server/observe/metrics.h"

namespace gyre {

// In memory only. Threads: Look and Restart from one, Tell from any.
class Recorder {
 public:
  // To be called about twice a second.
  void Look(const Metrics& metrics, Now now);
  // The counters begin at 0 again: the node has begun anew.
  void Restart() { point_at_.reset(); }

  // Fills `history` and `lasting_ms`.
  void Tell(const v1::NodeStatsRequest& request, Now now, v1::NodeStatsReply& reply) const;

 private:
  struct Rise {
    double total = 0;
    std::optional<Instant> at;
  };

  using Totals = std::map<std::string, double>;  // by series

  void AddPoint(const Metrics& metrics, Instant begun, Now now);
  void Note(const std::string& condition, bool holds, Instant since);

  std::optional<Now> point_at_;
  Totals totals_;                      // at that moment
  std::map<std::string, Rise> rises_;  // by condition: when its counter last rose
  mutable absl::Mutex mutex_;
  History history_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, Instant> since_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre
