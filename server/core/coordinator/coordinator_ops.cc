// Sentences and sums that the coordinator's files share.
#include "server/core/coordinator/coordinator_ops.h"

#include <bit>

#include "server/core/coordinator/acks.h"
#include "server/core/coordinator/reason.h"
#include "server/core/layout/shared_machines.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

// NOLINTNEXTLINE(bugprone-throwing-static-initialization): it is too short to allocate.
const std::string kDefaultKeyspace = "default";
static_assert(rules::kKeyBytesMax == kKeyBytesMax && rules::kPageRowsMax == ScanCall::kRowsMax);

absl::Status CheckRetry(bool retry, const WriteId& write_id) {
  if (!retry || !write_id.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "write_id is empty; a retry must carry the write_id of the first attempt");
}

Acks CountsOf(const Quorum& quorum) { return {quorum.acks(), quorum.need()}; }

std::string CountText(const Quorum& quorum) {
  return std::to_string(quorum.acks()) + " of " + std::to_string(quorum.need()) + " replicas ";
}

// For each of `slots` that cannot be reached, the next of its region's preference list that can.
void StandIn(const Turn& turn, const View& view, Token token, Quorum::Slots slots, ReplicaSet& set) {
  for (int slot = 0; slot < set.size(); ++slot) {
    if ((slots >> slot & 1) == 0 || turn.Up(set[slot])) continue;
    for (const MemberIndex member : view.ring.PreferencesIn(view.ring.RegionOf(set[slot]), token)) {
      const NodeId id = view.ring.members()[member].id;
      if (!turn.Up(id) || set.SlotOf(id) >= 0 || SharesMachine(turn.layouts, set, slot, id)) continue;
      set.StandIn(slot, id);
      break;
    }
  }
}

}  // namespace

absl::Status OutcomeUnknown(const std::string& why) {
  return absl::UnknownError("outcome unknown: " + why +
                            "; the write may still take effect. Read the key to see");
}

absl::Status ShutsDown() {
  return WithAcks(absl::UnavailableError("this node is shutting down; nothing was changed. Ask another node"),
                  {0, 1});
}

absl::Status WriteNotBegun(int need) {
  return WithAcks(absl::UnavailableError("the write could not start in time; nothing was changed. Try again"),
                  {0, need});
}

absl::Status WriteTimedOut(const Quorum& quorum) {
  return WithAcks(OutcomeUnknown(CountText(quorum) + "confirmed the write in time"), CountsOf(quorum));
}

absl::Status WriteLost(const Quorum& quorum) {
  return WithAcks(OutcomeUnknown(CountText(quorum) + "confirmed the write and too many of the others failed"),
                  CountsOf(quorum));
}

absl::Status NotSeenYet() {
  return absl::UnavailableError(
      "no reachable replica is as new as the context of this read; try again when more replicas are up, or "
      "read without the context");
}

absl::Status ReadTimedOut(const Quorum& quorum) {
  return WithAcks(absl::UnavailableError(CountText(quorum) + "answered the read in time"), CountsOf(quorum));
}

absl::StatusOr<int> NeededReplicas(const char* field, const std::optional<ReplicaCount>& asked,
                                   const ReplicaCount& usual, const KeyspaceSpec& keyspace, int replicas,
                                   std::string_view region) {
  const int n = keyspace.CopiesOfGroup(region);
  const ReplicaCount& count = asked ? *asked : usual;
  if (absl::Status status = rules::CheckCount(field, count, keyspace.name, n); !status.ok()) return status;
  const int need = CountOf(count, replicas);
  if (need == 0) {
    return WithAcks(absl::UnavailableError(std::string(field) + " is " + std::to_string(count.count) +
                                           " but the cluster has " + std::to_string(replicas) +
                                           " node(s); add nodes or ask for fewer replicas"),
                    {0, CountOf(count, n)});
  }
  return need;
}

bool KnowsGroup(const Turn& turn, const KeyspaceSpec& keyspace, std::string_view region) {
  if (!region.empty() || !turn.spans_regions()) return true;
  const auto has_groups = [&](const View* view) {
    const KeyspaceSpec* const there = view == nullptr ? nullptr : view->Keyspace(keyspace.id);
    return there != nullptr && view->ReplicationOf(*there).has_several_groups();
  };
  return !has_groups(turn.view().get()) && !has_groups(turn.layouts.other.get());
}

absl::Status GroupIsUnknown() {
  return WithAcks(absl::UnavailableError("the keyspace has local quorums, and the node that was asked is no "
                                         "member; nothing was changed. Ask a member in your region"),
                  {0, 1});
}

const KeyspaceSpec& AsRead(const Turn& turn, const KeyspaceSpec& keyspace) {
  const KeyspaceSpec* const read = turn.reads()->Keyspace(keyspace.id);
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): it belongs to a view.
  return read == nullptr ? keyspace : *read;
}

ReplicaSet ReadersOf(const Turn& turn, const KeyspaceSpec& keyspace, Token token, bool strict,
                     std::string_view region) {
  ReplicaSet readers = ReplicaSet::ToRead(*turn.reads(), AsRead(turn, keyspace), token, region);
  if (!strict && !keyspace.strict) StandIn(turn, *turn.reads(), token, readers.first(), readers);
  return readers;
}

ReplicaSet HoldersOf(const Turn& turn, const KeyspaceSpec& keyspace, Token token, bool strict,
                     std::string_view region) {
  ReplicaSet holders = ReplicaSet::ToWrite(*turn.view(), keyspace, token, region);
  const bool sloppy = !strict && !keyspace.strict;
  Quorum::Slots by_other = 0;
  const View* const other = turn.layouts.other.get();
  if (const KeyspaceSpec* there = other == nullptr ? nullptr : other->Keyspace(keyspace.id)) {
    holders.Join(ReplicaSet::ToWrite(*other, *there, token, region));
    // An old member stands in for an old replica. After an abort, nobody would wait for a newcomer's hints.
    const Quorum::Slots only_other = holders.second() & ~holders.first();
    by_other = turn.view()->layout.abort ? only_other : holders.second();
    if (sloppy) StandIn(turn, *other, token, by_other, holders);
  }
  if (sloppy) StandIn(turn, *turn.view(), token, holders.first() & ~by_other, holders);
  return holders;
}

const Version* FindWrite(const Record& record, const WriteId& id) {
  if (id.empty()) return nullptr;
  for (const Version& version : record.versions) {
    if (version.write_id == id) return &version;
  }
  return nullptr;
}

std::vector<ReadValue> TakeValues(Record& record, uint64_t now_ms, bool keys_only) {
  std::vector<ReadValue> values;
  for (const Version* visible : VisibleVersions(record, now_ms)) {
    Version& version = record.versions[static_cast<size_t>(visible - record.versions.data())];
    values.push_back({keys_only ? std::string() : std::move(version.value), version.dot, version.expires_ms});
  }
  return values;
}

absl::Status CheckWrite(const PutCall& call, const NodeLimits& limits, uint64_t now_ms) {
  const rules::Put put = {call.key, call.value.size(), call.ttl_ms, call.expires_ms, call.else_expires_ms};
  if (absl::Status status = rules::CheckPut(put, limits.value_bytes, now_ms); !status.ok()) return status;
  return CheckRetry(call.retry, call.write_id);
}

absl::Status CheckWrite(const DeleteCall& call) {
  if (absl::Status status = CheckKey(call.key); !status.ok()) return status;
  return CheckRetry(call.retry, call.write_id);
}

absl::Status CheckMajority(const KeyspaceSpec& keyspace, const std::optional<ReplicaCount>& asked) {
  return keyspace.linearizable() ? rules::CheckMajority(asked, keyspace.name) : absl::OkStatus();
}

Expiry ExpiryOf(const PutCall& call, const KeyspaceSpec& keyspace) {
  if (call.expires_ms) return {.at_ms = *call.expires_ms};
  const uint64_t ttl_ms = call.ttl_ms ? static_cast<uint64_t>(*call.ttl_ms) : keyspace.ttl_ms;
  return {.at_ms = ttl_ms == 0 ? call.else_expires_ms : 0, .ttl_ms = ttl_ms};
}

absl::Status PartitionIsFull() {
  const absl::Status full = absl::ResourceExhaustedError(
      "the partition of this key is full (limits.partition_rows, limits.partition_bytes), and takes no new "
      "keys; nothing was changed. Use another partition, or delete keys. Deleted and expired keys can fill "
      "it too, at ten times these limits, while a member that is down blocks garbage collection");
  return WithFailureReason(full, FailureReason::kPartitionFull);
}

const KeyspaceSpec* KeyspaceOfCall(const View& view, const std::string& name) {
  return view.Keyspace(name.empty() ? kDefaultKeyspace : name);
}

absl::StatusOr<const KeyspaceSpec*> FindKeyspace(const View& view, const std::string& name) {
  const KeyspaceSpec* keyspace = KeyspaceOfCall(view, name);
  if (keyspace == nullptr) {
    const absl::Status unknown =
        absl::InvalidArgumentError("keyspace \"" + (name.empty() ? kDefaultKeyspace : name) +
                                   "\" does not exist; create it with: gyre keyspace create");
    return WithFailureReason(unknown, FailureReason::kNoSuchKeyspace);
  }
  return keyspace;
}

std::string DescribeMissing(const Turn& turn, const ReplicaSet& replicas, int need) {
  return DescribeMissing(
      turn, replicas, {static_cast<Quorum::Slots>((1u << replicas.size()) - 1), static_cast<uint8_t>(need)});
}

std::string DescribeMissing(const Turn& turn, const ReplicaSet& replicas, Quorum::Group group) {
  const int need = group.need;
  const std::string size = std::to_string(std::popcount(group.slots));
  int reachable = 0;
  int fallbacks = 0;
  std::string missing;
  for (int slot = 0; slot < replicas.size(); ++slot) {
    if ((group.slots >> slot & 1) == 0) continue;
    const NodeId node = replicas.primary(slot);
    if (turn.Up(node)) {
      ++reachable;
      continue;
    }
    if (replicas.hint_for(slot) && turn.Up(replicas[slot])) ++fallbacks;
    missing += (missing.empty() ? "" : ", ") + ToString(node);
  }
  if (reachable >= need) {
    return std::to_string(need) + " of " + size +
           " replicas are needed, and too few of the reachable ones could answer: a node answers no reads if "
           "its disk fails, or while it refills a lost store, which needs the key's other replicas to be up" +
           (missing.empty() ? std::string() : " (down: " + missing + ")");
  }
  return std::to_string(need) + " of " + size + " replicas are needed but only " + std::to_string(reachable) +
         " can be reached" +
         (fallbacks > 0 ? ", and " + std::to_string(fallbacks) + " fallback node(s)" : std::string()) +
         " (down: " + missing + ")" +
         (turn.layouts.machines != nullptr ? ", and no two copies may count on one machine" : "");
}

}  // namespace gyre
