// What a Node starts with: its settings, and the state that the last process has left in the store.
#pragma once

#include <optional>

#include "server/core/message/message.h"
#include "server/core/movement/movement_task.h"
#include "server/core/replica/orphans.h"

namespace gyre {

struct NodeConfig {
  NodeId self;
  NodeLimits limits;
  OpId first_op = 1;       // above every operation of earlier lives of this node
  bool filling = false;    // its store was lost, and it has not compared what it has now with all others
  CutMarks cuts;           // as the last life left them
  MoveState moves;         // the same
  VoterState voter = {};   // the same
  bool restarted = false;  // the store was used before, so it may be an older copy
  std::optional<MoveState> refill = {};  // set: the store took the place of a lost one, and was empty
  Orphans orphans = {};
  bool damage_accepted = false;  // it fills after a rebuild that an operator has agreed to (layout/rebuild.h)
};

}  // namespace gyre
