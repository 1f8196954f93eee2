// An attempt works on a copy of the moment, so one that fails changes nothing.
#include "client/backup/take/snapshot_rounds.h"

#include <absl/strings/str_join.h>
#include <algorithm>
#include <cassert>

#include "client/backup/take/coverage.h"

namespace gyre::backup {
namespace {

constexpr std::chrono::minutes kRestartWithin{5};
constexpr int kHoldTries = 3;
constexpr absl::Duration kHoldAgainWithin = absl::Hours(1);  // later, too much would have to be fetched again
constexpr int kRenewalsMax = 10;

absl::StatusOr<Moment> NewMoment(const ClusterInfo& cluster, const TakeOptions& options) {
  Moment moment = {.cluster = cluster, .wants_hold = options.hold};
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

// Whether no row can have passed from one node to another in between. Suppose that only D and E have `cart`,
// as hints or as rows that move to A. They hand it to A and erase it, and then get new snapshots. A's is
// older, so no snapshot has `cart`.
bool IsCalm(const ClusterInfo& then, const ClusterInfo& now) {
  return now.layout_epoch == then.layout_epoch && then.active_layouts == 1 &&
         std::ranges::none_of(now.nodes, &NodeStatus::filling) &&
         std::ranges::all_of(then.nodes, [](const NodeStatus& node) {
           return !node.member || (node.state == "up" && node.hints_held == 0);
         });
}

bool RegionHasCopies(const ClusterInfo& cluster, const std::string& region) {
  const auto lies_there = [&](const KeyspaceInfo& keyspace) {
    return std::ranges::count(keyspace.copies, region, &CopiesInRegion::region) > 0;
  };
  return std::ranges::any_of(cluster.keyspaces, lies_there) ||
         std::ranges::any_of(cluster.other_keyspaces, lies_there);
}

// A region in which a node has failed, and no other is read. Empty if there is none, or no region is left. A
// region without copies counts for neither, because a backup of it alone would be empty.
std::string AbsentRegion(const Moment& moment, const std::map<std::string, absl::Status>& failures) {
  std::set<std::string> read;
  for (const NodeStatus& node : moment.cluster.nodes) {
    if (moment.nodes.contains(node.id) && RegionHasCopies(moment.cluster, node.region))
      read.insert(node.region);
  }
  for (const NodeStatus& node : moment.cluster.nodes) {
    if (failures.contains(node.id) && !read.empty() && !read.contains(node.region) &&
        RegionHasCopies(moment.cluster, node.region))
      return node.region;
  }
  return "";
}

absl::Status StaysAway(const std::string& node, const absl::Status& why,
                       const std::vector<std::string>& missed, const std::string& absent_region) {
  if (!absent_region.empty()) {
    return absl::UnavailableError(
        "no member of region " + absent_region +
        " answers; --skip-down backs up the other regions, which may miss acknowledged writes in " +
        absl::StrJoin(missed, ", ") + ". The error was: " + std::string(why.message()));
  }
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

SnapshotRounds::Step SnapshotRounds::Take(absl::Time now) {
  assert(state_ == State::kNew);
  round_ = {.deadline = now + absl::FromChrono(options_.wait.value_or(options_.cluster.timeout))};
  return NewAttempt(now, absl::ZeroDuration());
}

SnapshotRounds::Step SnapshotRounds::Renew(absl::Time now, const std::set<std::string>& broken) {
  assert(state_ == State::kReading);
  assert(!broken.empty());
  assert(std::ranges::includes(moment_.nodes, broken));
  if (++renewals_ > kRenewalsMax) {
    return End(absl::UnavailableError("members keep failing during the backup, most recently node " +
                                      *broken.begin() +
                                      "; see its log. The next backup keeps what was fetched"));
  }
  round_ = {.broken = broken, .deadline = now + absl::FromChrono(options_.wait.value_or(kRestartWithin))};
  return NewAttempt(now, absl::ZeroDuration());
}

bool SnapshotRounds::LeaveOut(const std::set<std::string>& broken) {
  assert(state_ == State::kReading);
  if (!options_.skip_down || broken.size() >= moment_.nodes.size() || !CanDoWithout(broken)) return false;
  for (const std::string& id : broken) moment_.left_out.insert(moment_.nodes.extract(id));
  return true;
}

SnapshotRounds::Step SnapshotRounds::OnStatus(absl::Time now, const absl::StatusOr<ClusterInfo>& cluster) {
  assert(state_ == State::kAsking);
  if (!cluster.ok()) return RetryOrFail(now, cluster.status());
  if (cluster->cluster_id != cluster_id_)
    return End(absl::FailedPreconditionError("the cluster's id has changed during the backup; run it again"));
  attempt_.is_calm = IsCalm(moment_.cluster, *cluster);
  attempt_.only_broken = MayRenewOnlyBroken(now);
  absl::StatusOr<Moment> next = attempt_.only_broken ? moment_ : NewMoment(*cluster, options_);
  if (!next.ok()) return End(next.status());
  attempt_.moment = *std::move(next);
  const std::set<std::string>& nodes = attempt_.only_broken ? round_.broken : attempt_.moment.nodes;
  attempt_.streams = nodes.size();
  state_ = State::kConnecting;
  return Connect{nodes};
}

SnapshotRounds::Step SnapshotRounds::OnConnected(absl::Time now,
                                                 const std::map<std::string, absl::Status>& failures) {
  assert(state_ == State::kConnecting);
  assert(failures.size() <= attempt_.streams);
  Moment& next = attempt_.moment;
  for (const auto& [id, why] : failures) {
    if (!MeansAway(why)) return RetryOrFail(now, AboutNode(id, why));
    next.left_out.insert(next.nodes.extract(id));
  }
  if (!failures.empty()) {
    const std::vector<std::string> missed = attempt_.only_broken
                                                ? MayMissWrites(next.left_out)
                                                : Coverage(next.cluster).MayMissWrites(next.left_out);
    // While the west is away, the east has the only copies of its new writes. So it needs a backup most then.
    if (!missed.empty() && next.absent_region.empty()) next.absent_region = AbsentRegion(next, failures);
    const bool is_worth_it = missed.empty() || !next.absent_region.empty();
    const bool may_skip = options_.skip_down && attempt_.is_late && is_worth_it && !next.nodes.empty();
    const auto& [id, why] = *failures.rbegin();
    if (!may_skip) return RetryOrFail(now, StaysAway(id, why, missed, next.absent_region));
  }
  attempt_.streams -= failures.size();
  if (!attempt_.only_broken) next.begun = now;
  state_ = State::kBeginning;
  return Begin{.hold = !attempt_.only_broken && next.wants_hold};
}

SnapshotRounds::Step SnapshotRounds::OnBegun(absl::Time now, const absl::StatusOr<bool>& held,
                                             uint64_t cluster_ms) {
  assert(state_ == State::kBeginning);
  if (!held.ok()) return RetryOrFail(now, held.status());
  moment_ = std::exchange(attempt_.moment, {});
  if (attempt_.streams > 0) {
    moment_.held = *held;
    moment_.last_ms = cluster_ms;
  }
  if (attempt_.only_broken) {
    later_.insert(round_.broken.begin(), round_.broken.end());
    if (!attempt_.is_calm) drained_.insert(round_.broken.begin(), round_.broken.end());
    return End(absl::OkStatus());
  }
  later_.clear();
  drained_.clear();
  if (moment_.held || !moment_.wants_hold || ++round_.holds == kHoldTries) return End(absl::OkStatus());
  moment_.nodes.clear();  // the next step closes their streams, so none of these snapshots can be kept
  round_.busy_deadline = absl::InfiniteFuture();
  return NewAttempt(now, kBetweenAttempts);
}

std::vector<std::string> SnapshotRounds::MayMissWrites(std::set<std::string> lossy) const {
  lossy.insert(moment_.left_out.begin(), moment_.left_out.end());
  lossy.insert(drained_.begin(), drained_.end());
  return Coverage(moment_.cluster).MayMissWrites(lossy);
}

SnapshotRounds::Step SnapshotRounds::NewAttempt(absl::Time now, absl::Duration after) {
  attempt_ = {.is_late = now + after >= round_.deadline};
  state_ = State::kAsking;
  return AskStatus{after};
}

SnapshotRounds::Step SnapshotRounds::RetryOrFail(absl::Time now, const absl::Status& why) {
  if (absl::IsResourceExhausted(why)) {
    // A stream that was closed here may still be open on the node. After a cut link that takes a while.
    const absl::Duration ends_within =
        round_.broken.empty() ? absl::FromChrono(options_.cluster.timeout) : absl::Minutes(1);
    round_.busy_deadline = std::min(round_.busy_deadline, now + ends_within);
    if (now > round_.busy_deadline) return End(why);
  } else if (!MeansAway(why) || attempt_.is_late) {
    return End(why);
  }
  return NewAttempt(now, kBetweenAttempts);
}

SnapshotRounds::Step SnapshotRounds::End(absl::Status status) {
  assert(!status.ok() || !moment_.nodes.empty());
  state_ = status.ok() ? State::kReading : State::kFailed;
  return Done{std::move(status)};
}

bool SnapshotRounds::MayRenewOnlyBroken(absl::Time now) const {
  const bool holds_again = moment_.held && renewals_ < kHoldTries && now < moment_.begun + kHoldAgainWithin;
  if (round_.broken.size() >= moment_.nodes.size() || holds_again) return false;
  return attempt_.is_calm || CanDoWithout(round_.broken);
}

// Whether the original snapshots of the other members have every acknowledged write.
bool SnapshotRounds::CanDoWithout(std::set<std::string> nodes) const {
  nodes.insert(later_.begin(), later_.end());
  return MayMissWrites(std::move(nodes)).empty();
}

}  // namespace gyre::backup
