// Anti-entropy that somebody asked for and may wait for: a round of all, or one range.
#include <algorithm>
#include <string>

#include "server/core/repair/exchange.h"

namespace gyre {

void Exchange::RepairNow(const Turn& turn, const gyre::RepairNow& asked) {
  const auto refuse = [&](const absl::Status& why) {
    if (asked.ticket) turn.out.replies.push_back({*asked.ticket, {.status = why}});
  };
  const bool full = waiting_.size() + asked_ranges_.size() >= kWaitingMax;
  if (!asked.range) {
    Wake(turn);
    if (full)
      return refuse(absl::ResourceExhaustedError("too many wait for a repair already; it goes on by itself"));
    if (asked.ticket) waiting_.push_back({*asked.ticket, asked.deadline});
    return;
  }
  if (turn.view() == nullptr) {
    return refuse(
        absl::UnavailableError("this node does not know yet what it shares; ask again in a moment"));
  }
  if (full)
    return refuse(absl::ResourceExhaustedError("too many wait for a repair already; ask again later"));
  asked_ranges_.push_back({.asked = asked, .id = next_op_++, .parts = {}});
  PlanParts(turn, asked_ranges_.back());
  if (!work_) NextTask(turn);
}

void Exchange::PlanParts(const Turn& turn, AskedRange& range) {
  range.parts.clear();
  range.tries = 0;
  range.made_equal = true;
  for (const Task& shared : Shared(turn)) {
    for (const TokenRange& part : CommonRanges(shared.range, *range.asked.range)) {
      range.parts.push_back({shared.peer, shared.keyspace, part, range.id});
    }
  }
}

// Of the range that was asked for first. False when there is none: who waited for the others was told.
bool Exchange::BeginPart(const Turn& turn) {
  while (!asked_ranges_.empty()) {
    AskedRange& range = asked_ranges_.front();
    for (; !range.parts.empty(); range.parts.pop_front()) {
      if (turn.Up(range.parts.front().peer)) {
        part_was_last_ = true;
        Begin(turn, range.parts.front());
        return true;
      }
      range.made_equal = false;
      range.tries = 0;
    }
    const absl::Status status =
        range.made_equal ? absl::OkStatus()
                         : absl::UnavailableError(
                               "not all replicas of the range could be made equal: see which are up, and "
                               "ask again");
    if (range.asked.ticket) turn.out.replies.push_back({*range.asked.ticket, {.status = status}});
    asked_ranges_.pop_front();
  }
  return false;
}

// What was not made equal at once may be so by now, or the next time: another write came between, or the
// other side had more.
void Exchange::PartEnded(OpId id, bool ok) {
  if (asked_ranges_.empty() || asked_ranges_.front().id != id) return;  // nobody waits for it any more
  AskedRange& range = asked_ranges_.front();
  if (!ok && ++range.tries < kRoundsMax) return;
  range.made_equal = range.made_equal && ok;
  range.tries = 0;
  range.parts.pop_front();
}

void Exchange::EndWaits(const Turn& turn) {
  const auto ends = [&](const std::optional<Ticket>& ticket, Micros deadline, const char* what_now) {
    if (!ticket || turn.now.steady < deadline) return false;
    const absl::Status late = absl::UnavailableError(
        std::string("the comparison with the other replicas has not ended in time; ") + what_now);
    turn.out.replies.push_back({*ticket, {.status = late}});
    return true;
  };
  std::erase_if(waiting_, [&](const Waiting& w) {
    return ends(w.ticket, w.deadline, "it goes on; to wait for it, ask again with a longer timeout");
  });
  std::erase_if(asked_ranges_, [&](const AskedRange& range) {
    return ends(range.asked.ticket, range.asked.deadline, "ask again with a longer timeout");
  });
}

}  // namespace gyre
