// Issues the ids of background requests, and finds the owner of each answer.
//
// Many requests are never answered, so a table of open ids would need its own timeouts. Instead, each owner
// registers once, and its number becomes part of its ids:
//
//   bits 63-62  the OpKind, which receivers interpret
//   bits 61-4   a sequence number, which starts above those of this node's earlier runs
//   bits 3-0    the owner, which only this node interprets
//
// Clients' calls have ids of kCall, which the coordinator issues. If the clock was set back before a start, a
// run may repeat ids of the last one (FirstOpOf in gyred.cc). Only a reply that outlives the restart, and
// meets a new request with the same id and peer, could then be mistaken.
#pragma once

#include <array>
#include <cassert>
#include <utility>

#include "server/core/message/background_job.h"

namespace gyre {

// The rising ids of one owner. It must outlive the parts that the owner shares it with. Not thread-safe.
class OpSequence {
 public:
  static constexpr OpId kOwnersMax = 16;

  explicit OpSequence(OpId first) : next_(first) {}
  OpSequence(const OpSequence&) = delete;  // A copy would repeat its ids.
  OpSequence& operator=(const OpSequence&) = delete;

  OpId Next() { return std::exchange(next_, next_ + kOwnersMax); }

 private:
  OpId next_;
};

// Not thread-safe.
class RequestRouter {
 public:
  // `first_op` is above every id of this node's earlier runs, apart from their kinds.
  explicit RequestRouter(OpId first_op) : base_((first_op + kOwnersMax - 1) / kOwnersMax * kOwnersMax) {}

  // `owner` must be valid whenever OwnerOf is called. REQUIRES: `kind` is not kCall, and fewer than 16 owners
  // have registered.
  OpSequence Register(RequestOwner& owner, OpKind kind) {
    assert(kind != OpKind::kCall && count_ < kOwnersMax);
    entries_[count_] = {&owner, kind};
    return OpSequence(OfKind(kind, base_ + count_++));
  }

  // For an id that no owner can have issued, it returns one that ignores all answers.
  RequestOwner& OwnerOf(OpId op) {
    const Entry& entry = entries_[op % kOwnersMax];
    return entry.owner != nullptr && entry.kind == KindOf(op) ? *entry.owner : nobody_;
  }

 private:
  static constexpr OpId kOwnersMax = OpSequence::kOwnersMax;
  struct Entry {
    RequestOwner* owner = nullptr;
    OpKind kind = OpKind::kCall;
  };

  const OpId base_;
  std::array<Entry, kOwnersMax> entries_ = {};
  size_t count_ = 0;
  RequestOwner nobody_;
};

}  // namespace gyre
