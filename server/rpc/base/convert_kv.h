// Between the public protocol and the core's calls and results: field by field, no decisions.
#pragma once

#include <absl/status/statusor.h>
#include <optional>

#include "proto/kv.grpc.pb.h"
#include "server/core/coordinator/acks.h"
#include "server/core/message/call.h"

namespace gyre {

// These take the bytes out of `request`. INVALID_ARGUMENT names the field that no call can have.
absl::StatusOr<Call> ToCall(v1::PutRequest&& request);
absl::StatusOr<Call> ToCall(v1::PutPageRequest&& request);
absl::StatusOr<Call> ToCall(v1::GetRequest&& request);
absl::StatusOr<Call> ToCall(v1::DeleteRequest&& request);
absl::StatusOr<Call> ToCall(v1::AddRequest&& request);
absl::StatusOr<Call> ToCall(v1::ScanRequest&& request);
absl::StatusOr<Call> ToCall(v1::RangeRequest&& request);
absl::StatusOr<Call> ToCall(v1::ChangesRequest&& request);
absl::StatusOr<Call> ToCall(v1::SessionRequest&& request);

// These take the bytes out of `call`. Of a get only the key is forwarded.
void FromCall(PutCall&& call, v1::PutRequest& request);
void FromCall(DeleteCall&& call, v1::DeleteRequest& request);
void FromCall(PutCall&& call, v1::AddRequest& request);
void FromCall(ChangesCall&& call, v1::ChangesRequest& request);
void FromCall(GetCall&& call, v1::GetRequest& request);

void FromResult(WriteResult&& result, uint64_t layout_epoch, v1::PutReply& reply);
void FromResult(WriteResult&& result, uint64_t layout_epoch, v1::DeleteReply& reply);
void FromResult(WriteResult&& result, uint64_t layout_epoch, v1::AddReply& reply);
void FromResult(GetResult&& result, uint64_t layout_epoch, v1::GetReply& reply);
void FromResult(ScanResult&& result, uint64_t layout_epoch, v1::ScanReply& reply);
void FromResult(ChangesResult&& result, uint64_t layout_epoch, v1::ChangesReply& reply);
void FromRefusal(CallResult&& refused, v1::Refusal& wire);  // REQUIRES: it has a refusal
void FromAcks(const Acks& acks, v1::Acknowledgements& wire);
// Into a session's reply, all but its id.
void FromResult(CallResult&& result, v1::SessionReply& reply);
// From the reply to a forwarded call.
CallResult ToResult(v1::SessionReply&& reply);

absl::StatusOr<std::optional<ReplicaCount>> ToReplicaCount(const char* field, bool set,
                                                           const v1::Replicas& replicas);
void FromReplicaCount(const ReplicaCount& count, v1::Replicas& replicas);

// 16 bytes, or none.
absl::StatusOr<WriteId> ToWriteId(const std::string& bytes);
std::string FromWriteId(const WriteId& id);

}  // namespace gyre
