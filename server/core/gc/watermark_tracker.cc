// What the members' reports mean for this node's watermarks and its leftover rows.
#include "server/core/gc/watermark_tracker.h"

#include <algorithm>

namespace gyre {

MemberReports::Arrival WatermarkTracker::OnHeartbeat(NodeId from, const MemberReports::Entry& entry) {
  const MemberReports::Arrival arrival = reports_.OnHeartbeat(from, entry);
  if (arrival != MemberReports::Arrival::kOvertaken)
    watermarks_.OnPeerCut(from, entry.cuts.incomplete ? entry.cuts.kept_cut : entry.cuts.cut);
  return arrival;
}

void WatermarkTracker::UpdateFrom(const Turn& turn, const peer::CutReport& report) {
  Apply(turn, report);
  FinishUpdate(turn);
}

void WatermarkTracker::UpdateFromAll(const Turn& turn, const peer::CutReport& own) {
  watermarks_.OnAllMembersHold(reports_.Lowest(turn, own, &peer::CutReport::cut));
  for (const auto& [node, entry] : reports_.entries()) Apply(turn, entry.cuts);
  FinishUpdate(turn);
}

void WatermarkTracker::Apply(const Turn& turn, const peer::CutReport& report) {
  watermarks_.OnPeerWatermarks(report, Timestamp::FromMillis(turn.now.wall_ms + drift_ms_));
}

void WatermarkTracker::FinishUpdate(const Turn& turn) {
  if (!state_.all_complete()) watermarks_.OnSourcesHold(reports_.CutOfCompleteReplicas(turn));
  if (state_.leftover() == LeftoverRows::kUnchecked && reports_.ShowCutBeforeRebalance(turn))
    state_.OnLeftoverChecked(/*cut_stood_still=*/disk_.requested().vouched >= watermarks_.cuts().highest);
  disk_.SaveLearned(turn);
}

void WatermarkTracker::OnReplicasChanged(const Turn& turn) {
  const bool becomes_member = turn.layouts.moving() && turn.layouts.other->ring.IndexOf(turn.self) < 0 &&
                              turn.view()->ring.IndexOf(turn.self) >= 0;
  if (becomes_member) watermarks_.OnJoinBegun();
  // A node whose join is aborted can hand over only what it has vouched for by then.
  disk_.SaveVouched(turn);
  const bool was_non_member = !is_member();
  state_.OnMembersChanged(turn, /*was_member=*/!disk_.requested().excused.is_zero());
  reports_.OnMembersChanged(turn, was_non_member);
}

bool WatermarkTracker::LearnWriteBound(const Turn& turn) {
  if (watermarks_.cuts().known || turn.view() == nullptr || !reports_.ShowLostPromises(turn)) return false;
  watermarks_.OnWriteBoundLearned();
  return true;
}

// Without the GC watermark, this node could neither heal a replica, nor show an older copy what was deleted.
Timestamp WatermarkTracker::CutOfSources(const Turn& turn) const {
  return is_member() ? std::max(reports_.CutOfCompleteReplicas(turn), watermarks_.cuts().gc_watermark)
                     : Timestamp();
}

bool WatermarkTracker::excuse_is_durable() const {
  return state_.role() == MemberRole::kMember ||
         (watermarks_.cuts().known && disk_.durable().excused == disk_.requested().excused);
}

}  // namespace gyre
