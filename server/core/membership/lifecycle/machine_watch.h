// Tells the lane which members share a machine, and warns if replicas do.
#pragma once

#include <cstdint>
#include <optional>
#include <tuple>

#include "server/core/membership/base/knowledge.h"
#include "server/core/membership/base/outbox.h"

namespace gyre {

class MachineWatch {
 public:
  explicit MachineWatch(Knowledge& known) : known_(known) {}

  // Sets Layouts::machines. To be called before layouts are handed out; cheap unless something has changed.
  void Update();
  // At each round of gossip. Warns once, until the replicas have been apart again.
  void Round(MembershipOutbox& out);

 private:
  Knowledge& known_;
  // The newest layout's digest, whether another is active, and AddressBook::machine_changes.
  std::optional<std::tuple<uint64_t, bool, uint64_t>> seen_;
  bool warned_ = false;
};

}  // namespace gyre
