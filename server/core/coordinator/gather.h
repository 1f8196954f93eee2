// Gather: reads one row from its replicas until enough have answered, and merges what they said.
#pragma once

#include <absl/status/statusor.h>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/core/coordinator/fanout.h"
#include "server/core/replica/cuts.h"

namespace gyre {

// A part of an operation, which calls AskNext when an answer is late (a hedge).
class Gather {
 public:
  Gather() = default;
  // REQUIRES: 1 <= need <= replicas.size().
  Gather(const ReplicaSet& replicas, int need, std::string row_key)
      : fanout_(replicas, need), row_key_(std::move(row_key)) {}

  // Also asks what the replicas remember of a write; see peer::FetchRow. Attempts whose timestamp limit is
  // below `limit_ms` are not the previous one. Call it before Start.
  void AskAbout(const WriteId& write_id, bool marks, uint64_t limit_ms) {
    write_id_ = write_id;
    marks_ = marks;
    limit_ms_ = limit_ms;
  }

  // The answers may then lack their values, so they are no use for read repair. Call it before Start.
  void OmitValues() { without_values_ = true; }
  bool without_values() const { return without_values_; }
  // `cuts`: what the coordinator knows now, before any replica has read the row.
  void Start(const Turn& turn, OpId op, const Cuts& cuts = {});
  void AskNext(const Turn& turn, OpId op);
  // An answer; one that failed is made up for by the next replica. Answers of nodes that were not asked are
  // ignored.
  Verdict Answer(const Turn& turn, OpId op, NodeId from, peer::FetchReply reply);
  Verdict Lost(const Turn& turn, OpId op, NodeId node);

  // What the replicas that answered remember of the write that is retried.
  struct Recall {
    bool replaced = false;     // one has stored it, and holds its value no more
    uint64_t memory_ms = 0;    // the longest time for which one knows all its puts
    std::optional<Dot> held;   // one still holds its value, which a merge with the others may drop
    bool has_arrived = false;  // one has stored some attempt of it, whatever became of that
    // So many remember the previous attempt, and so many must (peer::Attempt).
    int witnesses = 0;
    int witnesses_needed = Quorum::kSlotsMax;
    bool is_complete() const { return witnesses >= witnesses_needed; }
  };
  Recall recall() const { return recall_; }

  const Fanout& fanout() const { return fanout_; }
  Fanout& fanout() { return fanout_; }
  size_t bytes() const;  // of all answers so far
  const std::string& row_key() const { return row_key_; }

  // The merge of all good answers so far, under the lowest of their cuts; without a record when none has a
  // row. A replica's missing row counts as a delete only against an answer from below Cuts::forgotten.
  // DATA_LOSS when one cannot be decoded.
  absl::StatusOr<CutRecord> Merged(ConflictRule rule) const;
  // One of the good answers if they all hold the same record, or else nullptr. Such answers need no merge and
  // no repair. The record has not been checked for damage. Valid while this object is unchanged.
  const CutRecord* CommonAnswer() const;
  Timestamp highest_cut() const;  // of the answers
  // Whether the answers are ambiguous. Suppose that replica A has returned an old value, and replica C lacks
  // it, under a stable cut that was unknown when the read began. Either C has lost the value, or it was
  // deleted and garbage-collected after A answered. A new read that starts from that cut tells which.
  bool MustAskAgain() const;
  // The primaries that answered with something else than `merged`: read repair owes it to them.
  std::vector<NodeId> Stale(const RecordBytes& merged) const;
  // Whether `node` is a primary whose answer has seen all of `seen`. Returns nullopt if it has given none.
  std::optional<bool> HasSeen(NodeId node, const VersionVector& seen) const;

 private:
  auto Ask(const Turn& turn, OpId op) const;
  auto Answers() const;

  Fanout fanout_;
  std::string row_key_;
  WriteId write_id_;
  uint64_t limit_ms_ = 0;
  Recall recall_;
  Timestamp forgotten_;  // these two as in Cuts, at the start
  Timestamp highest_;
  bool marks_ = true;
  bool without_values_ = false;
  Quorum::Slots good_ = 0;  // bit per slot: records_ holds its answer
  std::array<CutRecord, Quorum::kReplicasMax> records_;
};

}  // namespace gyre
