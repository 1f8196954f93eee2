// Decides who goes next whenever a transaction ends.
#include "client/gateways/dynamodb/protocol/turns.h"

#include <algorithm>
#include <utility>

namespace gyre::dynamodb {

bool Turns::Tally::Conflicts(const Uses& uses) const {
  return std::ranges::any_of(uses, [this](const Use& use) {
    const auto found = items_.find(use.item);
    return found != items_.end() && (use.writes || found->second.writers > 0);
  });
}

void Turns::Tally::Add(const Uses& uses, int count) {
  for (const Use& use : uses) {
    Users& users = items_[use.item];
    (use.writes ? users.writers : users.readers) += count;
    if (users.readers == 0 && users.writers == 0) items_.erase(use.item);
  }
}

Turns::Standing Turns::TryToTake(const Uses& uses) {
  const absl::MutexLock lock(&mutex_);
  return Take(uses, /*will_wait=*/false);
}

Task<bool> Turns::Await(const Uses& uses, Instant until) {
  Awaited<bool> has_turn;
  if (TakeOrQueue({&uses, until, has_turn.Callback()})) co_return true;
  co_return co_await has_turn;
}

void Turns::Leave(const Uses& uses, Instant now) {
  {
    const absl::MutexLock lock(&mutex_);
    running_.Add(uses, -1);
    claimed_ = {};
    for (auto waiter = waiters_.begin(); waiter != waiters_.end();) {
      const bool is_late = now >= waiter->until;
      if (is_late || Take(*waiter->uses, /*will_wait=*/true) == Standing::kTaken) {
        wakes_.emplace_back(std::bind_front(std::move(waiter->wake), !is_late));
        waiter = waiters_.erase(waiter);
      } else {
        ++waiter;
      }
    }
    // A transaction that fails at once leaves while it is being woken. Hundreds of those must not nest.
    if (wakes_.empty() || std::exchange(is_waking_, true)) return;
  }
  while (const std::function<void()> wake = NextWake()) wake();
}

Turns::Standing Turns::Take(const Uses& uses, bool will_wait) {
  if (claimed_.Conflicts(uses)) return Standing::kInCrowd;
  if (running_.Conflicts(uses)) {
    if (will_wait) claimed_.Add(uses, 1);
    return Standing::kNext;
  }
  running_.Add(uses, 1);
  return Standing::kTaken;
}

bool Turns::TakeOrQueue(Waiter waiter) {
  const absl::MutexLock lock(&mutex_);
  if (Take(*waiter.uses, /*will_wait=*/true) == Standing::kTaken) return true;
  waiters_.push_back(std::move(waiter));
  return false;
}

std::function<void()> Turns::NextWake() {
  const absl::MutexLock lock(&mutex_);
  is_waking_ = !wakes_.empty();
  if (!is_waking_) return nullptr;
  std::function<void()> wake = std::move(wakes_.front());
  wakes_.pop_front();
  return wake;
}

}  // namespace gyre::dynamodb
