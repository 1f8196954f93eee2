// Parses messages of strangers, who choose what is in them.
#pragma once

#include <absl/status/status.h>
#include <google/protobuf/message.h>
#include <grpcpp/support/byte_buffer.h>

namespace gyre {

// Two bytes make an empty field that takes a hundred when it is parsed: 15 MiB of them would take a gigabyte.
// So a message may have this many fields in all, far beyond what a batch of calls needs.
inline constexpr size_t kFieldsMax = 1 << 18;

// Takes `bytes`. INVALID_ARGUMENT when they are no such message, or have more than kFieldsMax fields.
absl::Status Parse(grpc::ByteBuffer bytes, google::protobuf::Message& message);

// The bytes of `message`, for gRPC.
grpc::ByteBuffer Serialize(const google::protobuf::Message& message);

}  // namespace gyre
