// What any front does about the locks and the record of a transaction, whoever began it.
//
// To abort is to delete a pending record on the condition of its version. A version never returns, so the
// commit then fails, however long its front was paused. Errors: tasks that return no Written throw Error.
#pragma once

#include "client/common/dynamodb/format/transaction_record.h"
#include "client/gateways/dynamodb/rows/replace.h"
#include "client/gateways/dynamodb/table/catalog.h"

namespace gyre::dynamodb {

// So long a request waits for other writers and transactions.
inline constexpr std::chrono::seconds kPatience{5};
// What it is told then.
Error ItemIsBusy();

// For a field of a LockOwner.
std::string RandomOwnerId(const Chance& random);

struct FoundRecord {
  TransactionRecord record;
  uint64_t version = 0;
  uint64_t age_ms = 0;
};

// The record of that token. It may be of another attempt.
Task<std::optional<FoundRecord>> ReadRecord(Cluster& cluster, const LockOwner& owner);
// These are on the condition of `found.version`.
Task<Written> PutRecord(Cluster& cluster, const FoundRecord& found, TransactionRecord::State state,
                        uint64_t not_after_ms = 0);
Task<Written> Abort(Cluster& cluster, const FoundRecord& found);

enum class Verdict : uint8_t {
  kPending,
  kCommitted,
  // Either it was aborted, or it has finished and expired since the lock was read. So the old side counts
  // only once its release has succeeded.
  kNoRecord,
};
// Waits while the record is pending, but not beyond `until`. Aborts it after two seconds, because its front
// may be dead. With `waits_since`, the caller's waits for earlier transactions count towards those seconds.
Task<Verdict> AwaitVerdict(Cluster& cluster, Catalog& catalog, const LockOwner& owner, Instant until,
                           std::optional<Instant> waits_since = std::nullopt);

// When it returns, the lock of `found` is certainly gone.
Task<> Release(Cluster& cluster, const ItemPlace& place, const FoundRow& found, bool committed);

// Reads the row, and releases a lock that is decided. It does not wait for a pending one: if the result has
// a lock, call AwaitVerdict and read again.
Task<FoundRow> ReadUnlocked(Cluster& cluster, const ItemPlace& place);
// The same, for a row that the caller has just read.
Task<FoundRow> Unlocked(Cluster& cluster, const ItemPlace& place, FoundRow found);

// Ends a transaction whose front seems dead: aborts it unless it is committed, releases its locks, and
// finishes it.
Task<> Recover(Cluster& cluster, Catalog& catalog, LockOwner owner);

}  // namespace gyre::dynamodb
