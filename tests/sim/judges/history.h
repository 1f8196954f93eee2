// The history: what clients did and were told, and what may follow from that. Knows nothing of nodes.
//
// Each put or delete is an event. What a client had seen when it wrote gives the events their order; what a
// read returns must be explained by it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/core/base/time.h"
#include "storage/causal/record.h"

namespace gyre::sim {

using EventId = uint32_t;            // index into History::events
using Bits = std::vector<uint64_t>;  // of events of one key, by their number there

inline bool Has(const Bits& bits, size_t number) {
  return number / 64 < bits.size() && (bits[number / 64] >> number % 64 & 1) != 0;
}

inline void Set(Bits& bits, size_t number) {
  if (bits.size() <= number / 64) bits.resize(number / 64 + 1);
  bits[number / 64] |= uint64_t{1} << number % 64;
}

// A client's causal context as the model knows it.
struct Claims {
  struct Claim {
    EventId event = 0;
    Instant at;        // the read that showed it began then
    int r = 0;         // how many replicas that read asked
    bool own = false;  // not read but written, by the client itself
    bool sure = true;  // false: an own write that no quorum need know
    // In place of `r`, for an own write and with regions: whether the client had to meet the event.
    std::optional<bool> met = {};
  };
  std::string bytes;  // what the cluster gave
  std::vector<Claim> claims;
};

struct Key {
  std::string keyspace;
  std::string name;
  auto operator<=>(const Key&) const = default;
};

struct Event {
  EventId id = 0;
  Key key;
  size_t number = 0;  // among the events of its key
  bool is_delete = false;
  bool blind = false;   // sent without a context
  bool bounded = true;  // False if it was retried without timestamp limits, so that an attempt may come late.
  bool expires = false;
  std::string value;
  WriteId write_id;
  std::vector<Claims::Claim> claims;
  Bits ancestors;  // all events that it may supersede by its context
  Bits surely;     // those of them that it must supersede, and whoever has seen it, too
  Bits follows;    // the acknowledged events that its quorum must have ordered it after
  std::optional<EventId>
      own;  // the last write of the same client, which its context names: it must supersede that
  Instant start;
  Instant end;  // of the last attempt that ended
  int attempts = 0;
  int pending = 0;       // attempts without an end
  bool unknown = false;  // an attempt ended so
  std::optional<Instant> acked;
  int w = 0;              // the least that an acknowledgement was for
  int lost = 0;           // disks that were lost since it began: so many replicas fewer may have it
  bool survives = false;  // it was acknowledged, and after every loss since some replica still had it
  // How many have it at least. While one is, reads must meet it just as before: a replica that lost its disk
  // counts for none until it has what the others have.
  int kept() const { return w - lost; }
  // No attempt can have taken effect.
  bool refused() const { return pending == 0 && !unknown && !acked; }
  bool MustSupersede(const Event& other) const;
};

enum class Outcome : uint8_t { kOk, kRefused, kUnknown };

class History {
 public:
  Event& Begin(Key key, bool is_delete, std::string value, WriteId write_id, const Claims* context,
               Instant now);
  void Expires(EventId id) { events_[id].expires = true; }
  void Attempt(EventId id);
  void AttemptEnded(EventId id, Outcome outcome, int w, Instant now);

  void SetSurvives(EventId id, bool survives) { events_[id].survives = survives; }
  void DiskLost();
  // One of the nodes that confirmed it was given up before, and ran again.
  void ConfirmedByGivenUp(EventId id) { ++events_[id].lost; }

  // What a read of `key` returned. Empty when it can be explained, else a sentence.
  struct Read {
    Key key;
    std::vector<std::string> values;
    Instant start;
    Instant end;
    int r = 0;
    int n = 0;                 // replicas of the key
    bool all_expired = false;  // whatever was to expire must have done so
    ConflictRule rule = ConflictRule::kSiblings;
    bool converged = false;  // it asked all replicas, when they were equal: whatever survives is with them
    bool spoiled = false;    // nothing is promised but that the values were put
    // Of `values`, those whose delete is lost without a trace. Event::survives cannot tell: once a tombstone
    // is collected, a later write of the same actor covers the dots of earlier ones, but not what they
    // replaced.
    std::vector<std::string> may_return = {};
    // A member that leaves may be away with a write that it has confirmed. For each such member, this is when
    // it last had a record of the key in hand. It cannot have confirmed a write that began later.
    std::vector<Instant> leavers = {};
    // With regions, in place of `r` and `n`: the copies of a write in the group that this read has asked, or
    // 0 if the two quorums need not meet.
    std::function<int(const Event&)> copies_in_group = {};
    // Of `values`, those whose put got a second timestamp, and so may have taken effect twice.
    std::vector<std::string> stamped_again = {};
  };
  std::string Check(const Read& read) const;

  // The promises of docs/using/consistency.md are in history_order.cc.
  // A write was acknowledged by a majority. `round` describes that majority as if it had been read.
  void Ordered(EventId id, const Read& round);
  // For a get of a majority that has passed Check, with the vector of its context. Writes up to `cut` may
  // have been garbage-collected. On `rotten` disks the row is unreadable: those copies are lost already,
  // although their nodes may have answered from a cache.
  std::string CheckNoOlder(const Read& read, const VersionVector& seen, Timestamp cut, int rotten);
  void NoteUnbounded(EventId id) { events_[id].bounded = false; }

  const Event& event(EventId id) const { return events_[id]; }
  const Event* OfValue(const std::string& value) const;
  std::vector<Key> Keys() const;

 private:
  // How many replicas have it at least, that this read may have asked.
  static int Kept(const Event& event, const Read& read) {
    if (read.converged && event.survives) return 1;
    const auto may_hold = [&](Instant handled_at) { return handled_at >= event.start; };
    const int elsewhere = read.copies_in_group ? std::max(event.w - read.copies_in_group(event), 0) : 0;
    return event.kept() - elsewhere - static_cast<int>(std::ranges::count_if(read.leavers, may_hold));
  }
  static bool MustSee(const Event& event, const Read& read) {
    return event.acked && *event.acked < read.start && Kept(event, read) > 0 &&
           (read.copies_in_group || read.r + event.w > read.n);
  }
  static bool TookEffectOnce(const Event& put, const Read& read) {
    return put.attempts == 1 && std::ranges::count(read.stamped_again, put.value) == 0;
  }
  std::string CheckOrder(const Read& read, const std::vector<const Event*>& shown) const;
  void DoubtOwnClaims(Event& event) const;
  bool Resurrected(const Event& value, const Read& read) const;
  static bool MayReplace(const Event& by, const Event& put, ConflictRule rule);
  std::vector<bool> Explaining(const Read& read, const Bits& shown) const;

  std::vector<Event> events_;
  std::map<Key, std::vector<EventId>> by_key_;
  std::map<std::string, EventId> by_value_;
  // A get has left what it returned on a majority, as if it had written that.
  struct Get {
    Event as_write;
    VersionVector seen;
  };
  std::map<Key, std::deque<Get>> last_gets_;
};

}  // namespace gyre::sim
