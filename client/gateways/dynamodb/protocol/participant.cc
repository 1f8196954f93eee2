// Reads, evaluates and locks one item.
#include "client/gateways/dynamodb/protocol/participant.h"

#include <utility>

namespace gyre::dynamodb {
namespace {

constexpr int kLockTries = 4;

const std::string& ItemOrOldSide(const Row& row) { return row.lock ? row.lock->old_side.item : row.item; }

size_t BytesOfLock(const ItemLock& lock) {
  return lock.old_side.item.size() + lock.new_side.item.size() + lock.padding;
}

}  // namespace

Task<bool> Participant::Lock() {
  blocker_.reset();
  for (int tries = 1; tries <= kLockTries; ++tries) {
    Tried tried = Tried::kOutbid;
    // An item that all transactions only check must not make them take turns.
    const bool queues = !action_.only_reads || tries == kLockTries;
    Task<> step =
        queues ? tables_.writer.InTurn(place(), Into(tried, TryToLock())) : Into(tried, TryToLock());
    co_await admission_.WithRoomFor(large_bytes_, std::move(step));
    if (tried == Tried::kHeld) co_return true;
    if (tried == Tried::kBlocked) break;
  }
  co_return false;
}

Task<Participant::Tried> Participant::TryToLock() {
  FoundRow found = co_await ReadRow(tables_.cluster, place());
  if (found.lock && !MayShare(*found.lock)) {
    if (!HasRoomFor(BytesOfLock(*found.lock))) co_return Tried::kNeedsRoom;
    found = co_await Unlocked(tables_.cluster, place(), std::move(found));
  }
  Observe(found);
  if (found.lock && !MayShare(*found.lock)) {
    blocker_ = found.lock->owner;
    co_return Tried::kBlocked;
  }
  if (!action_.only_reads && !HasRoomFor(2 * found.item.size())) co_return Tried::kNeedsRoom;
  std::optional<Replacement> plan = Evaluate(found);
  if (plan) co_return co_await PutLock(found, *std::move(plan));
  held_.version = found.version;
  if (found.version == 0) co_return co_await HoldAbsent();
  co_return Tried::kHeld;
}

// Without a row the version is 0 each time, so two reads cannot tell whether the item existed in between. A
// stub has a version, and all readers share it.
Task<Participant::Tried> Participant::HoldAbsent() {
  const Written put = co_await PutStub(tables_.cluster, place());
  held_.version = put.version;
  if (put.ok()) co_return Tried::kHeld;
  if (put.outbid() || put.unknown()) co_return Tried::kOutbid;
  if (ReasonOf(put.status) != Reason::kPartitionFull) throw ErrorOf(put.status);
  const FoundRow absent;
  co_return co_await PutLock(absent, PlanReadLock(absent, manner_.owner));
}

Task<Participant::Tried> Participant::PutLock(const FoundRow& found, Replacement plan) {
  if (!HasRoomFor(BytesOfLock(*plan.row.lock))) co_return Tried::kNeedsRoom;
  Row copy;
  if (large_bytes_ == 0) copy = plan.row;
  Replaced replaced;
  const Failure failure =
      co_await Try(Into(replaced, Replace(tables_.cluster, place(), found, std::move(plan))));
  // If the lock lands after all, its attempt is aborted, and whoever meets it removes it.
  if (failure && failure->kind() == Error::Kind::kInternal) throw ItemIsBusy();
  if (failure) throw Error(*failure);
  if (!replaced.done()) co_return Tried::kOutbid;
  held_ = {std::move(copy), replaced.version};
  has_lock_ = true;
  co_return Tried::kHeld;
}

// Nothing if the item needs no lock of this attempt.
std::optional<Replacement> Participant::Evaluate(const FoundRow& found) {
  if (!manner_.is_get) {
    Round round(place(), ItemOrOldSide(found), found.expires_at_ms);
    round.Change(action_.apply(round.item()));
    changes_it_ = round.changed();
    if (changes_it_) return PlanLock(found, round, manner_.owner, tables_.cluster.random);
  }
  if (found.lock || !wants_read_lock()) return std::nullopt;
  return PlanReadLock(found, manner_.owner);
}

bool Participant::wants_read_lock() const {
  using enum Manner::ReadLocks;
  return manner_.read_locks == kAll || (manner_.read_locks == kBusy && is_busy());
}

// Whichever side of such a lock counts, the item is the same for as long as the row keeps its version.
bool Participant::MayShare(const ItemLock& lock) const {
  return action_.only_reads && !lock.changes_item() && !(manner_.insists && wants_read_lock());
}

// If not, the next step asks for that room. The row is dropped meanwhile, and read again.
bool Participant::HasRoomFor(size_t row_bytes) {
  if (row_bytes <= large_bytes_ + kSmallRowBytes) return true;
  large_bytes_ = row_bytes;
  return false;
}

// A read makes fewer copies than a write.
Task<> Participant::Check() { return admission_.WithRoomFor(large_bytes_ / 2, CompareVersion()); }

Task<> Participant::CompareVersion() {
  const FoundRow found = co_await ReadRow(tables_.cluster, place());
  if (found.version != held_.version) {
    Observe(found);
    lost_stub_ |= ItemOrOldSide(found).empty();
    throw ItemIsBusy();
  }
  if (manner_.is_get) action_.apply(ItemOrNull(ItemIn(ItemOrOldSide(found))));
}

Task<> Participant::Unlock(bool committed) {
  if (std::exchange(has_lock_, false)) co_await admission_.WithRoomFor(large_bytes_, ReleaseOwn(committed));
}

Task<> Participant::ReleaseOwn(bool committed) {
  FoundRow row = std::exchange(held_, {});
  const uint64_t own_version = row.version;
  if (!row.lock) row = co_await ReadRow(tables_.cluster, place());
  if (row.lock && row.version == own_version) co_await Release(tables_.cluster, place(), row, committed);
}

void Participant::Observe(const FoundRow& found) {
  const size_t hash = std::hash<std::string>()(ItemOrOldSide(found));
  others_change_it_ |= seen_hash_.value_or(hash) != hash || (found.lock && found.lock->changes_item());
  seen_hash_ = hash;
}

}  // namespace gyre::dynamodb
