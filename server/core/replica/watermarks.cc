// How each event moves the watermarks, so that their order is kept.
#include "server/core/replica/watermarks.h"

#include <cassert>

namespace gyre {

Watermarks::Watermarks(const CutMarks& stored, bool refilling)
    : cuts_{.confirmed = stored.confirmed, .vouched = refilling ? 0 : stored.vouched, .known = !refilling} {
  SetCut(stored.cut);
  OnAllMembersHold(stored.all);
  assert(cuts_.BrokenOrder().empty());
}

std::optional<uint64_t> Watermarks::CutOfPeer(NodeId node) const {
  const auto reported = peer_cuts_.find(node);
  return reported == peer_cuts_.end() ? std::nullopt : std::optional(reported->second);
}

void Watermarks::OnConfirmed(uint64_t timestamp) {
  assert(timestamp >= cuts_.confirmed);
  cuts_.confirmed = timestamp;
}

void Watermarks::OnCutDurable(uint64_t cut) {
  assert(cut >= cuts_.cut);
  SetCut(cut);
}

void Watermarks::OnVouched(uint64_t cut) {
  assert(cut >= cuts_.vouched);
  cuts_.vouched = cut;
}

void Watermarks::OnPeerCut(NodeId node, uint64_t cut) {
  peer_cuts_[node] = cut;
  RaiseHighest(cut);
}

void Watermarks::OnPeerWatermarks(const peer::CutReport& report, uint64_t present) {
  if (report.gc_watermark <= present) OnAllMembersHold(report.gc_watermark);
  RaiseForgotten(report.gc_watermark);
  // This node's clock may have gone back, so the floor follows any report.
  RaiseFloor(std::max({report.confirmed, report.cut, report.gc_watermark}));
}

void Watermarks::OnAllMembersHold(uint64_t cut) {
  cuts_.gc_watermark = std::max(cuts_.gc_watermark, cut);
  RaiseForgotten(cut);
}

void Watermarks::OnSourcesHold(uint64_t cut) {
  assert(cut <= cuts_.highest);
  cuts_.full = cut;
}

void Watermarks::SetCut(uint64_t cut) {
  cuts_.cut = cut;
  RaiseHighest(cut);
  RaiseFloor(cut);
}

void Watermarks::RaiseForgotten(uint64_t cut) {
  cuts_.forgotten = std::max(cuts_.forgotten, cut);
  RaiseHighest(cut);
}

}  // namespace gyre
