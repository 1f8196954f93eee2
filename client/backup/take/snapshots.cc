// Connects to all members first, so that the hold only lasts for the slowest snapshot and a round trip.
#include "client/backup/take/snapshots.h"

#include <absl/strings/str_join.h>
#include <absl/time/clock.h>
#include <algorithm>

#include "client/admin/cluster_clock.h"
#include "client/backup/store/side_by_side.h"
#include "client/backup/take/coverage.h"
#include "ring/features.h"
#include "storage/time/steady_now.h"

namespace gyre::backup {
namespace {

constexpr std::chrono::minutes kRestartWithin{5};
constexpr absl::Duration kBetweenTries = absl::Milliseconds(200);
constexpr int kHoldTries = 3;
constexpr absl::Duration kHoldAgainWithin = absl::Hours(1);  // later, too much would have to be fetched again
constexpr int kRenewalsMax = 10;

// Returns whether all nodes were still holding after the last snapshot.
absl::StatusOr<bool> BeginAll(const NodeStreams& streams, uint64_t cluster_id, bool hold) {
  for (const auto& [id, stream] : streams) stream->Begin(hold);
  for (const auto& [id, stream] : streams) {
    if (absl::Status status = stream->AwaitHead(); !status.ok()) return AboutNode(id, status);
    if (stream->head().cluster_id != cluster_id || stream->head().node != id)
      return AboutNode(id, absl::FailedPreconditionError("another node answers at its address"));
  }
  for (const auto& [id, stream] : streams) stream->GoOn();
  bool held = hold;
  for (const auto& [id, stream] : streams) held &= stream->AwaitHeld();
  return held;
}

bool CanHold(const Moment& moment) {
  return moment.wants_hold && std::ranges::none_of(moment.cluster.nodes, [&](const NodeStatus& node) {
           return moment.nodes.contains(node.id) && Predates(feature::kBackupHold, node.version);
         });
}

absl::StatusOr<Moment> NewMoment(const ClusterInfo& cluster, const TakeOptions& options) {
  const bool linearizable =
      std::ranges::count(cluster.keyspaces, "linearizable", &KeyspaceInfo::conflict) > 0;
  Moment moment = {.cluster = cluster, .wants_hold = options.hold.value_or(linearizable)};
  for (const NodeStatus& node : cluster.nodes) {
    if (!node.member) continue;
    const bool is_read = !node.given_up && !options.without.contains(node.id);
    (is_read ? moment.nodes : moment.left_out).insert(node.id);
    if (!is_read || !node.closed) continue;
    return absl::FailedPreconditionError(
        "node " + node.id +
        " is closed, because too many replicas have lost their stores: linearizable keys may lack writes "
        "that the last backup has. Keep that backup, and see gyre cluster accept-loss");
  }
  if (moment.nodes.empty()) return absl::InvalidArgumentError("there is no member left to take a backup of");
  return moment;
}

absl::Status StaysAway(const std::string& node, const absl::Status& why,
                       const std::vector<std::string>& missed) {
  const std::string otherwise =
      missed.empty() ? " or with --skip-down; neither misses an acknowledged write"
                     : ", which may miss acknowledged writes in " + absl::StrJoin(missed, ", ");
  return absl::UnavailableError("node " + node + " does not answer; start it, or take the backup --without " +
                                node + otherwise + ". The error was: " + std::string(why.message()));
}

}  // namespace

bool MeansAway(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || absl::IsCancelled(status) ||
         absl::IsUnknown(status);
}

absl::Status AboutNode(const std::string& node, const absl::Status& status) {
  return {status.code(), "node " + node + ": " + std::string(status.message())};
}

absl::StatusOr<ClusterInfo> AwaitCluster(const TakeOptions& options) {
  const absl::Time give_up =
      SteadyNow() + absl::FromChrono(options.wait.value_or(std::chrono::milliseconds()));
  for (;; absl::SleepFor(kBetweenTries)) {
    absl::StatusOr<ClusterInfo> cluster = options.cluster.Status();
    if (!MeansAway(cluster.status()) || SteadyNow() >= give_up) return cluster;
  }
}

Snapshots::Snapshots(const TakeOptions& options, const ClusterInfo& cluster, uint32_t chunk_rows)
    : options_(options), chunk_rows_(chunk_rows), any_member_(options.cluster), moment_{.cluster = cluster} {
  for (const NodeStatus& node : cluster.nodes) {
    if (node.member && node.state == "up") any_member_.endpoints.push_back(node.address);
  }
}

absl::StatusOr<NodeStreams> Snapshots::Take() {
  return Repeat({}, options_.wait.value_or(options_.cluster.timeout));
}

bool Snapshots::LeaveOut(const std::set<std::string>& broken) {
  if (!options_.skip_down || broken.size() >= moment_.nodes.size() || !CanDoWithout(broken)) return false;
  for (const std::string& id : broken) moment_.left_out.insert(moment_.nodes.extract(id));
  return true;
}

absl::StatusOr<NodeStreams> Snapshots::Renew(const std::set<std::string>& broken) {
  if (++renewals_ <= kRenewalsMax) return Repeat(broken, options_.wait.value_or(kRestartWithin));
  return absl::UnavailableError("members keep failing during the backup, most recently node " +
                                *broken.begin() + "; see its log. The next backup keeps what was fetched");
}

absl::StatusOr<NodeStreams> Snapshots::Repeat(const std::set<std::string>& broken,
                                              std::chrono::milliseconds patience) {
  const absl::Time begun = SteadyNow();
  absl::Time busy_until = absl::InfiniteFuture();
  for (int holds = 1;; absl::SleepFor(kBetweenTries)) {
    const bool is_late = SteadyNow() >= begun + absl::FromChrono(patience);
    absl::StatusOr<NodeStreams> streams = Try(broken, is_late && options_.skip_down);
    if (streams.ok()) {
      const bool is_new_moment = later_.empty() && !streams->empty();
      if (moment_.held || !is_new_moment || !CanHold(moment_) || holds++ == kHoldTries) return streams;
      moment_.nodes.clear();  // their snapshots end with `streams`
      busy_until = absl::InfiniteFuture();
    } else if (absl::IsResourceExhausted(streams.status())) {
      // A stream that was given up may not have ended on the node. After a cut link that takes a while.
      const absl::Duration ends_within =
          broken.empty() ? absl::FromChrono(options_.cluster.timeout) : absl::Minutes(1);
      busy_until = std::min(busy_until, SteadyNow() + ends_within);
      if (SteadyNow() > busy_until) return streams;
    } else if (!MeansAway(streams.status()) || is_late) {
      return streams;
    }
    options_.progress("waiting for a member that is down or busy; seconds so far:",
                      absl::ToInt64Seconds(SteadyNow() - begun), 0);
  }
}

absl::StatusOr<NodeStreams> Snapshots::Try(const std::set<std::string>& broken, bool may_skip) {
  const absl::StatusOr<ClusterInfo> now = any_member_.Status();
  if (!now.ok()) return now.status();
  if (now->cluster_id != moment_.cluster.cluster_id)
    return absl::FailedPreconditionError("the cluster's id has changed during the backup; run it again");
  const absl::StatusOr<ClusterClock> clock = ClusterClock::Ask(any_member_.Admin());
  if (!clock.ok()) return clock.status();
  const bool alone = MayRenewAlone(*now, broken);
  absl::StatusOr<Moment> next = alone ? moment_ : NewMoment(*now, options_);
  if (!next.ok()) return next.status();
  absl::StatusOr<NodeStreams> streams = Connect(*now, alone ? broken : next->nodes, may_skip, *next);
  if (!streams.ok()) return streams;
  if (!alone) next->begun = SteadyNow();
  const absl::StatusOr<bool> held = BeginAll(*streams, now->cluster_id, !alone && CanHold(*next));
  if (!held.ok()) return held.status();
  if (!streams->empty()) std::tie(next->held, next->last_ms) = std::pair(*held, clock->NowMs());
  moment_ = *std::move(next);
  if (alone) later_.insert(broken.begin(), broken.end());
  if (!alone) later_.clear();
  return streams;
}

// Suppose that only D and E have `cart`, as hints or as rows that move to A. They hand it to A and erase it,
// and then get new snapshots. A's is older, so no snapshot has `cart`.
bool Snapshots::MayRenewAlone(const ClusterInfo& now, const std::set<std::string>& broken) const {
  const ClusterInfo& then = moment_.cluster;
  const bool holds_again =
      moment_.held && renewals_ < kHoldTries && SteadyNow() < moment_.begun + kHoldAgainWithin;
  if (broken.size() >= moment_.nodes.size() || holds_again) return false;
  const bool is_calm = now.layout_epoch == then.layout_epoch && then.active_layouts == 1 &&
                       std::ranges::none_of(now.nodes, &NodeStatus::filling) &&
                       std::ranges::all_of(then.nodes, [](const NodeStatus& node) {
                         return !node.member || (node.state == "up" && node.hints_held == 0);
                       });
  return is_calm || CanDoWithout(broken);
}

// Whether the snapshots that are left of the moment have every acknowledged write.
bool Snapshots::CanDoWithout(std::set<std::string> nodes) const {
  nodes.insert(moment_.left_out.begin(), moment_.left_out.end());
  nodes.insert(later_.begin(), later_.end());
  return Coverage(moment_.cluster).MayMissWrites(nodes).empty();
}

absl::StatusOr<NodeStreams> Snapshots::Connect(const ClusterInfo& now, const std::set<std::string>& ids,
                                               bool may_skip, Moment& next) const {
  const std::vector<std::string> asked(ids.begin(), ids.end());
  std::vector<absl::StatusOr<std::unique_ptr<NodeBackup>>> answers(asked.size());
  absl::Status status = SideBySide(asked.size(), [&](size_t i) {
    const auto node = std::ranges::find(now.nodes, asked[i], &NodeStatus::id);
    answers[i] = node == now.nodes.end() ? absl::UnavailableError("it has left the cluster")
                                         : options_.cluster.AdminOf(*node).Backup(chunk_rows_);
    return MeansAway(answers[i].status()) ? absl::OkStatus() : AboutNode(asked[i], answers[i].status());
  });
  if (!status.ok()) return status;
  NodeStreams streams;
  std::optional<size_t> away;
  for (size_t i = 0; i < asked.size(); ++i) {
    if (answers[i].ok()) {
      streams[asked[i]] = *std::move(answers[i]);
    } else {
      away = i;
      next.left_out.insert(next.nodes.extract(asked[i]));
    }
  }
  if (!away) return streams;
  const std::vector<std::string> missed = Coverage(next.cluster).MayMissWrites(next.left_out);
  if (may_skip && missed.empty() && !next.nodes.empty()) return streams;
  return StaysAway(asked[*away], answers[*away].status(), missed);
}

}  // namespace gyre::backup
