// How many bytes that no client waits for may go to one node of another region.
//
// E1 answers a local put without waiting for W2. So nothing slows its clients down when the link is full, and
// the copies would queue up in front of the calls that do wait for W2. Therefore E1 has an allowance for each
// period, and begins the period with a probe. The allowance grows while it is used up and probes return
// quickly. It shrinks while they queue. A copy beyond the allowance becomes a hint, and a hint waits.
// Source: the idea of yielding to queueing delay is that of LEDBAT, RFC 6817.
//
// A value of Links. Not thread-safe.
#pragma once

#include <cstddef>
#include <optional>

#include "server/core/base/time.h"

namespace gyre {

class LinkPace {
 public:
  LinkPace();

  // To be called before each use. True: a period has begun, and the caller must send a probe.
  bool Advance(Instant now);
  void ProbeAnswered(Instant now, Instant sent_at);

  // False if the allowance is used up until period_end(). One message fits into each period, however large.
  bool Admits();
  void Spend(size_t row_bytes);
  Instant period_end() const { return period_end_; }

  // Anti-entropy learns only from the answer how many bytes a request moves. So it spends nothing, and keeps
  // at most one allowance under way instead. While that holds it back, it asks for a larger one.
  size_t allowance() const { return allowance_; }
  void WantMore() { wanted_ = true; }

  // The last round trip, or the age of the oldest unanswered probe if that is more.
  Duration Lag(Instant now) const;
  // Whether the lag is over a second. Then no copy is sent that a quorum can do without.
  bool IsLate(Instant now) const;
  // Whether probes queue so long that the allowance shrinks.
  bool IsFull(Instant now) const;
  // Whether the allowance has been too small for several seconds, up to now.
  bool IsBacklogged(Instant now) const;

 private:
  void Resize(Instant now);
  void LearnDistance(Instant now);
  Duration Queue(Instant now) const;

  size_t allowance_;
  size_t spent_ = 0;
  bool refused_ = false;  // in this period
  bool wanted_ = false;   // in this period
  Instant period_end_;
  Instant careful_until_;  // The link was full lately, so the allowance grows slowly.
  Instant refusing_since_;
  std::optional<Instant> refused_at_;
  std::optional<Instant> unanswered_since_;
  Duration round_trip_ = {};
  std::optional<Duration> distance_;        // The quickest round trip. Anything above it is a queue.
  Instant drained_at_;                      // A probe last met a short queue.
  std::optional<Duration> quickest_since_;  // of the probes after that one
};

}  // namespace gyre
