// Tells the lane which members share a machine, and warns if replicas do.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <tuple>

#include "server/core/membership/base/knowledge.h"
#include "server/core/membership/base/outbox.h"

namespace gyre {

class MachineWatch {
 public:
  explicit MachineWatch(const Knowledge& known) : known_(known) {}

  // For Layouts::machines. Cheap unless something has changed. REQUIRES: the cluster has formed.
  const std::shared_ptr<const SharedMachines>& Update();
  // At each round of gossip. Warns once, until the replicas have been apart again.
  void Round(MembershipOutbox& out);

 private:
  const Knowledge& known_;
  // The newest layout's digest, whether another is active, and AddressBook::machine_changes.
  std::optional<std::tuple<uint64_t, bool, uint64_t>> seen_;
  std::shared_ptr<const SharedMachines> machines_;
  bool warned_ = false;
};

}  // namespace gyre
