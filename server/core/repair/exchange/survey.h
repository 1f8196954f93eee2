// The first step of a round of anti-entropy: finds the ranges that are equal, for all of them at once.
//
// A node with 100 keyspaces shares thousands of ranges, and nearly all are equal. One after the other, each
// would cost a round trip, and half a second more if a write to it is in flight. So one message carries the
// sums of many ranges, several peers are asked at a time, and all unequal leaves wait for their second look
// together. The survey moves no rows. What it does not find equal is left to RangeComparison.
//
// A value of RepairRounds. Not thread-safe.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "server/core/message/request_router.h"
#include "server/core/message/turn.h"

namespace gyre {

// While hints fill the link to another region in either direction, a round would only send the same rows
// again.
inline bool YieldsToHints(const Turn& turn, NodeId node, const peer::CompareSumsReply& reply) {
  return reply.backlogged || turn.links.IsBacklogged(turn.now.steady, node);
}

class RangeSurvey {
 public:
  // A write in flight makes a leaf differ for a moment. It has arrived after so long.
  static constexpr Duration kSecondLook = Millis(500);
  static constexpr Duration kPatience = Seconds(5);  // Then it checks whether the request is lost.

  struct Range {
    NodeId peer;
    peer::Slice whole;
    bool descends = true;  // false: it is expected to differ much, so only its own sum is compared

    // What was found.
    std::vector<peer::Slice> unequal = {};  // all else of it was equal once
    bool looked_twice = false;              // these are leaves that differed both times
    bool peer_fills = false;
    bool failed = false;  // nothing is known of it
  };

  // `ids` names the questions, and must outlive this.
  RangeSurvey(const Turn& turn, std::vector<Range> ranges, OpSequence& ids);

  bool Owns(OpId op) const { return questions_.contains(op); }
  // These two require Owns. Returns how many sums were sent to the peer.
  size_t SumsRead(const Turn& turn, const gyre::SumsRead& read);
  void SumsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareSumsReply& reply);
  void PeerLost(const Turn& turn, NodeId node);
  void Tick(const Turn& turn);
  std::optional<Instant> next_deadline() const;

  bool done() const { return questions_.empty() && !look_at_; }
  // In the order in which they were given. REQUIRES: done.
  std::vector<Range> TakeRanges() { return std::move(ranges_); }

 private:
  static constexpr size_t kPeersAtOnce = 16;  // with one question each
  // Of own sums. On a cold store one read can take seconds, and those behind it would run out of patience.
  static constexpr int kReadsAtOnce = 2;
  // A range with more unequal sums needs a comparison of its own. This bounds the memory for each range.
  static constexpr int kDifferencesMax = 64;

  struct Part {
    size_t range = 0;  // its place in ranges_
    peer::Slice slice;
  };
  struct Question {
    NodeId peer;
    std::vector<Part> parts;
    Instant asked_at;
    Instant check_at;
    bool sent = false;  // before that, this node's own sums are being read
  };

  void Ask(const Turn& turn);
  void Differs(const Part& part);
  void LeaveWhole(size_t range);
  bool IsOpen(size_t range) const { return differences_[range] <= kDifferencesMax; }
  void Fail(NodeId node);

  OpSequence& ids_;
  std::vector<Range> ranges_;
  std::vector<int> differences_;  // by range
  std::map<NodeId, std::deque<Part>> waiting_;
  std::map<OpId, Question> questions_;
  std::vector<Part> suspects_;  // leaves that differed once
  std::optional<Instant> look_at_;
  bool looks_again_ = false;
};

}  // namespace gyre
