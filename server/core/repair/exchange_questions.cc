// Anti-entropy: the questions in flight, and which answer is awaited for each.
#include <utility>

#include "server/core/repair/exchange.h"

namespace gyre {

OpId Exchange::Pose(const Turn& turn, Question question) {
  work_->patience = turn.now.steady + kPatience;
  work_->questions.emplace(next_op_, std::move(question));
  return next_op_++;
}

// The question, which from now on awaits the next step. nullptr: the answer is late, or has come twice.
Exchange::Question* Exchange::Answered(const Turn& turn, OpId op, Question::Awaits by) {
  if (!work_) return nullptr;
  const auto found = work_->questions.find(op);
  if (found == work_->questions.end() || found->second.awaits != by) return nullptr;
  found->second.awaits = by == Question::Awaits::kDisk ? Question::Awaits::kPeer : Question::Awaits::kStores;
  work_->patience = turn.now.steady + kPatience;
  return &found->second;
}

// The same for the answer of a peer, who may also be another one, or answer something else.
Exchange::Question* Exchange::AnsweredBy(const Turn& turn, NodeId from, OpId op, bool about_rows) {
  if (!work_ || work_->task.peer != from) return nullptr;
  const auto found = work_->questions.find(op);
  if (found == work_->questions.end() || (found->second.about == Question::About::kRows) != about_rows)
    return nullptr;
  return Answered(turn, op, Question::Awaits::kPeer);
}

void Exchange::EndQuestion(const Turn& turn, OpId op) {
  work_->questions.erase(op);
  NextQuestion(turn);
}

}  // namespace gyre
