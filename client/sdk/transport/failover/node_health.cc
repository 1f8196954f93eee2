// The events that change a node's record, and the rank that follows from it.
#include "client/sdk/transport/failover/node_health.h"

#include <algorithm>

namespace gyre {
inline namespace sdk_v1 {
namespace {

TimePoint::duration AsPause(TimePoint::duration time) {
  return std::min<TimePoint::duration>(time, NodeHealth::kPauseMax);
}

}  // namespace

void NodeHealth::Change(PeerId node, const auto& change) {
  const absl::MutexLock lock(&mutex_);
  Record& record = records_[node];
  change(record);
  Publish(node, record);
}

void NodeHealth::Publish(PeerId node, const Record& record) {
  healthy_from_[node] = record.opinion != Rank::kHealthy
                            ? TimePoint::max()
                            : std::max({record.unreachable_until, record.stalled_until,
                                        record.ejections[0].ends_at(), record.ejections[1].ends_at()});
}

void NodeHealth::OnTopology(size_t members, const std::map<PeerId, Rank>& opinions) {
  const absl::MutexLock lock(&mutex_);
  members_ = members;
  for (const auto& [node, opinion] : opinions) records_.try_emplace(node);
  for (auto& [node, record] : records_) {
    record.opinion = opinions.contains(node) ? opinions.at(node) : Rank::kHealthy;
    Publish(node, record);
  }
}

void NodeHealth::OnSession(PeerId node, bool is_open) {
  Change(node, [&](Record& record) {
    if (!std::exchange(record.has_session, is_open) && is_open) record.unreachable_until = {};
  });
}

void NodeHealth::OnUnreachable(PeerId node, int failures, TimePoint now) {
  const TimePoint until = now + AsPause(kPauseFirst * (1 << std::min(failures - 1, 4)));
  Change(node, [&](Record& record) { record.unreachable_until = until; });
}

void NodeHealth::OnHang(PeerId node, TimePoint::duration silence, TimePoint now) {
  constexpr int kPausePerSilence = 20;
  Change(node, [&](Record& record) { record.stalled_until = now + AsPause(kPausePerSilence * silence); });
}

void NodeHealth::Eject(PeerId node, Access access, Evidence evidence, TimePoint now) {
  const absl::MutexLock lock(&mutex_);
  Ejection& ejection = records_[node].ejection(access);
  if (now < ejection.ends_at()) return;
  if (evidence != Evidence::kServedElsewhere && !MakeRoomForUnproven(access, now)) return;
  const TimePoint::duration interval =
      now < ejection.time + kMemory ? AsPause(2 * ejection.interval) : kPauseFirst;
  ejection = {true, evidence, interval, now + interval, now};
  Publish(node, records_[node]);
}

// A has recovered, but its next trial is seconds away. If B fails now, A's old failure must not protect B.
bool NodeHealth::MakeRoomForUnproven(Access access, TimePoint now) {
  std::multimap<TimePoint, PeerId> unproven;
  for (auto& [node, record] : records_) {
    const Ejection& ejection = record.ejection(access);
    if (now < ejection.ends_at() && ejection.evidence != Evidence::kServedElsewhere)
      unproven.emplace(ejection.begun_at, node);
  }
  if (unproven.empty() || unproven.size() < members_ / 3) return members_ >= 2;
  const auto [begun_at, oldest] = *unproven.begin();
  if (now < begun_at + kPauseFirst) return false;
  records_[oldest].ejection(access).is_active = false;
  Publish(oldest, records_[oldest]);
  return true;
}

void NodeHealth::Readmit(PeerId node, Access access, TimePoint now) {
  Change(node, [&](Record& record) {
    if (std::exchange(record.ejection(access).is_active, false)) record.ejection(access).time = now;
  });
}

// The next trial is planned at once, so a trial that fails need not be reported.
bool NodeHealth::OnAttempt(PeerId node, Access access, TimePoint now) {
  if (now >= healthy_from_[node].load(std::memory_order_relaxed)) return false;
  bool is_trial = false;
  Change(node, [&](Record& record) {
    Ejection& ejection = record.ejection(access);
    is_trial = ejection.time <= now && now < ejection.ends_at();
    if (!is_trial) return;
    ejection.interval = AsPause(2 * ejection.interval);
    ejection.time = now + ejection.interval;
  });
  return is_trial;
}

Rank NodeHealth::RankOf(PeerId node, const CallTraits& call, TimePoint now) const {
  if (!call.needs_session && now >= healthy_from_[node].load(std::memory_order_relaxed))
    return Rank::kHealthy;
  const absl::MutexLock lock(&mutex_);
  Record& record = records_[node];
  if (now < record.unreachable_until) return Rank::kUnreachable;
  if (now < record.stalled_until) return record.has_session ? Rank::kStalled : Rank::kUnreachable;
  if (call.needs_session && !record.has_session) return Rank::kUnconnected;
  const Ejection& ejection = record.ejection(call.access);
  if (now < ejection.ends_at() && (!call.may_be_trial || now < ejection.time)) return Rank::kEjected;
  // Any other node would forward a linearizable call to the first replica, although that refills.
  return call.is_linearizable && record.opinion == Rank::kRefilling ? Rank::kHealthy : record.opinion;
}

bool NodeHealth::IsEjected(PeerId node, Access access, TimePoint now) const {
  if (now >= healthy_from_[node].load(std::memory_order_relaxed)) return false;
  const absl::MutexLock lock(&mutex_);
  return now < records_[node].ejection(access).ends_at();
}

std::string_view NodeHealth::ReasonOf(const Record& record, TimePoint now) {
  if (now < record.stalled_until) return "hung";
  if (now < record.unreachable_until) return "unreachable";
  for (const Ejection& ejection : record.ejections) {
    if (now < ejection.ends_at()) return ejection.evidence == Evidence::kSlow ? "slow" : "failing";
  }
  if (record.opinion == Rank::kHealthy) return {};
  return record.opinion == Rank::kRefilling ? "refilling" : "down";
}

std::vector<std::pair<PeerId, std::string_view>> NodeHealth::TakeChanges(TimePoint now) {
  const absl::MutexLock lock(&mutex_);
  std::vector<std::pair<PeerId, std::string_view>> changes;
  for (auto& [node, record] : records_) {
    const std::string_view reason = ReasonOf(record, now);
    if (std::exchange(record.reported, reason) != reason) changes.emplace_back(node, reason);
  }
  return changes;
}

}  // namespace sdk_v1
}  // namespace gyre
