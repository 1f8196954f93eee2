// Joins what the store knows of sizes with what the services know of calls.
#include "server/observe/partition_watch.h"

#include <algorithm>

#include "server/observe/log.h"

namespace gyre {

PartitionWatch::PartitionWatch(Metrics& metrics) {
  const auto add = [&](const std::string& name, const std::string& help, auto field) {
    const auto read = [this, field] {
      Metrics::Samples samples;
      const absl::MutexLock lock(&mutex_);
      for (const auto& [where, partition] : partitions_) {
        if ((partition.*field)() == 0) continue;
        Metrics::Labels labels = {{"keyspace", partition.keyspace()},
                                  {"token", ToString(TokenOf(partition.name()))}};
        samples.emplace_back(std::move(labels), (partition.*field)());
      }
      return samples;
    };
    metrics.AddFamily(Metrics::Kind::kGauge, name, help, read);
    metrics.AddCallback(Metrics::Kind::kGauge, name + "_max", "The highest " + name + ", or 0.", [read] {
      double most = 0;
      for (const auto& [labels, value] : read()) most = std::max(most, value);
      return most;
    });
  };
  add("gyre_partition_rows", "Rows in each of this node's largest partitions, tombstones included.",
      &v1::PartitionStats::rows);
  add("gyre_partition_bytes", "Bytes in each of this node's largest partitions.", &v1::PartitionStats::bytes);
  add("gyre_partition_fullness",
      "A large partition's size as a fraction of its limit; at 1 it refuses new keys.",
      &v1::PartitionStats::fullness);
  add("gyre_partition_calls_per_second",
      "Call rate of each hot partition: one with at least 25% of this node's calls, and at least 1,000 per "
      "second.",
      &v1::PartitionStats::calls_per_second);
}

void PartitionWatch::Look(const View& view, std::span<const LargePartition> largest, HotKeys& calls,
                          Instant now) {
  if (now - window_begun_ >= kHotWindow) FindHot(calls, now);
  std::map<Name, v1::PartitionStats> partitions;
  for (const auto& [name, rate] : hot_) partitions[name].set_calls_per_second(rate);
  for (const LargePartition& large : largest) {
    const KeyspaceSpec* const keyspace = view.Keyspace(large.place.keyspace);
    const std::string name(keyspace == nullptr ? "" : keyspace->partition.PartitionOf(large.key));
    if (name.empty()) continue;
    v1::PartitionStats& partition = partitions[{keyspace->name, name}];
    partition.set_rows(large.place.totals.rows);
    partition.set_bytes(large.place.totals.bytes);
    partition.set_fullness(large.fullness);
  }
  std::erase_if(warned_, [&](const auto& each) { return now - each.second > Seconds(3600); });
  for (auto& [name, partition] : partitions) {
    partition.set_keyspace(name.first);
    partition.set_name(name.second);
    if (partition.fullness() >= 1) {
      WarnOnce(partition, "a partition is full, and takes no new keys: delete some, or use other partitions",
               now);
    } else if (partition.fullness() >= kNearlyFull) {
      WarnOnce(
          partition,
          "a partition nears limits.partition_rows or limits.partition_bytes, where it takes no new keys",
          now);
    }
    if (partition.calls_per_second() > 0) {
      WarnOnce(partition, "a partition is hot: more nodes do not help it, but more partitions do", now);
    }
  }
  const absl::MutexLock lock(&mutex_);
  partitions_ = std::move(partitions);
}

void PartitionWatch::FindHot(HotKeys& calls, Instant now) {
  const double seconds = FractionalSeconds(now - std::exchange(window_begun_, now));
  const HotKeys::Report report = calls.Look();
  calls.Forget();
  hot_.clear();
  const double enough = std::max(kHotCalls * seconds, kHotShare * static_cast<double>(report.calls));
  for (const HotKeys::Hot& each : report.keys) {
    const auto certain = static_cast<double>(each.calls - each.too_many);
    if (!each.key.empty() && certain >= enough) hot_[{each.keyspace, each.key}] = certain / seconds;
  }
}

// Again only after an hour in which it did not hold.
void PartitionWatch::WarnOnce(const v1::PartitionStats& partition, const std::string& sentence, Instant now) {
  constexpr size_t kWarnedMax = 1024;
  if (warned_.size() == kWarnedMax ||
      !warned_.insert_or_assign({{partition.keyspace(), partition.name()}, sentence}, now).second)
    return;
  LogWarning(sentence, {{"keyspace", partition.keyspace()}, {"token", ToString(TokenOf(partition.name()))}});
}

void PartitionWatch::Tell(v1::NodeStatsReply& reply) const {
  const absl::MutexLock lock(&mutex_);
  for (const auto& [name, partition] : partitions_) *reply.add_partitions() = partition;
}

}  // namespace gyre
