// When an operator's request for a repair is answered.
#include "server/core/repair/exchange/operator_requests.h"

#include <algorithm>
#include <string>

namespace gyre {
namespace {

void AnswerOperator(const Turn& turn, const std::optional<Ticket>& ticket, const absl::Status& status) {
  if (ticket) turn.out.replies.push_back({*ticket, {.status = status}});
}

}  // namespace

void OperatorRequests::AwaitRound(const Turn& turn, const RepairNow& request) {
  if (full()) {
    return AnswerOperator(
        turn, request.ticket,
        absl::ResourceExhaustedError(
            "too many callers are waiting for a repair on this node; the repair continues"));
  }
  if (request.ticket) rounds_.push_back({*request.ticket, request.deadline});
}

void OperatorRequests::RoundBegun() {
  for (ForRound& each : rounds_) ++each.rounds_begun;
}

void OperatorRequests::RoundCutShort() {
  for (ForRound& each : rounds_) each.rounds_begun = std::max(each.rounds_begun - 1, 0);
}

bool OperatorRequests::RoundEnded(const Turn& turn, bool all_equal) {
  std::erase_if(rounds_, [&](const ForRound& each) {
    if (each.rounds_begun == 0 || (!all_equal && each.rounds_begun < kAttemptsMax)) return false;
    AnswerOperator(turn, each.ticket, absl::OkStatus());
    return true;
  });
  return !rounds_.empty();
}

bool OperatorRequests::AdmitsRange(const Turn& turn, const RepairNow& request) const {
  if (turn.view() != nullptr && !full()) return true;
  AnswerOperator(
      turn, request.ticket,
      turn.view() == nullptr
          ? absl::UnavailableError("this node does not know its ranges yet; try again in a moment")
          : absl::ResourceExhaustedError("too many repairs are waiting on this node; try again later"));
  return false;
}

void OperatorRequests::AddRange(const RepairNow& request, OpId id, const std::vector<RepairTask>& shared) {
  ranges_.push_back({.request = request, .id = id});
  ranges_.back().Plan(shared);
}

void OperatorRequests::PlanAgain(const std::vector<RepairTask>& shared) {
  for (ForRange& range : ranges_) range.Plan(shared);
}

void OperatorRequests::ForRange::Plan(const std::vector<RepairTask>& shared) {
  parts.clear();
  failures = 0;
  made_equal = true;
  for (const RepairTask& task : shared) {
    for (const TokenRange& part : CommonRanges(task.range, request.range.value_or(kWholeRing)))
      parts.push_back({id, task.peer, task.keyspace, part});
  }
}

std::optional<RepairTask> OperatorRequests::NextPart(const Turn& turn) {
  for (; !ranges_.empty(); ranges_.pop_front()) {
    ForRange& range = ranges_.front();
    for (; !range.parts.empty(); range.parts.pop_front()) {
      if (turn.Up(range.parts.front().peer)) return range.parts.front();
      range.made_equal = false;
      range.failures = 0;
    }
    const absl::Status unequal = absl::UnavailableError(
        "not all replicas of the range could be made equal: see which are up, and ask again");
    AnswerOperator(turn, range.request.ticket, range.made_equal ? absl::OkStatus() : unequal);
  }
  return std::nullopt;
}

// A part that has failed is tried again, because a write may have come between.
void OperatorRequests::PartEnded(OpId id, bool ok) {
  if (ranges_.empty() || ranges_.front().id != id) return;  // Its deadline has passed.
  ForRange& range = ranges_.front();
  if (!ok && ++range.failures < kAttemptsMax) return;
  range.made_equal = range.made_equal && ok;
  range.failures = 0;
  range.parts.pop_front();
}

void OperatorRequests::Expire(const Turn& turn) {
  const auto ends = [&](const std::optional<Ticket>& ticket, Instant deadline, const char* advice) {
    if (!ticket || turn.now.steady < deadline) return false;
    AnswerOperator(
        turn, ticket,
        absl::UnavailableError(std::string("the comparison with the other replicas has not ended in time; ") +
                               advice));
    return true;
  };
  std::erase_if(rounds_, [&](const ForRound& each) {
    return ends(each.ticket, each.deadline, "it goes on; to wait for it, ask again with a longer timeout");
  });
  std::erase_if(ranges_, [&](const ForRange& each) {
    return ends(each.request.ticket, each.request.deadline, "ask again with a longer timeout");
  });
}

}  // namespace gyre
