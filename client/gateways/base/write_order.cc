// The three steps before a write, and the memory of unknown outcomes.
#include "client/gateways/base/write_order.h"

#include <algorithm>
#include <iterator>

namespace gyre::gateway {

using std::chrono::ceil;
using std::chrono::microseconds;

// The event loops may not have noticed a closed connection yet, so this asks the kernel. Returns the highest
// id of an abandoned write, or 0.
uint64_t WriteOrder::MarkAbandoned(Key& key) {
  std::vector<pollfd> polled;
  polled.reserve(key.running.size());
  for (const Running& each : key.running) polled.push_back(each.write.caller.AsPolled());
  poll(polled.data(), polled.size(), /*timeout=*/0);
  uint64_t last = 0;
  for (size_t i = 0; i < polled.size(); ++i) {
    key.running[i].is_abandoned |= polled[i].revents != 0;
    if (key.running[i].is_abandoned) last = key.running[i].id;
  }
  return last;
}

void WriteOrder::Begin(const Write& write, Instant start_by, Start start) {
  absl::ReleasableMutexLock lock(&mutex_);
  if (const auto found = keys_.find(write.key); found != keys_.end()) {
    Key& key = found->second;
    const uint64_t last_awaited = MarkAbandoned(key);
    if (key.running.size() + key.waiting.size() >= kWritesMax) {
      lock.Release();
      return start({Verdict::kTooMany});
    }
    if (last_awaited != 0) {
      const uint64_t id = ++last_id_;
      key.waiting.push_back({id, last_awaited, write, start_by, std::move(start)});
      lock.Release();
      return after_(ceil<microseconds>(start_by - now_()),
                    [this, hash = write.key, id] { Expire(hash, id); });
    }
  }
  lock.Release();
  AwaitLimit(write, start_by, std::move(start));
}

void WriteOrder::Expire(uint64_t key, uint64_t id) {
  Start start;
  {
    const absl::MutexLock lock(&mutex_);
    const auto found = keys_.find(key);
    if (found == keys_.end()) return;
    std::vector<Waiting>& waiting = found->second.waiting;
    const auto own = std::ranges::find(waiting, id, &Waiting::id);
    if (own == waiting.end()) return;
    start = std::move(own->start);
    waiting.erase(own);
  }
  start({Verdict::kWaitedTooLong});
}

// Writes whose outcome becomes unknown during this wait are concurrent with `write`, so it waits only once.
void WriteOrder::AwaitLimit(const Write& write, Instant start_by, Start start) {
  Unknown unknown;
  {
    const absl::MutexLock lock(&mutex_);
    ForgetOld();
    if (const auto found = unknown_.find(write.key); found != unknown_.end()) unknown = found->second;
  }
  if (unknown.limit_ms == 0 || unknown.limit_at <= now_()) return Run(write, unknown.limit_ms, start);
  if (unknown.limit_at > start_by) return start({Verdict::kWaitedTooLong});
  after_(
      ceil<microseconds>(unknown.limit_at - now_()),
      [this, write, floor_ms = unknown.limit_ms, start = std::move(start)] { Run(write, floor_ms, start); });
}

// The write is registered before its caller is checked. So if the caller leaves just after the check, its
// next write finds this one.
void WriteOrder::Run(const Write& write, uint64_t floor_ms, const Start& start) {
  Turn turn = {.floor_ms = floor_ms, .key = write.key};
  {
    const absl::MutexLock lock(&mutex_);
    turn.id = ++last_id_;
    keys_[write.key].running.push_back({turn.id, write});
  }
  if (!write.caller.HasLeft()) return start(turn);
  ++dropped_;
  End(turn, Outcome::kRefused);
  start({Verdict::kCallerHasLeft});
}

void WriteOrder::End(const Turn& turn, Outcome outcome, LateAttempts late) {
  std::vector<Waiting> released;
  {
    const absl::MutexLock lock(&mutex_);
    const auto found = keys_.find(turn.key);
    auto& [running, waiting] = found->second;
    const auto own = std::ranges::find(running, turn.id, &Running::id);
    const uint64_t request = own->write.request;
    running.erase(own);
    if (outcome == Outcome::kUnknown) {
      Remember(turn.key, late);
      if (request != 0) Remember(request, {});
    }
    if (outcome == Outcome::kApplied) unknown_.erase(request);

    const auto first_abandoned = std::ranges::find_if(running, &Running::is_abandoned);
    const uint64_t first_id = first_abandoned == running.end() ? UINT64_MAX : first_abandoned->id;
    const auto end =
        std::ranges::find_if(waiting, [&](const Waiting& each) { return each.last_awaited >= first_id; });
    released.assign(std::make_move_iterator(waiting.begin()), std::make_move_iterator(end));
    waiting.erase(waiting.begin(), end);
    if (running.empty()) keys_.erase(found);
  }
  for (Waiting& each : released) AwaitLimit(each.write, each.start_by, std::move(each.start));
}

bool WriteOrder::IsInDoubt(const Write& write) {
  if (write.request == 0) return false;
  const absl::MutexLock lock(&mutex_);
  ForgetOld();
  if (unknown_.contains(write.request)) return true;
  const auto found = keys_.find(write.key);
  return found != keys_.end() && std::ranges::any_of(found->second.running, [&](const Running& each) {
           return each.is_abandoned && each.write.request == write.request;
         });
}

void WriteOrder::Remember(uint64_t hash, LateAttempts late) {
  const Instant now = now_();
  Unknown& unknown = unknown_[hash];
  unknown = {std::max(unknown.limit_ms, late.limit_ms), std::max(unknown.limit_at, now + late.time_left),
             now};
  unknown_in_order_.emplace_back(now, hash);
  ForgetOld();
}

void WriteOrder::ForgetOld() {
  for (; !unknown_in_order_.empty(); unknown_in_order_.pop_front()) {
    const auto [ended_at, hash] = unknown_in_order_.front();
    // An outcome has one entry for its key, and one for its request.
    if (unknown_in_order_.size() <= 2 * kUnknownMax && now_() - ended_at < kMemory) return;
    const auto found = unknown_.find(hash);
    if (found != unknown_.end() && found->second.ended_at == ended_at) unknown_.erase(found);
  }
}

}  // namespace gyre::gateway
