// Stores the pages of puts that other nodes coordinate.
//
// Each row goes through Replica::StoreRow, as a message of this node to itself, so all rules of a single
// store hold. The sender gets one answer: OK when all rows are durable, or else the first failure.
#pragma once

#include <cstdint>
#include <map>

#include "server/core/replica/replica.h"

namespace gyre {

// A part of its node. Not thread-safe.
class PageIntake {
 public:
  // While unanswered pages take so much memory, the next is refused. Its sender then owes this node hints.
  static constexpr size_t kBytesMax = 64 << 20;

  explicit PageIntake(Replica& replica) : replica_(replica) {}

  // `input` holds a peer::StorePage.
  void Begin(const Turn& turn, FromPeer&& input);
  // `empty`: as SpanProbes::EndsEmpty says.
  void Probed(const Turn& turn, OpId op, bool empty);
  // Ignores an `op` that is not its own.
  void RowsStored(const Turn& turn, OpId op, const peer::StoreReply& reply);

 private:
  struct Page {
    RequestId asked;
    LayoutMark layout;  // the sender's
    peer::StorePage store;
    size_t unanswered = 0;  // rows
    size_t bytes = 0;
    absl::StatusCode code = absl::StatusCode::kOk;
  };

  Replica& replica_;
  // These never leave the node. They are of OpKind::kMovement, and count down so as not to meet the streams'.
  OpId next_op_ = UINT64_MAX;
  std::map<OpId, Page> pages_;
  size_t bytes_ = 0;  // of those
};

}  // namespace gyre
