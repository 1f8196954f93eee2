// The steps of one put. Their numbers are those of docs/design/streams.md.
#include "client/gateways/dynamodb/rows/replace.h"

#include <utility>

#include "client/gateways/dynamodb/rows/slots.h"

namespace gyre::dynamodb {
namespace {

// Suppose that front B has found the item absent, and others have created and deleted it since. The stub
// refuses B's put until B's deadline does.
constexpr std::chrono::milliseconds kBriefStubLife{60'000};

// Nobody waits for it. An entry that stays is never shown, and the hourly walk deletes it.
void DeleteEntries(Cluster& cluster, const std::vector<IndexEntry>& entries) {
  for (const IndexEntry& entry : entries)
    Spawn(WriteKey(cluster, entry.key, std::nullopt, {.keyspace = entry.keyspace}));
}

Task<Written> PutRow(Cluster& cluster, const ItemPlace& place, const Replacement& plan,
                     std::optional<uint64_t> if_version) {
  const Row& row = plan.row;
  PutOptions options = {.keyspace = place.table->keyspace(),
                        .if_version = if_version,
                        .not_after_ms = place.table->write_deadline_ms()};
  const InternalWrite internal = {.beyond_partition_limit = plan.beyond_partition_limit,
                                  .timestamp_floor_ms = plan.timestamp_floor_ms};
  if (row.lock) {
    options.expires_at_ms = 0;  // or it would take a committed item with it
  } else if (!row.item.empty()) {
    options.expires_at_ms = plan.expires_at_ms;
  } else if (place.table->keeps_rows()) {
    options.ttl = row.slot ? std::chrono::milliseconds(kStubLifeMs) : kBriefStubLife;
  } else {
    return WriteKey(cluster, place.row_key, std::nullopt, std::move(options), internal);
  }
  return WriteKey(cluster, place.row_key, EncodeRow(row), std::move(options), internal);
}

// For the put of a slot or a lock. The cluster's own words would leave the client wondering why its item has
// twice its size.
void CheckBothFit(const Written& put) {
  if (!absl::IsInvalidArgument(put.status) || ReasonOf(put.status) != Reason::kUntold) return;
  throw Invalid(ErrorOf(put.status).message(),
                ". Streams and transactions store the old and the new item in one value; make the item "
                "smaller, or raise the limit");
}

// Step 2. The row is the only proof that this slot counts, and is about to be replaced. False if the outcome
// is unknown.
Task<bool> ConfirmNamedSlot(Cluster& cluster, const Table& table, const SlotName& name) {
  FoundSlot named;
  const Failure failure = co_await Try(Into(named, ReadSlot(cluster, name)));
  // A table may have been restored without the streams that it once had.
  if (failure && (failure->kind() != Error::Kind::kNoKeyspace || table.stream)) throw Error(*failure);
  if (!named.is_open()) co_return true;
  const Written put = co_await DecideSlot(cluster, std::move(named), Slot::State::kConfirmed);
  if (!put.ok() && !put.outbid() && !put.unknown()) throw ErrorOf(put.status);
  co_return !put.unknown();
}

// Step 3. The number stays 0 if the outcome is unknown.
Task<> TakeNumber(Cluster& cluster, SlotName& name) {
  Awaited<absl::StatusOr<PutResult>> reply;
  cluster.client.AsyncAdd(CounterKeyOf(name.stream_id, name.shard), 1, {.keyspace = kStreamsKeyspace},
                          reply.Callback());
  const absl::StatusOr<PutResult> added = co_await reply;
  if (!OutcomeUnknown(added.status())) name.number = static_cast<uint64_t>(OrThrow(added).sum);
}

// Stores all that must be there before the row is. False if it has to begin again.
Task<bool> Prepare(Cluster& cluster, const ItemPlace& place, const FoundRow& found, const Replacement& plan,
                   FoundSlot& own) {
  const Table& table = *place.table;
  bool is_confirmed = true;
  std::vector<Task<>> steps;
  steps.reserve(plan.entries.added.size());
  for (const IndexEntry& entry : plan.entries.added)
    steps.push_back(PutEntry(cluster, entry, place.row_key, plan.expires_at_ms, plan.beyond_partition_limit));
  if (found.slot) steps.push_back(Into(is_confirmed, ConfirmNamedSlot(cluster, table, *found.slot)));
  if (own.slot) {
    own.name = {table.stream->id, table.stream->ShardOf(place.row_key)};
    own.slot->made_ms = table.replied_at.At(cluster.now());
    own.slot->version = found.version;
    steps.push_back(TakeNumber(cluster, own.name));
  }
  co_await All(std::move(steps));
  if (!own.slot || !is_confirmed) co_return is_confirmed;
  if (own.name.number == 0) co_return false;

  const Written put = co_await PutSlot(cluster, own, table.write_deadline_ms());  // step 4
  CheckBothFit(put);
  if (!put.ok() && !put.outbid() && !put.unknown()) throw ErrorOf(put.status);
  own.version = put.version;
  co_return put.ok();
}

// Step 6. Once the slot is confirmed, a stub has nothing left to prove. `stub_version` is 0 if the row is
// none.
Task<> ConfirmOwnSlot(Cluster& cluster, ItemPlace place, FoundSlot own, uint64_t stub_version) {
  cluster.counts->stream_records += own.slot->records.size();
  const Written put = co_await DecideSlot(cluster, std::move(own), Slot::State::kConfirmed);
  const Replacement brief_stub = {.beyond_partition_limit = true};
  if (stub_version != 0 && (put.ok() || put.outbid()))
    co_await PutRow(cluster, place, brief_stub, stub_version);
}

// The row was certainly not put. Readers would void the slot too, but only after two seconds.
void TakeBack(Cluster& cluster, const Replacement& plan, const FoundSlot& own) {
  DeleteEntries(cluster, plan.entries.added);
  if (own.name.number != 0) Spawn(DecideSlot(cluster, own, Slot::State::kVoid));
}

}  // namespace

Task<Replaced> Replace(Cluster& cluster, const ItemPlace& place, const FoundRow& found, Replacement plan) {
  FoundSlot own = {.slot = std::exchange(plan.slot, std::nullopt)};
  Replaced replaced;
  if (own.slot || found.slot || !plan.entries.added.empty()) {
    bool is_prepared = false;
    const Failure failure = co_await Try(Into(is_prepared, Prepare(cluster, place, found, plan, own)));
    if (!is_prepared) {
      TakeBack(cluster, plan, own);
      if (failure) throw Error(*failure);
      co_return replaced;
    }
  }

  if (own.slot) plan.row.slot = own.name;
  const Written put = co_await PutRow(cluster, place, plan, found.version);  // step 5
  if (put.ok()) {
    DeleteEntries(cluster, plan.entries.removed);
    if (own.slot)
      Spawn(ConfirmOwnSlot(cluster, place, std::move(own), plan.row.item.empty() ? put.version : 0));
  } else if (!put.unknown()) {
    TakeBack(cluster, plan, own);
  }
  if (plan.row.lock) CheckBothFit(put);
  if (!put.ok() && !put.outbid()) throw ErrorOf(put.status, /*may_have_written=*/true);
  replaced = {put.ok() ? Replaced::Outcome::kDone : Replaced::Outcome::kOutbid, put.version};
  co_return replaced;
}

Task<> Overwrite(Cluster& cluster, ItemPlace place, std::optional<Item> item, uint64_t floor_ms) {
  Replacement plan;
  if (item) plan = {{.item = EncodeItem(*item, {})}, place.table->ExpiryOf(*item)};
  plan.timestamp_floor_ms = floor_ms;
  item.reset();  // it may take a hundred times its bytes
  const Written put = co_await PutRow(cluster, place, plan, std::nullopt);
  if (!put.ok()) throw ErrorOf(put.status, /*may_have_written=*/true);
}

Task<Written> PutStub(Cluster& cluster, const ItemPlace& place) {
  PutOptions stub = {.keyspace = place.table->keyspace(), .ttl = kBriefStubLife, .if_version = 0};
  stub.not_after_ms = place.table->write_deadline_ms();
  return WriteKey(cluster, place.row_key, EncodeRow({}), std::move(stub));
}

Task<bool> StaysAbsent(Cluster& cluster, const ItemPlace& place) {
  const PutOptions if_absent = {.keyspace = place.table->keyspace(), .if_version = 0};
  const Written deleted = co_await WriteKey(cluster, place.row_key, std::nullopt, if_absent);
  if (!deleted.ok() && !deleted.outbid()) throw ErrorOf(deleted.status);
  co_return deleted.ok();
}

Task<> PutEntry(Cluster& cluster, const IndexEntry& entry, const std::string& row_key, uint64_t expires_at_ms,
                bool beyond_partition_limit) {
  const PutOptions options = {.keyspace = entry.keyspace, .expires_at_ms = ExpiryOfEntry(expires_at_ms)};
  const InternalWrite internal = {.beyond_partition_limit = beyond_partition_limit};
  const Written put = co_await WriteKey(cluster, entry.key, row_key, options, internal);
  if (!put.ok()) throw ErrorOf(put.status);
}

}  // namespace gyre::dynamodb
