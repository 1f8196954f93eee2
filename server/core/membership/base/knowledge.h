// What this node knows of the cluster: who there is, who lives, and which layouts are active.
//
// All parts of membership read it. A part that takes it as `const` changes nothing of it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "server/core/membership/base/address_book.h"
#include "server/core/membership/base/failure_detector.h"
#include "server/core/membership/base/moves.h"

namespace gyre {

struct Knowledge {
  // `store`: how many stores this node has lost.
  Knowledge(const NodeInfoValue& self, uint64_t random_seed, uint64_t store)
      : book(self), detector(self.id, random_seed), moves(self.id, store) {}

  NodeId self() const { return book.self().id; }
  const Layouts& layouts() const { return moves.layouts(); }
  // The newest active layout, or nullptr before the cluster has formed.
  const std::shared_ptr<const View>& view() const { return moves.view(); }
  uint64_t epoch() const { return view() ? view()->layout.epoch : 0; }
  // The layout that data moves from, or nullptr.
  const Layout* other() const { return moves.moving() ? &moves.other()->layout : nullptr; }

  // The active layouts, for a node that lacks them. REQUIRES: view().
  control::LayoutPush Push() const;
  // REQUIRES: view().
  bool IsVoter() const;
  // By this node's rounds of gossip, which come no faster than the clock.
  bool HasRunFor(Duration time) const;

  AddressBook book;
  FailureDetector detector;
  Moves moves;
  LaneSteps lane;                 // as this node's lane said last
  bool sloppy_is_chosen = false;  // the mark of agreement/strict_default.h
};

}  // namespace gyre
