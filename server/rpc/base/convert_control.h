// Between the membership messages on the wire and their values: field by field, no decisions.
#pragma once

#include <absl/status/statusor.h>

#include "proto/peer.grpc.pb.h"
#include "server/core/membership/base/messages.h"
#include "server/rpc/base/convert_layout.h"

namespace gyre {

// INVALID_ARGUMENT for a message that no node sends.
absl::StatusOr<control::Message> ToControl(const v1::ControlMessage& from);
void FromControl(const control::Message& from, v1::ControlMessage& to);

void FromFacts(const NodeFactsValue& from, v1::NodeFacts& to, bool with_rows = true);

}  // namespace gyre
