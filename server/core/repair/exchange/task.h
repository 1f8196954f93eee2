// The unit of anti-entropy: one range of one keyspace, compared with one peer.
#pragma once

#include <cstdint>
#include <tuple>
#include <vector>

#include "server/core/layout/key_span.h"
#include "server/core/message/message.h"
#include "server/core/repair/exchange/unread_spans.h"

namespace gyre {

struct RepairTask {
  OpId id = 0;  // 0: a round compares it. Otherwise the repair is on demand, and its requester chose the id.
  NodeId peer;
  uint32_t keyspace = 0;
  TokenRange range;

  // The other fields are for repairs on demand.
  bool give_only = false;  // This node will drop the range, so it wants none of the peer's rows.
  // The repair fails if the peer cannot read some leaves, unless one of these two allows that.
  bool skips_unreadable = false;
  size_t sources = 0;  // So many peers are asked for this range, and each leaf may come from any of them.

  bool on_demand() const { return id != 0; }
  bool for_operator() const { return KindOf(id) == OpKind::kExchange; }

  struct Key {
    NodeId peer;
    UnreadSpans::Range range;
    auto operator<=>(const Key&) const = default;
  };
  Key key() const { return {peer, {keyspace, range.begin.value, range.end.value}}; }
};

// What the comparison of a task has found.
struct RepairResult {
  bool abandoned = false;            // It ended early, and the other fields say nothing.
  bool confirmed = true;             // Each difference that it found is repaired, on disk.
  bool equal = false;                // The range was equal before any row moved.
  bool skipped = false;              // One of the two nodes cannot read some leaf.
  std::vector<KeySpan> unread = {};  // The peer's unreadable leaves, if a recovery needs them.
  bool withheld = false;             // Only this node has got what it lacked. The peer could store nothing.
  bool too_large = false;            // A quick comparison was abandoned, and needs a thorough one.
};

// In a quick comparison, the rows of one request may have so many bytes in each direction.
inline constexpr size_t kQuickPageBytesMax = 16 << 10;

// What anti-entropy has done since the node started. The numbers only rise.
struct ExchangeCounters {
  uint64_t ranges_compared = 0;
  uint64_t records_compared = 0;  // by hash
  uint64_t records_sent = 0;
  uint64_t bytes_sent = 0;  // The size of the records that were sent.
  uint64_t hash_bytes = 0;  // The size of the Merkle hashes and row hashes that were sent.
  uint64_t too_old = 0;     // Records that were given away, and refused as older than the receiver's cut.
  uint64_t rounds = 0;      // Rounds that have ended.

  void CountSlices(size_t slices) {
    ranges_compared += slices;
    hash_bytes += slices * (2 * sizeof(Token) + sizeof(RowHash));
  }
  void CountRecord(const RecordBytes& record) {
    ++records_sent;
    bytes_sent += record->size();
  }
};

}  // namespace gyre
