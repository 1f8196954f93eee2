// Gets and puts.
#include "client/gateways/dynamodb/rows/slots.h"

#include <utility>

namespace gyre::dynamodb {

FoundSlot SlotIn(SlotName name, const std::vector<sdk_v1::Value>& values) {
  if (values.empty()) return {std::move(name)};
  std::optional<Slot> slot = DecodeSlot(values.front().bytes);
  if (!slot)
    throw Error(
        Error::Kind::kInternal,
        Join("slot ", name.number,
             " of the stream has an unknown format. A newer gyre-dynamodb wrote it, or another program did"));
  return {std::move(name), std::move(slot), values.front().version};
}

Task<FoundSlot> ReadSlot(Cluster& cluster, SlotName name) {
  const GetResult got = co_await GetKey(cluster, kStreamsKeyspace, SlotKeyOf(name));
  co_return SlotIn(std::move(name), got.values);
}

Task<Written> PutSlot(Cluster& cluster, const FoundSlot& found, uint64_t not_after_ms) {
  return WriteKey(cluster, SlotKeyOf(found.name), EncodeSlot(*found.slot),
                  {.keyspace = kStreamsKeyspace,
                   .expires_at_ms = found.slot->made_ms + kSlotLifeMs,
                   .if_version = found.version,
                   .not_after_ms = not_after_ms},
                  {.beyond_partition_limit = true});  // a block is bounded, and must be able to fill
}

Task<Written> DecideSlot(Cluster& cluster, FoundSlot found, Slot::State state) {
  found.slot->state = state;
  return PutSlot(cluster, found);
}

}  // namespace gyre::dynamodb
