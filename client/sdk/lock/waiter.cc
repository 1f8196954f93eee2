// The reads of one look, and the writes that follow from it.
#include "client/sdk/lock/waiter.h"

#include <utility>

#include "client/sdk/base/callbacks.h"
#include "client/sdk/lock/holding.h"

namespace gyre {
inline namespace sdk_v1 {

LockWaiter::LockWaiter(Client client, Settings settings)
    : client_(std::move(client)),
      settings_(std::move(settings)),
      queue_(client_, settings_.keyspace, settings_.key),
      companions_(settings_.connection, settings_.keyspace, settings_.key) {}

absl::StatusOr<LockSight> LockWaiter::Look() {
  using enum TurnRules::Role;
  if (reported_) return LockSight{.lock = std::exchange(reported_, std::nullopt)};
  const TimePoint now = settings_.now();
  if (rules_.MayRest(now) && companions_.OneIsAhead()) return LockSight{};
  const bool starts_with_queue = rules_.StartsWithQueue(now);
  std::optional<LockTickets> queue;
  if (starts_with_queue) queue = queue_.Read(settings_.stop);
  if (!rules_.NeedsLock(queue)) return LockSight{.queue = queue};
  absl::StatusOr<LockSight> sight = LookAtLock();
  if (!sight.ok()) return sight;
  // A newcomer reads the lock first, so that an error ends its look after one call.
  if (rules_.role() == kOutside || (rules_.role() == kQueued && !starts_with_queue && sight->is_free()))
    queue = queue_.Read(settings_.stop);
  if (settings_.stop.stop_requested()) return StoppedByToken();
  sight->queue = queue;
  return sight;
}

// A read, and not a conditional put: a put that is refused costs the nodes a round of consensus.
absl::StatusOr<LockSight> LockWaiter::LookAtLock() {
  auto lock = AwaitRead<absl::StatusOr<GetResult>>(settings_.stop, [&](auto done) {
    client_.AsyncGet(settings_.key, {.keyspace = settings_.keyspace, .timeout = kLockCallTimeout},
                     std::move(done));
  });
  if (lock.ok()) return LockSight{.lock = *std::move(lock)};
  rules_.LookFailed();
  return lock.status();
}

bool LockWaiter::Act(const LockSight& sight) {
  using enum TurnRules::Step;
  const TurnRules::Step step = rules_.Decide(settings_.now(), sight);
  if (step == kJoin) {
    const std::optional<LockTickets> queue = queue_.Join(settings_.name, settings_.random());
    rules_.Joined(settings_.now(), queue);
  } else if (step == kSkip) {
    const std::optional<LockTickets> queue = queue_.Skip(*sight.queue, rules_.to_skip());
    rules_.Skipped(settings_.now(), queue);
    return sight.is_free() && rules_.role() == TurnRules::Role::kFirst;
  }
  return step == kTake;
}

void LockWaiter::LostRace(const LockSight& sight) {
  if (rules_.role() == TurnRules::Role::kOutside) Act({.queue = sight.queue});
}

// If all waits are shorter than a turn, nobody would ever skip a dead waiter, and it would delay each of
// them.
void LockWaiter::Leave(bool has_taken) {
  companions_.SetTicket(0);
  queue_.Leave(has_taken ? rules_.IdleFront(settings_.now()) : std::nullopt);
}

std::string LockWaiter::WatchedKey() const {
  if (rules_.role() == TurnRules::Role::kOutside) return {};
  return rules_.role() == TurnRules::Role::kFirst ? settings_.key : queue_.place();
}

bool LockWaiter::Changed(GetResult state) {
  if (rules_.role() == TurnRules::Role::kFirst) {
    reported_ = std::move(state);
    return true;
  }
  if (state.found()) return false;
  queue_.PlaceIsGone();
  rules_.Woken();
  return true;
}

TimePoint LockWaiter::NextLook(bool watched) {
  companions_.SetTicket(queue_.ticket());
  return rules_.NextLook(settings_.now(), watched, settings_.random());
}

}  // namespace sdk_v1
}  // namespace gyre
