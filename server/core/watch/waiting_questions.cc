// Questions, ordered by time and by prefix.
#include "server/core/watch/waiting_questions.h"

namespace gyre {

WaitingQuestions::Subject WaitingQuestions::SubjectOf(const Question& question) {
  return {question.keyspace, question.call.whole_key, question.call.prefix};
}

void WaitingQuestions::Add(Question question, Instant until) {
  Remove(question.poller);
  const Id id = {until, ++added_};
  by_poller_[question.poller] = id;
  const Question& kept = by_time_[id] = std::move(question);
  by_subject_.emplace(SubjectOf(kept), id);
  if (!kept.call.whole_key) ++lengths_[kept.call.prefix.size()];
}

bool WaitingQuestions::Remove(Poller poller) {
  const auto found = by_poller_.find(poller);
  if (found == by_poller_.end()) return false;
  Take(found->second);
  return true;
}

WaitingQuestions::Question WaitingQuestions::Take(Id id) {
  auto taken = by_time_.extract(id);
  Question& question = taken.mapped();
  by_poller_.erase(question.poller);
  by_subject_.erase({SubjectOf(question), id});
  const size_t length = question.call.prefix.size();
  if (!question.call.whole_key && --lengths_[length] == 0) lengths_.erase(length);
  return std::move(question);
}

std::vector<WaitingQuestions::Question> WaitingQuestions::TakeFor(uint32_t keyspace, std::string_view key) {
  std::vector<Id> ids;
  const auto find = [&](const Subject& subject) {
    auto each = by_subject_.lower_bound({subject, {Instant::min(), 0}});
    for (; each != by_subject_.end() && each->first == subject; ++each) ids.push_back(each->second);
  };
  find({keyspace, true, key});
  for (const auto& [length, count] : lengths_) {
    if (length > key.size()) break;
    find({keyspace, false, key.substr(0, length)});
  }
  std::vector<Question> taken;
  taken.reserve(ids.size());
  for (const Id& id : ids) taken.push_back(Take(id));
  return taken;
}

std::vector<WaitingQuestions::Question> WaitingQuestions::TakeDue(Instant time) {
  std::vector<Question> taken;
  while (!by_time_.empty() && by_time_.begin()->first.first <= time)
    taken.push_back(Take(by_time_.begin()->first));
  return taken;
}

std::optional<Instant> WaitingQuestions::next_deadline() const {
  return by_time_.empty() ? std::nullopt : std::optional(by_time_.begin()->first.first);
}

}  // namespace gyre
