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

// Who gets the answer to a long poll: a client of this node, or a peer that relays it.
struct Poller {
  NodeId relay;     // Zero for a client.
  uint64_t id = 0;  // The client's ticket, or the peer's operation.
  auto operator<=>(const Poller&) const = default;
};

// A changed key costs one look-up for each length of prefix, however many questions wait. Not thread-safe.
class WaitingQuestions {
 public:
  struct Question {
    Poller poller;
    uint32_t keyspace = 0;
    ChangesCall call;
  };

  // Replaces a question of the same poller, because a peer's message may come twice.
  void Add(Question question, Instant until);
  // False if no question of that poller waits.
  bool Remove(Poller poller);
  // Those that ask for this key.
  std::vector<Question> TakeFor(uint32_t keyspace, std::string_view key);
  // Those that wait until `time` at most.
  std::vector<Question> TakeDue(Instant time);
  std::vector<Question> TakeAll() { return TakeDue(Instant::max()); }

  size_t size() const { return by_time_.size(); }
  std::optional<Instant> next_deadline() const;

 private:
  using Id = std::pair<Instant, uint64_t>;                       // until when, and a serial number
  using Subject = std::tuple<uint32_t, bool, std::string_view>;  // keyspace, whole_key, prefix

  static Subject SubjectOf(const Question& question);
  Question Take(Id id);

  uint64_t added_ = 0;
  std::map<Id, Question> by_time_;
  std::map<Poller, Id> by_poller_;
  std::set<std::pair<Subject, Id>> by_subject_;  // its prefixes lie in by_time_
  std::map<size_t, size_t> lengths_;             // how many prefixes have each
};

}  // namespace gyre
