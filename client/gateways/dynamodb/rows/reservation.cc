// Puts a reservation with its record, writes over it, and removes what is left.
#include "client/gateways/dynamodb/rows/reservation.h"

#include <utility>

namespace gyre::dynamodb {
namespace {

std::string AttemptOfReservations() { return std::string(LockOwner::kBytes, '\0'); }

}  // namespace

bool IsReservation(const ItemLock& lock) { return lock.owner.attempt == AttemptOfReservations(); }

Task<Replaced> ReserveAndReplace(Cluster& cluster, const ItemPlace& place, const FoundRow& found,
                                 Replacement plan) {
  if (!plan.slot && plan.entries.added.empty())
    co_return co_await Replace(cluster, place, found, std::move(plan));
  const Table& table = *place.table;
  FoundRecord own;
  own.record.owner = {RandomOwnerId(cluster.random), AttemptOfReservations()};
  own.record.begun_ms = table.replied_at.At(cluster.now());
  own.record.request_hash.resize(TransactionRecord::kHashBytes);
  own.record.targets.push_back({table.name, table.id, place.row_key});

  // A transaction puts its record before its locks. Putting both at once gives the reservation a head start.
  Task<Written> recording =
      PutRecord(cluster, own, TransactionRecord::State::kPending, table.write_deadline_ms());
  recording.Begin();
  Replacement lock = PlanReadLock(found, own.record.owner);
  lock.beyond_partition_limit = plan.beyond_partition_limit;  // The limit only judges a key's first row.
  FoundRow reservation = {lock.row};
  Replaced reserved;
  co_await Try(Into(reserved, Replace(cluster, place, found, std::move(lock))));
  reservation.version = reserved.version;

  // If the lock failed, as when it is a few bytes too large, the write goes without it.
  const FoundRow& base = reserved.done() ? reservation : found;
  Replaced replaced = reserved;
  Failure failure;
  if (reserved.outcome != Replaced::Outcome::kOutbid)
    failure = co_await Try(Into(replaced, Replace(cluster, place, base, std::move(plan))));
  if (reserved.done() && (failure || replaced.outcome == Replaced::Outcome::kAgain))
    co_await Try(Release(cluster, place, reservation, /*committed=*/false));

  const Written recorded = co_await recording;
  own.version = recorded.version;
  if (recorded.ok()) Spawn(Abort(cluster, own));  // A sweep finds any record that stays.
  if (failure) throw Error(*failure);
  co_return replaced;
}

}  // namespace gyre::dynamodb
