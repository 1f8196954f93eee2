// Reports the partitions that are too large or too hot. A name is part of a key, so the log and the metrics
// show only tokens. Operators who ask get the names.
#pragma once

#include <absl/synchronization/mutex.h>
#include <map>
#include <span>
#include <string>
#include <utility>

#include "proto/admin.pb.h"
#include "server/core/base/time.h"
#include "server/entry/hot_keys.h"
#include "server/observe/metrics.h"
#include "storage/store/store.h"

namespace gyre {

// Threads: Look from one, all else from any. The metrics must not be read after it is gone.
class PartitionWatch {
 public:
  static constexpr double kNearlyFull = 0.8;
  // Hot is one that gets so many calls a second, and such a share of all that this node gets, for so long.
  static constexpr double kHotCalls = 1000;
  static constexpr double kHotShare = 0.25;
  static constexpr Duration kHotWindow = Seconds(5);

  explicit PartitionWatch(Metrics& metrics);

  // To be called about twice a second. Takes what `calls` has counted.
  void Look(const View& view, std::span<const LargePartition> largest, HotKeys& calls, Instant now);
  void Tell(v1::NodeStatsReply& reply) const;

 private:
  using Name = std::pair<std::string, std::string>;  // keyspace, partition

  void FindHot(HotKeys& calls, Instant now);
  void WarnOnce(const v1::PartitionStats& partition, const std::string& sentence, Instant now);

  Instant window_begun_;
  std::map<Name, double> hot_;
  std::map<std::pair<Name, std::string>, Instant> warned_;  // of what, and when it last held
  mutable absl::Mutex mutex_;
  std::map<Name, v1::PartitionStats> partitions_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre
