// A node's half of a watch: it lists the keys that change here, and answers the call Changes.
#pragma once

#include <map>
#include <optional>

#include "server/core/base/agreed_clock.h"
#include "server/core/base/split_mix.h"
#include "server/core/message/turn.h"
#include "server/core/replica/replica.h"
#include "server/core/watch/change_list.h"
#include "server/core/watch/poll_relay.h"
#include "server/core/watch/waiting_questions.h"

namespace gyre {

struct WatchNumbers {
  uint64_t lists = 0;
  uint64_t bytes = 0;
  uint64_t waiting = 0;
  uint64_t relayed = 0;  // These wait at other nodes.
  // These rise from the start of the node.
  uint64_t entries = 0;
  uint64_t questions = 0;
  uint64_t refused = 0;   // because too many waited
  uint64_t overruns = 0;  // answers to watchers whose entries were pushed out
};

// A value of its Node. Not thread-safe.
class ChangeFeed {
 public:
  static constexpr Duration kListKept = Seconds(600);  // after its last question
  static constexpr size_t kReplyKeysMax = 1000;
  static constexpr size_t kReplyBytesMax = 64 << 10;  // the key that reaches this is the last

  // `first_op` must differ from that of the node's other process runs. The references must outlive this.
  ChangeFeed(const Replica& replica, const AgreedClock& clock, size_t bytes_max, NodeId self, OpId first_op,
             RequestRouter& router)
      : replica_(replica),
        clock_(clock),
        bytes_max_(bytes_max),
        ids_(self.value ^ first_op),
        relay_(router) {}

  // Answers `poller` once, by `deadline` at the latest.
  void Ask(const Turn& turn, Poller poller, ChangesCall call, Instant deadline);
  // Answers a poll that was never passed to Ask.
  static void Refuse(const Turn& turn, Poller poller, absl::Status why);
  // Frees the place of a poll that still waits. A client gets CANCELLED, and a peer no answer.
  void Cancel(const Turn& turn, Poller poller);
  PollRelay& relay() { return relay_; }
  // To be called in the step that lets reads see the batch.
  void Committed(const Turn& turn, const gyre::Committed& batch);
  void LayoutsChanged(const Turn& turn);
  // Ends the questions that wait with this error.
  void RefuseWaiting(const Turn& turn, const absl::Status& why);
  void SetLimit(size_t bytes_max);

  // To be called in each turn of the lane.
  void Tick(const Turn& turn);
  std::optional<Instant> next_deadline() const {
    return Earlier(waiting_.next_deadline(), relay_.next_deadline());
  }

  WatchNumbers numbers() const;

 private:
  using Question = WaitingQuestions::Question;
  struct Watched {
    uint64_t id = 0;
    Instant asked_at;
    ChangeList list;
  };
  // A thousand watchers may ask at once. These bound the time and the memory that they take from one turn.
  // Who comes too late is told that it is not at the end, and asks again.
  struct Allowance {
    size_t entries = 1 << 17;
    size_t bytes = 4 << 20;
  };

  void Relay(const Turn& turn, Poller poller, ChangesCall call, Instant deadline);
  Watched& Open(const Turn& turn, uint32_t keyspace);
  bool IsNews(const RowCommit& row) const;
  ChangesResult Read(const Watched& watched, const ChangesCall& call, ListPosition from);
  void Answer(const Turn& turn, const Question& question, ChangesResult result) const;
  void AnswerWithoutNews(const Turn& turn, const Question& question);
  void EndListsIf(auto ends);
  void Trim();

  const Replica& replica_;
  const AgreedClock& clock_;
  size_t bytes_max_;
  SplitMix ids_;
  PollRelay relay_;
  std::map<uint32_t, Watched> watched_;  // by keyspace
  WaitingQuestions waiting_;             // each is at the end of its list: no later entry is for it
  Allowance allowance_;
  uint64_t sources_version_ = 0;
  Instant sweep_at_;
  WatchNumbers numbers_;
};

}  // namespace gyre
