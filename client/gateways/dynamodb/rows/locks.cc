// Asks records, and puts the side that counts.
#include "client/gateways/dynamodb/rows/locks.h"

#include <algorithm>
#include <utility>

namespace gyre::dynamodb {
namespace {

using RecordState = TransactionRecord::State;

constexpr std::chrono::milliseconds kAbortAfter{2000};
constexpr std::chrono::milliseconds kAskAgainMax{50};
constexpr std::chrono::minutes kTokenLife{10};
constexpr int kReleasesMax = 4;       // in a row, of one row
constexpr int kPollsForRelease = 16;  // Their pauses add up to 70 ms.

Verdict VerdictOf(const std::optional<FoundRecord>& found, const LockOwner& owner) {
  if (!found || found->record.owner != owner) return Verdict::kNoRecord;
  return found->record.state == RecordState::kPending ? Verdict::kPending : Verdict::kCommitted;
}

Task<> ReleaseTarget(Cluster& cluster, Catalog& catalog, const TransactionRecord& record,
                     const TransactionRecord::Target& target) {
  ItemPlace place = {.row_key = target.row_key};
  place.table = co_await catalog.FindById(target.table_name, target.table_id);
  if (place.table == nullptr) co_return;
  const FoundRow found = co_await ReadRow(cluster, place);
  if (found.lock && found.lock->owner == record.owner)
    co_await Release(cluster, place, found, record.state == RecordState::kCommitted);
}

// Only the record lists the items. They go one at a time, because no turnstile has counted their memory.
// REQUIRES: the record is committed, or this front has aborted it.
Task<> ReleaseTargets(Cluster& cluster, Catalog& catalog, TransactionRecord record) {
  Failure first;
  for (const TransactionRecord::Target& target : record.targets) {
    const Instant begun = cluster.now();
    const Failure failure = co_await Try(ReleaseTarget(cluster, catalog, record, target));
    if (!first) first = failure;
    if (failure && cluster.now() - begun > kAbortAfter) break;  // or a hundred timeouts would add up
  }
  if (first) throw Error(*first);
  ++cluster.counts->transactions_recovered;
}

// The owner of a committed lock is already releasing it. A second release would end later, and by then the
// owner's next transaction would have the item. True if `found` has become a newer row.
Task<bool> AwaitOwnersRelease(Cluster& cluster, const ItemPlace& place, FoundRow& found) {
  std::chrono::microseconds pause(500);
  for (int polls = 0; polls < kPollsForRelease; ++polls, pause += pause / 4) {
    const uint64_t version = found.version;
    found = co_await ReadRow(cluster, place);
    if (found.version != version) co_return true;
    co_await Pause(cluster, pause);
  }
  co_return false;
}

}  // namespace

std::string RandomOwnerId(const Chance& random) {
  std::string bytes;
  while (bytes.size() < LockOwner::kBytes) bytes += static_cast<char>(random());
  return bytes;
}

Error ItemIsBusy() {
  return {Error::Kind::kConflict,
          "other writers or transactions kept this item busy for five seconds; nothing was changed. Send the "
          "request again"};
}

Task<std::optional<FoundRecord>> ReadRecord(Cluster& cluster, const LockOwner& owner) {
  const std::string key = RecordKeyOf(owner);
  const GetResult row = co_await GetKey(cluster, kCatalogKeyspace, key);
  if (!row.found()) co_return std::nullopt;
  std::optional<TransactionRecord> record = DecodeTransactionRecord(key, row.values.front().bytes);
  if (!record)
    throw Error(Error::Kind::kInternal, Join("the record ", key,
                                             " of a transaction has an unknown format. A newer gyre-dynamodb "
                                             "wrote it, or another program did"));
  FoundRecord found = {*std::move(record), row.version()};
  found.age_ms = row.now_ms - std::min(row.now_ms, found.record.begun_ms);
  co_return found;
}

Task<Written> PutRecord(Cluster& cluster, const FoundRecord& found, RecordState state,
                        uint64_t not_after_ms) {
  TransactionRecord record = found.record;
  record.state = state;
  PutOptions options = {
      .keyspace = kCatalogKeyspace, .if_version = found.version, .not_after_ms = not_after_ms};
  if (state == RecordState::kFinished) {
    record.targets.clear();
    options.ttl = kTokenLife;
  } else {
    options.expires_at_ms = 0;  // a lock that outlived its record would be undone
  }
  return WriteKey(cluster, RecordKeyOf(record.owner), EncodeTransactionRecord(record), std::move(options));
}

Task<Written> Abort(Cluster& cluster, const FoundRecord& found) {
  return WriteKey(cluster, RecordKeyOf(found.record.owner), std::nullopt,
                  {.keyspace = kCatalogKeyspace, .if_version = found.version});
}

Task<Verdict> AwaitVerdict(Cluster& cluster, Catalog& catalog, const LockOwner& owner, Instant until,
                           std::optional<Instant> waits_since) {
  const Instant begun = waits_since.value_or(cluster.now());
  for (std::chrono::milliseconds pause(1);; pause = std::min(2 * pause, kAskAgainMax)) {
    const std::optional<FoundRecord> found = co_await ReadRecord(cluster, owner);
    const Verdict verdict = VerdictOf(found, owner);
    if (verdict != Verdict::kPending || cluster.now() >= until) co_return verdict;
    if (std::chrono::milliseconds(found->age_ms) >= kAbortAfter || cluster.now() - begun >= kAbortAfter) {
      const Written aborted = co_await Abort(cluster, *found);
      if (aborted.ok()) {
        Spawn(ReleaseTargets(cluster, catalog, found->record));
        co_return Verdict::kNoRecord;
      }
    }
    co_await Pause(cluster, pause);
  }
}

// Nobody ever puts a lock again. So another version proves that it is gone.
Task<> Release(Cluster& cluster, const ItemPlace& place, const FoundRow& found, bool committed) {
  for (int attempt = 0; attempt < kReleasesMax; ++attempt) {
    Replacement plan = PlanRelease(place, *found.lock, committed, cluster.random);
    const Replaced replaced = co_await Replace(cluster, place, found, std::move(plan));
    if (replaced.outcome != Replaced::Outcome::kAgain) co_return;
  }
  throw Error(Error::Kind::kUnavailable,
              "the stream of this table takes no records now; nothing was changed. See gyre cluster status");
}

Task<FoundRow> ReadUnlocked(Cluster& cluster, const ItemPlace& place) {
  FoundRow found = co_await ReadRow(cluster, place);
  co_return co_await Unlocked(cluster, place, std::move(found));
}

Task<FoundRow> Unlocked(Cluster& cluster, const ItemPlace& place, FoundRow found) {
  for (int releases = 0; found.lock && releases < kReleasesMax; ++releases) {
    const std::optional<FoundRecord> record = co_await ReadRecord(cluster, found.lock->owner);
    const Verdict verdict = VerdictOf(record, found.lock->owner);
    if (verdict == Verdict::kPending) break;
    if (verdict == Verdict::kCommitted && std::chrono::milliseconds(record->age_ms) < kAbortAfter) {
      const bool is_released = co_await AwaitOwnersRelease(cluster, place, found);
      if (is_released) continue;
    }
    co_await Release(cluster, place, found, verdict == Verdict::kCommitted);
    found = co_await ReadRow(cluster, place);
  }
  co_return found;
}

Task<> Recover(Cluster& cluster, Catalog& catalog, LockOwner owner) {
  const std::optional<FoundRecord> found = co_await ReadRecord(cluster, owner);
  const Verdict verdict = VerdictOf(found, owner);
  if (verdict == Verdict::kNoRecord || found->record.state == RecordState::kFinished) co_return;
  Written ended;
  if (verdict == Verdict::kPending) ended = co_await Abort(cluster, *found);
  if (ended.ok()) co_await ReleaseTargets(cluster, catalog, found->record);
  if (verdict == Verdict::kCommitted) ended = co_await PutRecord(cluster, *found, RecordState::kFinished);
  if (!ended.ok() && !ended.outbid()) throw ErrorOf(ended.status);
}

}  // namespace gyre::dynamodb
