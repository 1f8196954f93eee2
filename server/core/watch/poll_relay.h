// Passes long polls on to nodes that their watchers cannot reach, as behind one forwarded port.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>

#include "server/core/message/turn.h"

namespace gyre {

// The entry has checked the client's permissions, so the peer trusts the poll. Not thread-safe.
class PollRelay {
 public:
  static constexpr Micros kAnswerTime = Seconds(2);  // How long a peer may take beyond the poll's own wait.

  explicit PollRelay(OpId first_op) : next_op_(OfKind(kKind, first_op)) {}
  // Whether a ForwardReply belongs here, and not to the coordinator.
  static bool Owns(OpId op) { return KindOf(op) == kKind; }

  // Sends `call` to the node that it names. Answers `ticket` once, by `deadline` at the latest.
  void Begin(const Turn& turn, Ticket ticket, ChangesCall call, Micros deadline);
  void Answered(const Turn& turn, NodeId from, OpId op, CallResult result);
  // These end polls with an error, and free their places at the peers.
  void Cancel(const Turn& turn, Ticket ticket, const absl::Status& why);
  void CancelAll(const Turn& turn, const absl::Status& why);
  void PeerLost(const Turn& turn, NodeId node);
  void Tick(const Turn& turn);

  std::optional<Micros> next_deadline() const;
  size_t size() const { return polls_.size(); }

 private:
  static constexpr OpKind kKind =
      OpKind::kHandoff;  // All kinds are taken, but the handoff forwards no calls.
  struct Poll {
    Ticket ticket;
    NodeId node;
    Micros deadline;
  };

  void Abandon(const Turn& turn, OpId op, const absl::Status& why);
  void End(const Turn& turn, OpId op, CallResult result);

  OpId next_op_;
  std::map<OpId, Poll> polls_;
  std::map<Ticket, OpId> by_ticket_;
  std::set<std::pair<Micros, OpId>> by_deadline_;
};

}  // namespace gyre
