// Ejections, trials and readmissions.
#include "client/transport/failover/outlier_detector.h"

#include <algorithm>

namespace gyre {
inline namespace sdk_v1 {
namespace {

TimePoint::duration Doubled(TimePoint::duration interval) {
  return std::min<TimePoint::duration>(2 * interval, OutlierDetector::kIntervalMax);
}

}  // namespace

// A delete proves too little, because a full disk still accepts it. A scan may be slow on a healthy node.
bool SuitsTrial(const Request& request, const WriteConditions& conditions) {
  return (std::holds_alternative<GetRequest>(request) || std::holds_alternative<PutRequest>(request)) &&
         IsRepeatable(RetrySafetyOf(request, conditions));
}

void OutlierDetector::SetMembers(size_t members) {
  const absl::MutexLock lock(&mutex_);
  members_ = members;
}

void OutlierDetector::Eject(PeerId node, Access access, Evidence evidence, TimePoint now) {
  const absl::MutexLock lock(&mutex_);
  ForgetOld(now);
  if (FindEjected(node, access) != nullptr) return;
  if (evidence == Evidence::kFailedAlone && !MakeRoomForUnproven(access, now)) return;
  const auto [found, is_new] = outliers_.try_emplace({node, access});
  const TimePoint::duration interval = is_new ? kIntervalFirst : Doubled(found->second.interval);
  found->second = {State::kEjected, evidence, interval, now + interval, now};
  any_ejected_ = true;
}

// A has recovered, but its next trial is seconds away. If B fails now, A's old failure must not protect B.
bool OutlierDetector::MakeRoomForUnproven(Access access, TimePoint now) {
  if (members_ < 2) return false;
  size_t unproven = 0;
  Outlier* oldest = nullptr;
  for (auto& [key, outlier] : outliers_) {
    if (key.second != access || !outlier.is_ejected() || outlier.evidence != Evidence::kFailedAlone) continue;
    ++unproven;
    if (oldest == nullptr || outlier.ejected_at < oldest->ejected_at) oldest = &outlier;
  }
  if (oldest == nullptr || unproven < members_ / 3) return true;
  if (now < oldest->ejected_at + kIntervalFirst) return false;
  oldest->state = State::kReadmitted;
  oldest->time = now;
  return true;
}

void OutlierDetector::Readmit(PeerId node, Access access, TimePoint now) {
  const absl::MutexLock lock(&mutex_);
  if (Outlier* const outlier = FindEjected(node, access)) {
    outlier->state = State::kReadmitted;
    outlier->time = now;
  }
  ForgetOld(now);
}

bool OutlierDetector::IsEjected(PeerId node, Access access, TimePoint now) {
  const absl::MutexLock lock(&mutex_);
  ForgetOld(now);
  return FindEjected(node, access) != nullptr;
}

// The next trial is planned at once, so a trial that fails need not be reported.
bool OutlierDetector::BeginTrial(PeerId node, Access access, TimePoint now) {
  const absl::MutexLock lock(&mutex_);
  Outlier* const outlier = FindEjected(node, access);
  if (outlier == nullptr || now < outlier->time) return false;
  outlier->state = State::kTrialBegun;
  outlier->interval = Doubled(outlier->interval);
  outlier->time = now + outlier->interval;
  return true;
}

bool OutlierDetector::TakeTrial(PeerId node, Access access) {
  const absl::MutexLock lock(&mutex_);
  Outlier* const outlier = FindEjected(node, access);
  return outlier != nullptr && std::exchange(outlier->state, State::kEjected) == State::kTrialBegun;
}

OutlierDetector::Outlier* OutlierDetector::FindEjected(PeerId node, Access access) {
  const auto found = outliers_.find({node, access});
  return found != outliers_.end() && found->second.is_ejected() ? &found->second : nullptr;
}

void OutlierDetector::ForgetOld(TimePoint now) {
  std::erase_if(outliers_, [&](const auto& each) { return now >= each.second.time + kMemory; });
  any_ejected_ = std::ranges::any_of(outliers_, [](const auto& each) { return each.second.is_ejected(); });
}

}  // namespace sdk_v1
}  // namespace gyre
