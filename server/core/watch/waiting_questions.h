// The questions of watchers that wait for a change.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "server/core/message/message.h"

namespace gyre {

// A changed key costs one look-up for each length of prefix, however many questions wait. Not thread-safe.
class WaitingQuestions {
 public:
  struct Question {
    Ticket ticket;
    uint32_t keyspace = 0;
    ChangesCall call;
  };

  void Add(Question question, Micros until);
  // Those that ask for this key.
  std::vector<Question> TakeFor(uint32_t keyspace, std::string_view key);
  // Those that wait until `time` at most.
  std::vector<Question> TakeDue(Micros time);
  std::vector<Question> TakeAll() { return TakeDue({INT64_MAX}); }

  size_t size() const { return by_time_.size(); }
  std::optional<Micros> next_deadline() const;

 private:
  using Id = std::pair<Micros, uint64_t>;                        // until when, and a serial number
  using Subject = std::tuple<uint32_t, bool, std::string_view>;  // keyspace, whole_key, prefix

  static Subject SubjectOf(const Question& question);
  Question Take(Id id);

  uint64_t added_ = 0;
  std::map<Id, Question> by_time_;
  std::set<std::pair<Subject, Id>> by_subject_;  // its prefixes lie in by_time_
  std::map<size_t, size_t> lengths_;             // how many prefixes have each
};

}  // namespace gyre
