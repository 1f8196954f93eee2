// Reads, evaluates and locks one item.
#include "client/dynamodb/protocol/participant.h"

#include <utility>

namespace gyre::dynamodb {
namespace {

constexpr int kTriesWithoutWaiting = 3;

}  // namespace

Task<> Participant::Lock(const Manner& manner) {
  for (int tries = 1;; ++tries) {
    bool is_held = false;
    // An item that all transactions only check must not make them take turns.
    if (action_.only_reads && tries == 1) {
      is_held = co_await TryToLock(manner);
    } else {
      co_await tables_.writer.InTurn(place(), Into(is_held, TryToLock(manner)));
    }
    if (is_held) co_return;
    if (manner.waits_until ? tables_.cluster.now() >= *manner.waits_until
                           : blocker_ || tries == kTriesWithoutWaiting)
      throw ItemIsBusy();
    if (blocker_) co_await AwaitVerdict(tables_.cluster, tables_.catalog, *blocker_, *manner.waits_until);
  }
}

Task<bool> Participant::TryToLock(const Manner& manner) {
  const FoundRow found = co_await ReadUnlocked(tables_.cluster, place());
  Observe(found);
  blocker_ = found.lock ? std::optional(found.lock->owner) : std::nullopt;
  if (blocker_) co_return false;
  std::optional<Replacement> plan = Evaluate(manner, found);
  held_.version = found.version;
  if (!plan) co_return true;

  Row lock = plan->row;
  Replaced replaced;
  const Failure failure =
      co_await Try(Into(replaced, Replace(tables_.cluster, place(), found, *std::move(plan))));
  // If the lock lands after all, its attempt is aborted, and whoever meets it removes it.
  if (failure && failure->kind() == Error::Kind::kInternal) throw ItemIsBusy();
  if (failure) throw Error(*failure);
  if (replaced.done()) held_ = {std::move(lock), replaced.version};
  co_return replaced.done();
}

// An absent item always gets a lock. Its version is 0 each time, so two reads cannot tell whether it existed
// in between.
std::optional<Replacement> Participant::Evaluate(const Manner& manner, const FoundRow& found) {
  Round round(place(), found.item, found.expires_at_ms);
  round.Change(action_.apply(round.item()));
  changes_it_ = round.changed();
  if (!changes_it_ && !found.item.empty() && !manner.locks_all) return std::nullopt;
  return PlanLock(found, round, manner.owner, tables_.cluster.random);
}

Task<> Participant::Check() {
  const FoundRow found = co_await ReadRow(tables_.cluster, place());
  if (found.version == held_.version) co_return;
  Observe(found);
  throw ItemIsBusy();
}

Task<> Participant::Unlock(bool committed) {
  const FoundRow held = std::exchange(held_, {});
  if (held.lock) co_await Release(tables_.cluster, place(), held, committed);
}

void Participant::Observe(const FoundRow& found) {
  const size_t hash = std::hash<std::string>()(found.lock ? found.lock->old_side.item : found.item);
  others_change_it_ |= seen_hash_.value_or(hash) != hash || (found.lock && found.lock->changes_item());
  seen_hash_ = hash;
}

}  // namespace gyre::dynamodb
