// Leavers: who is a member no more, and may still hold what nobody else has.
//
// A node that was removed or replaced hands over what is left with it: writes that it alone acknowledged, and
// hints. It does so, too, when it was away while it was taken out and is started again. Until then the stable
// cut rests (stable_cut.h), for a value from before a cut cannot be told from one that was deleted. That ends
// when the node says that it has handed over all, which whoever heard it tells the others; or an hour after
// it was last heard of.
//
// A value: told everything, the time included. NOT thread-safe.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "ring/ring.h"
#include "server/core/base/time.h"

namespace gyre {

// What of it survives a restart.
struct StoredLeaver {
  NodeId node;
  bool done = false;  // it has handed over all
  bool operator==(const StoredLeaver&) const = default;
};

class Leavers {
 public:
  static constexpr Micros kPatience = Seconds(3600);
  // So many are remembered. Beyond, those that have handed over are forgotten first, then nobody is added.
  static constexpr size_t kMax = Ring::kMembersMax;
  static constexpr size_t kToldMax = 64;  // in one message

  // What an earlier life knew. Patience begins anew.
  void Remember(const std::vector<StoredLeaver>& leavers);

  // It was a member until now.
  void Left(Micros now, NodeId node);
  // It said something itself, and that it still drops what is with it, or does not. One of a version that
  // does not say when it has handed over all has done so when it has dropped all.
  void Heard(Micros now, NodeId node, bool dropping);
  // It, or somebody who knows, said that it has handed over all.
  void HandedOver(Micros now, NodeId node);
  // An operator has said that it never returns.
  void GivenUp(NodeId node) { changed_ |= leavers_.erase(node) > 0; }
  // Gives up waiting for whom nobody has heard of for kPatience.
  void Tick(Micros now);

  // Sorted by id.
  std::vector<NodeId> leaving() const;
  // Some of those that have handed over, others each time.
  std::vector<NodeId> NextToTell();

  // True once after something that a restarted node should remember has changed.
  bool TakeChanged() { return std::exchange(changed_, false); }
  std::vector<StoredLeaver> stored() const;  // sorted by id

 private:
  struct Leaver {
    std::optional<Micros> heard_at;  // or noted; nullopt: in an earlier life
    bool dropping = false;           // it was, since it left
    bool done = false;
  };
  Leaver* Note(Micros now, NodeId node);

  std::map<NodeId, Leaver> leavers_;
  NodeId told_;  // the last one that NextToTell gave
  bool changed_ = false;
};

}  // namespace gyre
