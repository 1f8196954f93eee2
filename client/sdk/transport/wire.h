// Between the SDK's values and the protocol's messages. Internal to the SDK: includes protobuf.
#pragma once

#include <absl/status/status.h>
#include <cstddef>
#include <optional>
#include <string_view>

#include "gyre/connection.h"
#include "proto/kv.pb.h"

namespace gyre {
inline namespace sdk_v1 {

// Of the longest message that is sent to a node, or taken from one.
inline constexpr int kMessageBytesMax = 16 << 20;

// About how many bytes a request takes on the wire; never less than its payload.
size_t WireBytes(const Request& request);

// INVALID_ARGUMENT, a sentence with the limit, for a request that no message can hold. To be asked before it
// is sent: gRPC would end the session, and with it the calls of others.
absl::Status CheckLength(const Request& request);

// Whether a stream that ended with `error`, of gRPC, ended before the other side took `request`: the request
// is longer than what that takes as a message.
bool RefusedAsTooLong(const Request& request, std::string_view error);

void ToWire(const Replicas& replicas, v1::Replicas& wire);
std::optional<Replicas> ReplicasOf(const v1::Replicas& wire);  // nullopt if it is unset
// Fills `wire`, but not its id and timeout.
void ToWire(const Request& request, v1::SessionRequest& wire);
void ToWire(const ChangesRequest& request, v1::ChangesRequest& wire);

// Takes the bytes out of `wire`.
AttemptResult FromWire(v1::SessionReply& wire);
GetResult FromWire(v1::GetReply& wire);
ChangesReply FromWire(v1::ChangesReply& wire);

// The layout that the answering node knows; 0 when the reply does not say.
uint64_t LayoutEpochOf(const v1::SessionReply& wire);

}  // namespace sdk_v1
}  // namespace gyre
