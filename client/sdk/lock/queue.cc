// The counter is front * 10^9 + length. So a join adds 1, and never conflicts with another. Moving the front
// is an add, too, whose bounds are a condition on the front alone.
#include "client/sdk/lock/queue.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <utility>

#include "client/sdk/base/callbacks.h"
#include "ring/rules.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

// These stand before the lock's key, so that a program which lists its locks by a prefix finds no queue.
constexpr char kLockCounterPrefix[] = ".gyre-queue:";
constexpr char kLockPlacePrefix[] = ".gyre-place:";

constexpr int64_t kFrontUnit = 1'000'000'000;
constexpr int64_t kLockCounterMax = 8 * kFrontUnit * kFrontUnit;  // leaves room for every sum here
constexpr std::chrono::days kLockQueueTtl{7};                     // for a queue whose last waiters have died
constexpr std::chrono::milliseconds kLockQueueTimeout{2000};
constexpr int kDrawsMax = 4;
constexpr int kWakesMax = 16;
constexpr int64_t kPlacesAtOnceMax = 4096;
constexpr int64_t kSkippedPlacesMax = 1024;  // deleting more would delay the next holder; they expire

LockTickets TicketsIn(int64_t counter) {
  return {.front = counter / kFrontUnit, .end = counter / kFrontUnit + counter % kFrontUnit};
}

}  // namespace

LockQueue::LockQueue(Client client, std::string keyspace, std::string lock_key)
    : client_(std::move(client)),
      keyspace_(std::move(keyspace)),
      lock_key_(std::move(lock_key)),
      counter_key_(kLockCounterPrefix + lock_key_) {}

std::optional<LockTickets> LockQueue::Read(const std::stop_token& stop) {
  // With room for a counter but not for a place, nobody could queue behind a dead waiter and skip it.
  if (!rules::CheckKey(PlaceOf(kLockCounterMax / kFrontUnit)).ok()) return std::nullopt;
  const absl::StatusOr<GetResult> read = Get(counter_key_, stop);
  if (!read.ok()) return std::nullopt;
  counter_version_ = read->version();
  if (!read->found()) return LockTickets{};
  int64_t counter = 0;
  if (!absl::SimpleAtoi(read->values.front().bytes, &counter) || counter < kFrontUnit ||
      counter > kLockCounterMax)
    return std::nullopt;  // it is somebody's data
  return TicketsIn(counter);
}

std::optional<LockTickets> LockQueue::Join(const std::string& name, uint64_t random) {
  DeletePlace();
  const std::optional<LockTickets> queue = DrawTicket(random);
  ticket_ = queue ? queue->end - 1 : 0;
  if (!queue || ticket_ == queue->front) return queue;
  has_place_ = true;
  if (client_.Put(place(), name, {.keyspace = keyspace_, .ttl = kLockQueueTtl, .timeout = kLockQueueTimeout})
          .ok())
    return queue;
  Leave();
  return std::nullopt;
}

// A queue starts at a random ticket, so that a paused waiter of an earlier queue has no ticket of this one.
std::optional<LockTickets> LockQueue::DrawTicket(uint64_t random) {
  const int64_t fresh = (1 + static_cast<int64_t>(random % kFrontUnit)) * kFrontUnit + 1;
  bool exists = counter_version_ != 0;
  for (int i = 0; i < kDrawsMax; ++i, exists = !exists) {
    const absl::StatusOr<PutResult> drawn =
        exists ? client_.Add(counter_key_, 1,
                             {.keyspace = keyspace_, .timeout = kLockQueueTimeout, .lowest = kFrontUnit})
               : client_.Put(counter_key_, absl::StrCat(fresh),
                             {.keyspace = keyspace_,
                              .ttl = kLockQueueTtl,
                              .timeout = kLockQueueTimeout,
                              .if_absent = true});
    if (drawn.ok()) return TicketsIn(exists ? drawn->sum : fresh);
    if (!absl::IsAborted(drawn.status())) break;
  }
  return std::nullopt;
}

std::optional<LockTickets> LockQueue::Skip(LockTickets queue, int64_t count) {
  const std::optional<LockTickets> after = CallNext(queue, queue.front + count);
  // This wakes those that are alive, and they join again.
  const int64_t end = queue.front + count;
  if (after)
    client_.DeleteMany(PlacesOf(std::max(queue.front, end - kSkippedPlacesMax), end), OfDelete())
        .IgnoreError();
  return after;
}

// Suppose that B leaves while A calls it. B deletes its place and then reads the front. A moves the front and
// then deletes the place. So at least one of them notices the other, and calls C.
void LockQueue::Leave(std::optional<int64_t> idle_front) {
  if (ticket_ == 0) return;
  DeletePlace();
  const int64_t ticket = std::exchange(ticket_, 0);
  const std::optional<LockTickets> queue = Read({});
  if (!queue || queue->empty() || (queue->front != ticket && queue->front != idle_front)) return;
  const bool is_last = queue->end == queue->front + 1;
  if (is_last && client_.Delete(counter_key_, OfDelete(counter_version_)).ok()) return;
  CallNext(*queue, queue->front + 1);
}

// Moves the front to the first ticket at or after `from` that has a place.
std::optional<LockTickets> LockQueue::CallNext(LockTickets queue, int64_t from) {
  std::optional<LockTickets> after;
  for (int i = 0; i < kWakesMax; ++i) {
    const std::optional<int64_t> next = FirstWithPlace(from, queue.end);
    const std::optional<LockTickets> moved = next ? MoveFront(queue.front, *next) : std::nullopt;
    if (!moved) break;
    after = moved;
    if (moved->empty()) break;
    const absl::StatusOr<DeleteResult> woken = client_.Delete(PlaceOf(*next), OfDelete());
    // A ticket that was drawn only now may have no place yet. Its owner looks when it has made one.
    if (!woken.ok() || !woken->was_absent || *next == queue.end) break;
    queue = *moved;
    from = *next + 1;
  }
  return after;
}

// `end` if there is none within about 5,000 tickets. Waiters after such a gap join again at their next look.
std::optional<int64_t> LockQueue::FirstWithPlace(int64_t from, int64_t end) {
  for (int64_t count = 1; from < end && count <= kPlacesAtOnceMax; count *= 4) {
    for (const absl::StatusOr<GetResult>& place :
         client_.GetMany(PlacesOf(from, std::min(end, from + count)),
                         {.keyspace = keyspace_, .timeout = kLockQueueTimeout})) {
      if (!place.ok()) return std::nullopt;
      if (place->found()) return from;
      ++from;
    }
  }
  return end;
}

std::optional<LockTickets> LockQueue::MoveFront(int64_t from, int64_t to) {
  const absl::StatusOr<PutResult> added = client_.Add(counter_key_, (to - from) * (kFrontUnit - 1),
                                                      {.keyspace = keyspace_,
                                                       .timeout = kLockQueueTimeout,
                                                       .lowest = to * kFrontUnit,
                                                       .highest = (to + 1) * kFrontUnit - 1 - (to - from)});
  if (!added.ok()) return std::nullopt;
  const LockTickets queue = TicketsIn(added->sum);
  if (queue.empty()) client_.Delete(counter_key_, OfDelete(added->version)).IgnoreError();
  return queue;
}

void LockQueue::DeletePlace() {
  if (std::exchange(has_place_, false)) client_.Delete(place(), OfDelete()).IgnoreError();
}

absl::StatusOr<GetResult> LockQueue::Get(const std::string& key, const std::stop_token& stop) {
  return AwaitRead<absl::StatusOr<GetResult>>(stop, [&](auto done) {
    client_.AsyncGet(key, {.keyspace = keyspace_, .timeout = kLockQueueTimeout}, std::move(done));
  });
}

DeleteOptions LockQueue::OfDelete(std::optional<uint64_t> version) const {
  return {.keyspace = keyspace_, .timeout = kLockQueueTimeout, .if_version = version};
}

std::string LockQueue::PlaceOf(int64_t ticket) const {
  return absl::StrCat(kLockPlacePrefix, lock_key_, ":", ticket);
}

std::vector<std::string> LockQueue::PlacesOf(int64_t from, int64_t end) const {
  std::vector<std::string> places;
  for (int64_t ticket = from; ticket < end; ++ticket) places.push_back(PlaceOf(ticket));
  return places;
}

}  // namespace sdk_v1
}  // namespace gyre
