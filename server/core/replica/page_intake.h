// Stores the pages of puts that other nodes coordinate.
//
// Each row goes through Replica::StoreRow, as a message of this node to itself, so all rules of a single
// store hold. The sender gets one answer: OK when all rows are durable, or else the first failure.
#pragma once

#include <cstdint>
#include <map>

#include "server/core/message/request_router.h"
#include "server/core/replica/replica.h"

namespace gyre {

// A part of its node. Not thread-safe.
class PageIntake final : public RequestOwner {
 public:
  // While unanswered pages take so much memory, the next is refused. Its sender then owes this node hints.
  static constexpr size_t kBytesMax = 64 << 20;

  PageIntake(Replica& replica, RequestRouter& router)
      : replica_(replica), ids_(router.Register(*this, OpKind::kMovement)) {}

  // `input` holds a peer::StorePage.
  void Begin(const Turn& turn, FromPeer&& input);
  // `empty`: as SpanProbes::EndsEmpty says.
  void Probed(const Turn& turn, OpId op, bool empty);
  void OnStoreReply(const Turn& turn, NodeId from, OpId op, const peer::StoreReply& reply) override {
    if (from == turn.self) RowsStored(turn, op, reply);
  }

 private:
  struct Page {
    RequestId asked;
    LayoutMark layout;  // the sender's
    peer::StorePage store;
    size_t unanswered = 0;  // rows
    size_t bytes = 0;
    absl::StatusCode code = absl::StatusCode::kOk;
  };

  void RowsStored(const Turn& turn, OpId op, const peer::StoreReply& reply);

  Replica& replica_;
  OpSequence ids_;  // They never leave the node.
  std::map<OpId, Page> pages_;
  size_t bytes_ = 0;  // of those
};

}  // namespace gyre
