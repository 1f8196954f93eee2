// Changes of the layout that no operator asks for.
//
// Every node would make them. So that they seldom get in each other's way, the living member with the lowest
// id tries first.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "server/core/membership/agreement/proposals.h"
#include "server/core/membership/agreement/votes.h"
#include "server/core/membership/base/machine_gate.h"

namespace gyre {

class Upkeep {
 public:
  // `auto_join`: nodes that are no members are added.
  Upkeep(const Knowledge& known, const TakeOver& take_over, const Votes& votes, Proposals& proposals,
         bool auto_join)
      : known_(known), take_over_(take_over), votes_(votes), proposals_(proposals), auto_join_(auto_join) {}

  // At each round of gossip.
  void Round(Now now, MembershipOutbox& out);

 private:
  // Something this node would do by itself, if nobody else does.
  struct Intent {
    size_t kind = 0;  // of LayoutChange::What
    uint64_t epoch = 0;
    Instant since;
  };

  std::optional<LayoutChange::What> Due(Now now);
  std::optional<LayoutChange::What> Join(Now now);
  size_t RankAmongLiving() const;

  const Knowledge& known_;
  const TakeOver& take_over_;
  const Votes& votes_;
  Proposals& proposals_;
  bool auto_join_;
  MachineGate machines_;
  std::optional<Intent> intent_;
  std::optional<Instant> bound_since_;  // it would have committed itself to the newest layout since then
};

}  // namespace gyre
