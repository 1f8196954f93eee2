// What this node knows of the stable cut: its own watermarks, and the cut of each peer.
//
// The protocol that advances them is in gc/stable_cut.h. This class keeps its results where the replica
// can consult them for each row (row_cuts.h). cuts.h defines each watermark.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>

#include "server/core/message/message.h"
#include "server/core/replica/cuts.h"

namespace gyre {

// Invariants: those of Cuts. Not thread-safe.
class Watermarks {
 public:
  // `stored` is what the last run left on disk. A store that is `refilling` may have confirmed more than it
  // remembers, and may hold deleted values of any age.
  Watermarks(const CutMarks& stored, bool refilling);

  const Cuts& cuts() const { return cuts_; }
  // The cut that `node` last reported for its complete ranges: 0 while it refills, and nullopt before its
  // first report.
  std::optional<Timestamp> CutOfPeer(NodeId node) const;
  // This node assigns only timestamps above this one, and none at all unless cuts().known.
  Timestamp write_bound() const { return std::max(cuts_.confirmed, cuts_.heard_of); }

  // This node's own progress.
  void OnConfirmationBegun(Timestamp timestamp) { RaiseWriteBound(timestamp); }
  void OnConfirmed(Timestamp timestamp);
  void OnCutDurable(Timestamp cut);
  // `cut` is that of the refill's sources. It may be below the cut of the lost store.
  void OnRefillComplete(Timestamp cut) { SetCut(cut); }
  void OnVouched(Timestamp cut);

  // What this node learns about the other members.
  void OnPeerCut(NodeId node, Timestamp cut);
  // A GC watermark above `present` comes from a wrong clock, so this node erases nothing by it.
  void OnPeerWatermarks(const peer::CutReport& report, Timestamp present);
  void OnAllMembersHold(Timestamp cut);
  void OnExpiredUpTo(Timestamp timestamp) { cuts_.expired = std::max(cuts_.expired, timestamp); }
  // A replica has answered a read under this cut.
  void OnReadUnder(Timestamp cut) { RaiseHighest(cut); }
  // In each range of this node, some complete replica holds `cut`.
  void OnSourcesHold(Timestamp cut);

  // A joining node does not know what the members have confirmed, until one of them has reported.
  void OnJoinBegun() { cuts_.known = false; }
  void OnWriteBoundLearned() { cuts_.known = true; }

 private:
  void SetCut(Timestamp cut);
  void RaiseForgotten(Timestamp cut);
  void RaiseHighest(Timestamp cut) { cuts_.highest = std::max(cuts_.highest, cut); }
  void RaiseWriteBound(Timestamp timestamp) { cuts_.heard_of = std::max(cuts_.heard_of, timestamp); }

  Cuts cuts_;
  std::map<NodeId, Timestamp> peer_cuts_;  // Unlike in MemberReports, an entry outlasts the link to its peer.
};

}  // namespace gyre
