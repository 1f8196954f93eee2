// Passes long polls on to nodes that their watchers cannot reach, as behind one forwarded port.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>

#include "server/core/message/request_router.h"

namespace gyre {

// The entry has checked the client's permissions, so the peer trusts the poll. Not thread-safe.
class PollRelay final : public RequestOwner {
 public:
  static constexpr Duration kAnswerTime = Seconds(2);  // How long a peer may take beyond the poll's own wait.

  // The receiver of a poll ignores the kind of its id.
  explicit PollRelay(RequestRouter& router) : ids_(router.Register(*this, OpKind::kHandoff)) {}

  // Sends `call` to the node that it names. Answers `ticket` once, by `deadline` at the latest.
  void Begin(const Turn& turn, Ticket ticket, ChangesCall call, Instant deadline);
  void OnForwardReply(const Turn& turn, NodeId from, OpId op, CallResult& result) override;
  // These end polls with an error, and free their places at the peers.
  void Cancel(const Turn& turn, Ticket ticket, const absl::Status& why);
  void CancelAll(const Turn& turn, const absl::Status& why);
  void PeerLost(const Turn& turn, NodeId node);
  void Tick(const Turn& turn);

  std::optional<Instant> next_deadline() const;
  size_t size() const { return polls_.size(); }

 private:
  struct Poll {
    Ticket ticket;
    NodeId node;
    Instant deadline;
  };

  void Abandon(const Turn& turn, OpId op, const absl::Status& why);
  void End(const Turn& turn, OpId op, CallResult result);

  OpSequence ids_;
  std::map<OpId, Poll> polls_;
  std::map<Ticket, OpId> by_ticket_;
  std::set<std::pair<Instant, OpId>> by_deadline_;
};

}  // namespace gyre
