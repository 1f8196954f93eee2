// Sentences and sums that the coordinator's files share.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <optional>
#include <string>
#include <string_view>

#include "server/core/layout/layout.h"
#include "server/core/layout/quorum.h"
#include "server/core/layout/replica_set.h"
#include "server/core/message/turn.h"

namespace gyre {

// UNKNOWN: a write may have taken effect without its quorum.
absl::Status OutcomeUnknown(const std::string& why);
// UNAVAILABLE with counts, by which a client knows that the call had no effect.
absl::Status ShutsDown();
// What to say at the deadline of a write that `need` replicas must confirm: UNAVAILABLE if nothing was stored
// or sent yet, else UNKNOWN. These and the next say how many replicas answered, in words and as Acks.
absl::Status WriteNotBegun(int need);
absl::Status WriteTimedOut(const Quorum& quorum);
// UNKNOWN: too many replicas failed after the write was sent.
absl::Status WriteLost(const Quorum& quorum);
absl::Status ReadTimedOut(const Quorum& quorum);
// UNAVAILABLE: no replica that answers has seen what the context of a read has.
absl::Status NotSeenYet();

// The number of replicas that must answer: what was asked for, else what the keyspace says. INVALID_ARGUMENT
// naming `field` when it can never be; UNAVAILABLE when the cluster has fewer nodes than that now.
// `replicas`: how many replicas the key has in the group of `region`, which is Origin::region.
absl::StatusOr<int> NeededReplicas(const char* field, const std::optional<ReplicaCount>& asked,
                                   const ReplicaCount& usual, const KeyspaceSpec& keyspace, int replicas,
                                   std::string_view region);
// False if it matters from which region a call comes, and that is not known. W3 was removed, and a client in
// the west still asks it. If that get went to the home, it would miss the puts that the west has
// acknowledged.
bool KnowsGroup(const Turn& turn, const KeyspaceSpec& keyspace, std::string_view region);
// UNAVAILABLE with counts, for that case.
absl::Status GroupIsUnknown();

// Who answers for a key, and who must be told of it: the replicas by the layout that is read by, and by all
// that are active. Unless `strict`, for each that cannot be reached the next node of the preference list that
// can stands in, as far as there are such nodes (a sloppy quorum: DeCandia et al., "Dynamo", section 4.6).
// Only the group of `region` is read, counts, and gets fallbacks, each from the region of its replica.
ReplicaSet ReadersOf(const Turn& turn, const KeyspaceSpec& keyspace, Token token, bool strict,
                     std::string_view region);
ReplicaSet HoldersOf(const Turn& turn, const KeyspaceSpec& keyspace, Token token, bool strict,
                     std::string_view region);

// The keyspace as the layout has it that is read by: its n may be another there.
const KeyspaceSpec& AsRead(const Turn& turn, const KeyspaceSpec& keyspace);

// Those that have not expired, taken out of the record.
std::vector<ReadValue> TakeValues(Record& record, uint64_t now_ms, bool keys_only);

// OK, or INVALID_ARGUMENT: a key must have 1 to kKeyBytesMax bytes.
using rules::CheckKey;
// The same of its key, value, expiry and write id. Times are milliseconds since 1970.
absl::Status CheckWrite(const PutCall& call, const NodeLimits& limits, uint64_t now_ms);
absl::Status CheckWrite(const DeleteCall& call);
// When the value of a put expires. At most one of the two is set; neither: never.
struct Expiry {
  uint64_t at_ms = 0;  // since 1970
  uint64_t ttl_ms = 0;
};
Expiry ExpiryOf(const PutCall& call, const KeyspaceSpec& keyspace);
// INVALID_ARGUMENT where a linearizable keyspace is asked for anything else.
absl::Status CheckMajority(const KeyspaceSpec& keyspace, const std::optional<ReplicaCount>& asked);
// RESOURCE_EXHAUSTED.
absl::Status PartitionIsFull();

// The version that this write made, if the record still has it; otherwise nullptr.
const Version* FindWrite(const Record& record, const WriteId& id);
// The keyspace of a call, or nullptr. The empty name stands for "default".
const KeyspaceSpec* KeyspaceOfCall(const View& view, const std::string& name);
// As KeyspaceOfCall, or INVALID_ARGUMENT.
absl::StatusOr<const KeyspaceSpec*> FindKeyspace(const View& view, const std::string& name);

// "2 of 3 replicas are needed but only 1 can be reached (down: …)"; of those that cannot, or did not answer.
std::string DescribeMissing(const Turn& turn, const ReplicaSet& replicas, Quorum::Group group);
std::string DescribeMissing(const Turn& turn, const ReplicaSet& replicas, int need);  // of all

}  // namespace gyre
