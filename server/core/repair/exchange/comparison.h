// Compares one range with one peer, top down, and moves only the records that differ.
//
// 1. Merkle hashes ("sums") are compared. An unequal slice is split until it is one leaf of the tree.
// 2. An unequal leaf is looked at again (suspect_leaves.h).
// 3. A leaf with more rows than a page is compared by blocks (comparison_blocks.cc).
// 4. Rows are compared by hash (comparison_rows.cc). Of two that differ, the one with the newer vector is
//    sent and confirmed. If the receiver's merge holds more, that comes back.
//
// A replica that was down lacks a few rows in nearly every leaf, and those are newer than the stable cut. So
// where many leaves differ, only such rows are compared first. That proves nothing: the hashes of those
// leaves are compared again afterwards.
//
// If either node cannot read a row, its leaf is skipped, and the range stays unequal.
//
// Suppose that A refills, and C has a full or hung disk. A needs C's rows, but must not wait for C to store
// any. So a recovery *only takes* from such a peer. Any other comparison ends when either disk stalls,
// because a node runs one at a time, and would keep the recovery from its rows.
//
// Many requests are in flight, or a distant peer would cost a round trip for each leaf. The comparison waits
// while the disk of either node is behind, so that the rows in flight stay bounded. Not thread-safe.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/core/message/request_router.h"
#include "server/core/repair/exchange/damaged_sources.h"
#include "server/core/repair/exchange/row_partner.h"
#include "server/core/repair/exchange/suspect_leaves.h"
#include "server/core/repair/exchange/unequal_leaves.h"
#include "server/core/replica/replica.h"

namespace gyre {

class RangeComparison {
 public:
  // What the comparisons of a node share. It all outlives them.
  struct Parts {
    const Replica& replica;
    RowPartner& partner;
    DamagedSources& damaged;
    ExchangeCounters& counters;
    OpSequence& ids;
  };
  // What is known of the range already.
  struct Start {
    std::vector<peer::Slice> slices;  // Only these may differ. There is at least one.
    bool looked_twice = false;
    bool peer_fills = false;
    bool expects_differences = false;  // Then a second look would be a waste of time.
    bool quick = false;                // See quick_comparisons.h.
  };
  // A quick comparison gives up when it has moved so many bytes of rows, and is not done.
  static constexpr size_t kQuickBytesMax = 64 << 10;

  // Sends the first requests.
  RangeComparison(const Turn& turn, const Parts& parts, const RepairTask& task, const Start& start);

  // Each of these may end the comparison. They ignore an answer that is late, or has come twice.
  void Tick(const Turn& turn);
  void SumsRead(const Turn& turn, gyre::SumsRead read);
  void PageRead(const Turn& turn, OpId op, peer::FetchPageReply page);
  void SumsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareSumsReply& reply);
  void RowsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareRowsReply& reply);
  void StoreReply(const Turn& turn, NodeId from, OpId op, const peer::StoreReply& reply);
  void Abandon() { ended_ = result_.abandoned = true; }

  // The peer sends back what it holds beyond a row that it was sent. False: no such row is awaited.
  bool TakeReturned(const Turn& turn, NodeId from, const peer::StoreRow& row);
  // Whether `node` must wait with its own comparison of rows, because of this one.
  bool Excludes(const Turn& turn, NodeId node) const;
  Instant next_deadline() const {
    return *Earlier(flow_.probe_at, suspects_.look_at().value_or(flow_.paused_until.value_or(check_at_)));
  }

  bool Owns(OpId op) const { return requests_.contains(op) || unconfirmed_.contains(op); }
  const RepairTask& task() const { return task_; }
  // nullptr until it has ended. From then on only task() may be called.
  const RepairResult* result() const { return ended_ ? &result_ : nullptr; }

 private:
  static constexpr Duration kTimeout = RangeSurvey::kPatience;
  static constexpr Duration kDiskPause = Millis(50);
  // A few answers with dirty hashes come from unreadable leaves. More mean that a node still recounts.
  static constexpr int kDirtyAnswersMax = 32;
  // Requests in flight. One about blocks may read 32 MiB, so those are few.
  static constexpr size_t kSumRequestsMax = 16;
  static constexpr int kBlockRequestsMax = 3;
  static constexpr size_t kRowRequestsFirst = 4;
  static constexpr size_t kRowRequestsMax = 32;
  static constexpr size_t kNewerRequestsMax = 16;  // Each reads many rows that it does not list.
  // Newer rows go first if so many leaves differ, and at least one in so many of the range.
  static constexpr size_t kNewerFirstLeavesMin = 256;
  static constexpr size_t kNewerFirstSparsest = 8;

  // Keys within one leaf whose blocks are to be compared.
  struct BlockSpan {
    KeySpan keys;
    KeySpans differed = {};  // The blocks that differed in the first comparison. Empty during that one.
  };
  // A request goes to this node's own disk first, and then to the peer.
  struct Request {
    enum class About : uint8_t { kSums, kBlocks, kRows };
    enum class Awaits : uint8_t { kDisk, kPeer, kStores };
    About about = About::kSums;
    Awaits awaits = Awaits::kDisk;
    std::vector<peer::Slice> slices = {};  // for kSums
    UnequalLeaves::Span span = {};         // for kBlocks and kRows
    // For kBlocks: the edges that were sent, and BlockSpan::differed.
    std::vector<std::string> edges = {};
    KeySpans differed = {};
    // For kRows: the rows whose hashes were sent, and the stable cut under which they were read.
    std::vector<Row> rows = {};
    Timestamp cut;
    std::string covered_to = {};  // The exclusive end of those rows, and later of the answer.
    size_t bytes = 0;             // The size of those rows or of the answer's, whichever is larger.
    size_t unconfirmed = 0;
    Instant sent_at = {};
  };
  // A row that was sent to the peer or to this node itself, and is not confirmed yet.
  struct SentRow {
    OpId request = 0;
    NodeId to;
    bool lacked = false;    // This node must not refuse it.
    bool returned = false;  // The peer has sent back more.
  };
  // How many requests about blocks and rows may be in flight.
  struct Flow {
    size_t window = kRowRequestsFirst;
    size_t request_bytes = 0;             // About the largest of the last requests.
    size_t leaf_bytes = 0;                // The same, for each unequal leaf or block in them.
    std::optional<Instant> paused_until;  // Set while a disk is behind.
    std::optional<Instant> probe_at;      // Set while requests to another region are in flight.
    bool refused = false;                 // The peer compares rows with another node.
    bool was_refused = false;             // It did, and no rows were compared since.
  };
  struct NewerFirst {
    std::vector<peer::Slice> leaves;  // Not empty once the pass over newer rows has begun.
    Timestamp than;                   // Set while that pass is under way.
  };

  // comparison.cc
  void Continue(const Turn& turn);
  bool MayAskSums(const Turn& turn) const;
  void AskSums(const Turn& turn);
  bool BearsDirtyAnswer(bool of_filling_node);
  void Descend(const peer::Slice& slice);
  void GiveUpAsTooLarge();
  void LookLater(const Turn& turn);
  void LookAgain(const Turn& turn);
  void MaybeTakeNewerFirst();
  void EndNewerFirst(const Turn& turn);
  bool MustWaitWithRows(const Turn& turn) const;
  // A quick comparison is small anyway.
  bool IsPaced(const Turn& turn) const { return !quick_ && turn.IsFar(task_.peer); }
  bool IsHeldUpByDisk(const Turn& turn) const;
  bool Fetches() const;
  bool Recovers() const;
  void NoteProgress(const Turn& turn);
  OpId Open(const Turn& turn, Request request);
  Request* Answered(const Turn& turn, OpId op, Request::Awaits by);
  Request* AnsweredBy(const Turn& turn, NodeId from, OpId op, bool about_rows);
  void Close(const Turn& turn, OpId op);
  // comparison_blocks.cc
  bool AskBlocks(const Turn& turn);
  void BlocksRead(const Turn& turn, Request& request, gyre::SumsRead read);
  void BlocksReply(const Turn& turn, const Request& request, OpId op, const peer::CompareSumsReply& reply);
  // comparison_rows.cc
  void AskRows(const Turn& turn);
  size_t LeavesAllowed(const Turn& turn) const;
  void SkipUnreadable(const Turn& turn, OpId op, NodeId reader, absl::StatusCode code);
  void TakeRow(const Turn& turn, OpId request, const CutRecord& own, const Row& row, Timestamp cut);
  void SendRow(const Turn& turn, OpId request, const std::string& row_key, const CutRecord& record);
  void Store(const Turn& turn, SentRow sent, peer::StoreRow row);
  void EndPage(const Turn& turn, OpId op);

  const Parts parts_;
  const RepairTask task_;
  const bool expects_differences_;
  const bool quick_;
  const bool only_takes_;
  RepairResult result_;
  bool ended_ = false;

  // What is left to compare, in the order of the four steps.
  std::deque<peer::Slice> frontier_;
  SuspectLeaves suspects_;
  std::deque<BlockSpan> large_;
  UnequalLeaves unequal_;
  NewerFirst newer_;
  bool by_rows_ = false;  // The hashes are done.
  bool moved_ = false;    // Some rows were compared one by one.
  int dirty_answers_ = 0;
  size_t unequal_sums_ = 0;
  size_t moved_bytes_ = 0;

  std::map<OpId, Request> requests_;
  absl::flat_hash_map<OpId, SentRow> unconfirmed_;
  Flow flow_;
  Instant progress_at_;  // The time of the last request or answer.
  Instant check_at_;     // From then on it checks whether its requests are lost.
};

}  // namespace gyre
