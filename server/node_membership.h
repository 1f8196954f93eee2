// The membership of a node that starts, made from its settings and from what its store remembers.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <memory>

#include "server/core/membership/membership.h"
#include "server/datadir/identity.h"
#include "server/settings/config.h"
#include "storage/engine.h"

namespace gyre {

struct NodeStart {
  uint64_t wall_ms = 0;
  uint64_t outlived = 0;  // As StoreDamage::outlived.
  bool filling = false;   // As NodeStore::filling.
};

// FAILED_PRECONDITION if the store and the identity are of different clusters. Other errors are those of
// reading the store. The result refers to none of the arguments.
absl::StatusOr<std::unique_ptr<Membership>> LoadMembership(const Config& settings, const Identity& identity,
                                                           Engine& engine, const NodeStart& start);

}  // namespace gyre
