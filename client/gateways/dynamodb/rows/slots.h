// Reads and writes single slots of a stream. A slot is put once, and changes at most once: from open to
// confirmed or void.
#pragma once

#include <optional>

#include "client/common/dynamodb/format/slot.h"
#include "client/gateways/dynamodb/table/calls.h"

namespace gyre::dynamodb {

struct FoundSlot {
  SlotName name;
  std::optional<Slot> slot = {};  // nothing: it is missing
  uint64_t version = 0;

  bool is_open() const { return slot && slot->state == Slot::State::kOpen; }
  bool is_decided() const { return slot && !is_open(); }
};

// Both throw Error.
FoundSlot SlotIn(SlotName name, const std::vector<sdk_v1::Value>& values);
Task<FoundSlot> ReadSlot(Cluster& cluster, SlotName name);

// Puts `found.slot` on the condition of `found.version`.
Task<Written> PutSlot(Cluster& cluster, const FoundSlot& found, uint64_t not_after_ms = 0);
// The same in another state. It has no deadline, so a refusal means that another front has decided the slot.
Task<Written> DecideSlot(Cluster& cluster, FoundSlot found, Slot::State state);

}  // namespace gyre::dynamodb
