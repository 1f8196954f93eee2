// Which voters count, and how many are enough.
#include "server/core/movement/vote_quorum.h"

#include <algorithm>
#include <utility>

#include "server/core/movement/movement_task.h"

namespace gyre {

bool IsSource(const RangeDuty& duty, const VoterAnswers& answers, NodeId node) {
  const auto answer = answers.find(node);
  return answer != answers.end() && (answer->second.votes || duty.loss_accepted);
}

bool IsMet(const RangeDuty& duty, const VoterAnswers& answers) {
  if (duty.votes) return true;  // Also if a source has lost its own store since.
  if (!duty.loss_accepted) return duty.compared.size() >= duty.need;
  return std::ranges::all_of(duty.others, [&](NodeId node) {
    return !IsSource(duty, answers, node) || IsAmong(duty.compared, node);
  });
}

bool IsHopeless(const RangeDuty& duty, const VoterAnswers& answers, const Turn& turn) {
  const auto may_vote = [&](NodeId node) {
    if (duty.unreadable.contains(node)) return false;
    if (answers.contains(node)) return IsSource(duty, answers, node);
    return (turn.Up(node) || turn.view()->ring.IndexOf(node) >= 0) && !turn.layouts.GaveUp(node);
  };
  return !duty.votes && !duty.loss_accepted &&
         std::cmp_less(std::ranges::count_if(duty.others, may_vote), duty.need);
}

}  // namespace gyre
