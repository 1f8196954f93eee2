// How each event moves the watermarks, so that their order is kept.
#include "server/core/replica/watermarks.h"

#include <cassert>

namespace gyre {

Watermarks::Watermarks(const CutMarks& stored, bool refilling)
    : cuts_{.confirmed = stored.confirmed,
            .vouched = refilling ? Timestamp() : stored.vouched,
            .known = !refilling} {
  SetCut(stored.cut);
  OnAllMembersHold(stored.all);
  assert(cuts_.BrokenOrder().empty());
}

std::optional<Timestamp> Watermarks::CutOfPeer(NodeId node) const {
  const auto reported = peer_cuts_.find(node);
  return reported == peer_cuts_.end() ? std::nullopt : std::optional(reported->second);
}

void Watermarks::OnConfirmed(Timestamp timestamp) {
  assert(timestamp >= cuts_.confirmed);
  cuts_.confirmed = timestamp;
}

void Watermarks::OnCutDurable(Timestamp cut) {
  assert(cut >= cuts_.cut);
  SetCut(cut);
}

void Watermarks::OnVouched(Timestamp cut) {
  assert(cut >= cuts_.vouched);
  cuts_.vouched = cut;
}

void Watermarks::OnPeerCut(NodeId node, Timestamp cut) {
  peer_cuts_[node] = cut;
  RaiseHighest(cut);
}

void Watermarks::OnPeerWatermarks(const peer::CutReport& report, Timestamp present) {
  if (report.gc_watermark <= present) OnAllMembersHold(report.gc_watermark);
  RaiseForgotten(report.gc_watermark);
  // This node's clock may have gone back, so the write bound follows any report.
  RaiseWriteBound(std::max({report.confirmed, report.cut, report.gc_watermark}));
}

void Watermarks::OnAllMembersHold(Timestamp cut) {
  cuts_.gc_watermark = std::max(cuts_.gc_watermark, cut);
  RaiseForgotten(cut);
}

void Watermarks::OnSourcesHold(Timestamp cut) {
  assert(cut <= cuts_.highest);
  cuts_.full = cut;
}

void Watermarks::SetCut(Timestamp cut) {
  cuts_.cut = cut;
  RaiseHighest(cut);
  RaiseWriteBound(cut);
}

void Watermarks::RaiseForgotten(Timestamp cut) {
  cuts_.forgotten = std::max(cuts_.forgotten, cut);
  RaiseHighest(cut);
}

}  // namespace gyre
