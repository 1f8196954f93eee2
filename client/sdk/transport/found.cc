// A GetResult as the payload of a status, in the encoding of the wire.
#include "client/sdk/transport/found.h"

#include <string>

#include "client/sdk/transport/wire.h"
#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr char kFoundPayload[] = "gyre/found";

}  // namespace

void AttachValueFound(const GetResult& found, absl::Status& status) {
  v1::GetReply wire;
  wire.set_context(found.context);
  for (const Value& value : found.values) {
    v1::Value& to = *wire.add_values();
    to.set_value(value.bytes);
    to.set_dot(value.dot);
    to.set_expires_at_ms(value.expires_at_ms);
    to.set_version(value.version);
  }
  status.SetPayload(kFoundPayload, absl::Cord(wire.SerializeAsString()));
}

std::optional<GetResult> ValueFound(const absl::Status& status) {
  const absl::optional<absl::Cord> payload = status.GetPayload(kFoundPayload);
  v1::GetReply wire;
  if (!payload || !wire.ParseFromString(std::string(*payload))) return std::nullopt;
  return FromWire(wire);
}

}  // namespace sdk_v1
}  // namespace gyre
