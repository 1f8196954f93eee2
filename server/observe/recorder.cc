// Which series and conditions there are, and how each follows from the metrics.
#include "server/observe/recorder.h"

#include <algorithm>
#include <utility>

#include "server/observe/partition_watch.h"

namespace gyre {
namespace {

struct Named {
  const char* name;
  const char* metric;
};

// Conditions that hold while a gauge is above 0.
constexpr Named kStates[] = {
    {"writes_refused", "gyre_writes_refused"},
    {"disk_low", "gyre_disk_is_low"},
    {"filling", "gyre_filling"},
    {"foreign_seed", "gyre_seeds_in_other_clusters"},
    {"foreign_greeting", "gyre_greeted_by_other_cluster"},
    {"take_over_ignored", "gyre_take_over_ignored"},
    {"clock_off", "gyre_clock_is_off"},
    {"clock_unverified", "gyre_clock_is_unverified"},
    {"cut_ahead", "gyre_stable_cut_ahead_seconds"},
    {"writes_slowed", "gyre_store_writes_slowed"},
    {"compactions_stopped", "gyre_store_compactions_stopped"},
    {"unequal", "gyre_repair_unequal_ranges"},
    {"cut_blocked", "gyre_stable_cut_blockers"},
    {"hints_held", "gyre_hints_held"},
    {"region_behind", "gyre_region_lag_seconds"},  // That metric relies on being read this often.
    {"moving", "gyre_moving"},
    {"rebalance_blocked", "gyre_rebalance_blocked"},
    {"paused", "gyre_moves_paused"},
    {"partition_hot", "gyre_partition_calls_per_second_max"},
};

// Conditions that hold for so long after a counter rose.
constexpr std::pair<Named, Duration> kEvents[] = {
    {{"damage", "gyre_store_damage_total"}, Seconds(3600)},
    {{"healed", "gyre_rows_healed_total"}, Seconds(86400)},
    {{"commit_failures", "gyre_commit_failures_total"}, Seconds(300)},
    {{"hints_refused", "gyre_hints_refused_total"}, Seconds(600)},
    {{"certificate_refused", "gyre_certificate_reload_failures_total"}, Seconds(600)},
    {{"fetching", "gyre_move_keys_received_total"}, Seconds(60)},
};

constexpr Named kRates[] = {
    {"errors/RESOURCE_EXHAUSTED", "gyre_calls_refused_total"},  // these two never reach the lane
    {"errors/PERMISSION_DENIED", "gyre_calls_denied_total"},   {"slow", "gyre_slow_requests_total"},
    {"hints_delivered", "gyre_hints_delivered_total"},         {"repaired", "gyre_repair_records_sent_total"},
    {"moved_bytes", "gyre_move_received_bytes_total"},
};

constexpr Named kLevels[] = {
    {"least/disk_free", "gyre_disk_free_bytes"},    {"store_bytes", "gyre_store_bytes"},
    {"occupied_bytes", "gyre_disk_occupied_bytes"}, {"hints_held", "gyre_hints_held"},
    {"collectible", "gyre_collectible_rows"},
};

// Of all series that are rates. This reads a file for each thread, so it is too costly for every look.
std::map<std::string, double> TotalsOf(const Metrics& metrics) {
  std::map<std::string, double> totals;
  for (const auto& [series, metric] : kRates) totals[series] = metrics.Sum(metric);
  totals["errors/RESOURCE_EXHAUSTED"] += metrics.Sum("gyre_keyspace_calls_refused_total");
  for (const auto& [labels, value] : metrics.Read("gyre_requests_total")) {
    if (value == 0) continue;  // Most pairs of an operation and a code never occur.
    totals["calls/" + labels.at("operation")] += value;
    // ABORTED is the refusal that a caller has asked for, with a condition or a bound.
    if (labels.at("code") != "OK" && labels.at("code") != "ABORTED")
      totals["errors/" + labels.at("code")] += value;
  }
  // Buckets and not percentiles, for those of several nodes cannot be combined. Failed calls are left out:
  // a cluster that refuses every call at once would look fast.
  for (const auto& [labels, value] : metrics.Read("gyre_successful_request_seconds")) {
    const bool writes = labels.at("operation") == "put" || labels.at("operation") == "delete" ||
                        labels.at("operation") == "add";
    totals[(writes ? "write_seconds/" : "read_seconds/") + labels.at("bucket")] += value;
  }
  for (const auto& [labels, value] : metrics.Read("gyre_thread_busy_seconds_total")) {
    totals["most/busy/" + labels.at("thread")] = value;
  }
  return totals;
}

double SumOfSeries(const auto& series, std::string_view prefix) {
  double sum = 0;
  for (const auto& [name, value] : series) sum += name.starts_with(prefix) ? value : 0;
  return sum;
}

}  // namespace

void Recorder::Look(const Metrics& metrics, Now now) {
  for (const auto& [condition, metric] : kStates) Note(condition, metrics.Sum(metric) > 0, now.steady);
  Note("undisturbed", metrics.Sum("gyre_stable_cut_is_suspended") == 0, now.steady);
  Note("partition_large", metrics.Sum("gyre_partition_fullness_max") >= PartitionWatch::kNearlyFull,
       now.steady);
  for (const auto& [event, lasts] : kEvents) {
    Rise& rise = rises_[event.name];
    const double total = metrics.Sum(event.metric);
    if (total > std::exchange(rise.total, total)) rise.at = now.steady;
    Note(event.name, rise.at && now.steady - *rise.at < lasts, now.steady);
  }
  if (!point_at_) {
    totals_ = TotalsOf(metrics);
    point_at_ = now;
  } else if (now.wall_ms / History::kStepMs != point_at_->wall_ms / History::kStepMs) {
    AddPoint(metrics, std::exchange(*point_at_, now).steady, now);
  }
}

void Recorder::AddPoint(const Metrics& metrics, Instant begun, Now now) {
  const double seconds = FractionalSeconds(std::max(now.steady - begun, Duration(1)));
  History::Point point;
  for (const auto& [series, total] : TotalsOf(metrics)) {
    const double more = total - std::exchange(totals_[series], total);
    if (more > 0) point[series] = static_cast<float>(more / seconds);
  }
  for (const auto& [series, metric] : kLevels) point[series] = static_cast<float>(metrics.Sum(metric));
  // As the alert GyreCallsFail. A few mistyped commands stay below it.
  Note("calls_fail", SumOfSeries(point, "errors/") > std::max(0.5, SumOfSeries(point, "calls/") / 20), begun);
  // As the alert GyreSlowRequests.
  Note("slow", SumOfSeries(point, "slow") > 1, begun);
  const absl::MutexLock lock(&mutex_);
  history_.Append(now.wall_ms - now.wall_ms % History::kStepMs, std::move(point));
}

void Recorder::Note(const std::string& condition, bool holds, Instant since) {
  const absl::MutexLock lock(&mutex_);
  if (holds) {
    since_.try_emplace(condition, since);
  } else {
    since_.erase(condition);
  }
}

void Recorder::Tell(const v1::NodeStatsRequest& request, Now now, v1::NodeStatsReply& reply) const {
  const absl::MutexLock lock(&mutex_);
  if (request.has_history_after_ms()) *reply.mutable_history() = history_.Between(request.history_after_ms());
  for (const auto& [condition, since] : since_) {
    (*reply.mutable_lasting_ms())[condition] =
        static_cast<uint64_t>(WholeMillis(std::max(now.steady - since, Duration())));
  }
}

}  // namespace gyre
