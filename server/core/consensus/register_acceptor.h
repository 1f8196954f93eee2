// This node's votes in the registers that it is a replica of.
//
// Promises live in memory, so a write waits for the disk once and not twice. Durable is only their upper
// bound, the reach, which runs ahead of them like a lease. A start takes it as its floor: a promise for all
// keys.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/core/message/turn.h"
#include "server/core/replica/replica.h"
#include "storage/format/register_codec.h"

namespace gyre {

class RegisterAcceptor {
 public:
  // `stored`: what the last life left. A replica that fills has forgotten, whatever that says.
  RegisterAcceptor(Replica& replica, VoterState stored);

  // `input` holds a peer::Propose. An accept that is durable is confirmed as every store is.
  void Answer(const Turn& turn, FromPeer input);
  // Returns the prepares that waited for the batch, to be stepped again.
  std::vector<FromPeer> Committed(const Turn& turn, const gyre::Committed& batch);
  // About once a second.
  void Tidy(const Turn& turn);

  // What a ballot for the key has to exceed here, but for its row.
  uint64_t Bar(const std::string& row_key) const;

  bool votes() const {
    return !forgot() && !durable_.forgot && !replica_.refilling() && replica_.cuts().known;
  }
  // That, or it has a vote in the range of this row.
  bool VotesOn(std::string_view row_key) const;
  // Whether a scan may count on this node: not for registers, while it has forgotten.
  bool Shows(const Turn& turn, const peer::FetchPage& page) const;
  // The places of those of `rows` that might not have counted for a get, because a higher ballot was
  // promised. They were just read for `request`. It may name too many, never too few.
  std::vector<uint32_t> Contested(const PageRequest& request, const std::vector<Row>& rows) const;
  bool forgot() const { return state_.forgot; }
  const VoterState& durable() const { return durable_; }

  // A member told its reach, and the highest that it knows of this node. True when that shows this store to
  // be an older copy: it has forgotten.
  bool Heard(const Turn& turn, NodeId member, const peer::Reach& said);
  // No promise that this node has forgotten, or that it inherits with a range, is above `floor`, and it has
  // the rows.
  void CaughtUp(const Turn& turn, uint64_t floor);
  // The same for some ranges only, in place of earlier ones. The disk still says that it has forgotten, so a
  // restart ends this vote.
  void CaughtUpIn(KeySpans ranges, uint64_t floor);
  // The mark of filling is about to go, which stood for `forgot` on disk.
  void Filled(const Turn& turn);

 private:
  static constexpr uint64_t kLease = CounterOfMillis(400);
  static constexpr size_t kPromiseBytesMax = 16 << 20;
  static constexpr size_t kWaitingMax = 16384;

  absl::StatusCode Check(const Turn& turn, const peer::Propose& asked) const;
  void Prepare(const Turn& turn, FromPeer input, const RecordBytes& row);
  void Accept(const Turn& turn, FromPeer input, const RecordBytes& row);
  peer::Vote Showing(const peer::Propose& asked, const RecordBytes& row) const;
  uint64_t Promised(const std::string& row_key) const;
  void Promise(const std::string& row_key, uint64_t ballot);
  void EndPromise(const Turn& turn, const std::string& row_key);
  void Persist(const Turn& turn);

  Replica& replica_;
  VoterState state_;
  VoterState durable_;
  bool on_its_way_ = false;
  uint64_t floor_;
  KeySpans caught_up_;  // while it has forgotten
  // A reach between these two was never this store's.
  uint64_t reach_at_start_;
  std::optional<uint64_t> first_raised_to_;
  absl::flat_hash_map<std::string, uint64_t> promises_;  // by row key, while above the row that is durable
  size_t promise_bytes_ = 0;
  // A page is read on another thread, and a promise may end meanwhile. So this keeps when one last did, by a
  // hash of its key.
  std::vector<Micros> promise_ended_ = std::vector<Micros>(4096, Micros{-1});
  std::vector<FromPeer> waiting_;  // for the reach
};

}  // namespace gyre
