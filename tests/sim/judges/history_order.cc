// The promises of plain writes and of gets, for calls whose quorums meet.
//
// 1. A plain write replaces every write that was acknowledged before it began (CheckOrder), and none that
// began
//    after it was acknowledged (MayReplace).
// 2. No read returns two plain values (CheckOrder). No earlier plain write replaces a put with a context
//    (MayReplace).
// 3. The same holds for retried writes, if their attempts have timestamp limits.
// 4. A get returns no older state than an earlier get (CheckNoOlder).
#include <algorithm>

#include "server/core/layout/layout.h"
#include "tests/sim/judges/history.h"

namespace gyre::sim {

void History::Ordered(EventId id, const Read& round) {
  Event& event = events_[id];
  for (const EventId each : by_key_.at(event.key)) {
    const Event& earlier = events_[each];
    if (earlier.bounded && MustSee(earlier, round)) Set(event.follows, earlier.number);
  }
}

std::string History::CheckOrder(const Read& read, const std::vector<const Event*>& shown) const {
  const auto is_plain = [&](const Event* event) {
    return read.rule == ConflictRule::kLastWriteWins || (event->blind && event->bounded);
  };
  if (std::ranges::count_if(shown, is_plain) > 1) return "two values of plain puts";
  for (const Event* value : shown) {
    if (std::ranges::count(read.may_return, value->value) > 0) continue;
    for (const EventId id : by_key_.at(read.key)) {
      const Event& by = events_[id];
      if (!is_plain(&by) || !Has(by.follows, value->number) || !MustSee(by, read)) continue;
      return "but " + value->value + " was acknowledged before " +
             (by.is_delete ? "a plain delete" : "the plain put of " + by.value) + " began";
    }
  }
  return {};
}

std::string History::CheckNoOlder(const Read& read, const VersionVector& seen, Timestamp cut, int rotten) {
  constexpr size_t kGetsKept = 8;
  std::deque<Get>& gets = last_gets_[read.key];
  for (const Get& earlier : gets) {
    if (!MustSee(earlier.as_write, read)) continue;
    for (const VersionVector::Entry& entry : earlier.seen.entries()) {
      const Dot dot = {entry.actor, entry.counter};
      if (dot.counter <= cut || seen.Covers(dot)) continue;
      return "a get of " + read.key.keyspace + "/" + read.key.name + " has not seen " + ToString(dot) +
             ", but an earlier get had";
    }
  }
  if (gets.size() == kGetsKept) gets.pop_front();
  gets.push_back({{.start = read.start, .acked = read.end, .w = Majority(read.n), .lost = rotten}, seen});
  return {};
}

}  // namespace gyre::sim
