// Anti-entropy between two replicas: compares what they share, top down, and moves just the records that
// differ.
//
// This node compares with the members whose id is above its own, so that each pair is compared once. Sums of
// ranges are compared first; an unequal range is split until it is one leaf of the tree; an unequal leaf is
// looked at once more after a while (writes in flight make sums differ for a moment); a leaf with more
// rows than a page is compared by blocks (exchange_blocks.cc); then rows are compared by hash, and of each
// pair that differs the one with the newer vector is sent, once, and confirmed. What the receiver's merge
// holds beyond it comes back. What a stable cut lets go counts as absent. A round in which all of that
// succeeded with every replica proves an exchange (stable_cut.h). Source: DeCandia et al., "Dynamo",
// section 4.7; the tree is storage/merkle.h.
//
// A replica that was away lacks a few rows in nearly every leaf. Those rows are newer than the stable cut. So
// where many leaves differ, only such rows are compared first. That proves nothing: the sums of those leaves
// are compared again afterwards.
//
// A row that cannot be read, here or there, costs its leaf and no other: the rest is compared, and the range
// stays unequal. A recovery may do without that leaf (exchange_damage.cc).
//
// A round begins with a survey of all ranges (survey.h), and compares only those that are left.
//
// A value driven by its node, like everything in core. One comparison is under way at a time: that is the
// budget. It keeps many questions in flight, or a distant peer would cost a round trip for each leaf. It
// waits while the disk of either side is behind, so that what is on its way stays bounded. And a node
// compares rows with one peer at a time, asking or asked, for two would bring it the same records: the second
// looks once more when the first is done.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "server/core/layout/replica_ranges_cache.h"
#include "server/core/message/message.h"
#include "server/core/message/turn.h"
#include "server/core/repair/survey.h"
#include "server/core/repair/unequal_leaves.h"
#include "server/core/repair/unread_spans.h"
#include "server/core/replica/replica.h"

namespace gyre {

// What anti-entropy did since the node started. Rising numbers.
struct ExchangeCounters {
  uint64_t ranges_compared = 0;
  uint64_t records_compared = 0;  // by hash
  uint64_t records_sent = 0;
  uint64_t bytes_sent = 0;  // of these records
  uint64_t hash_bytes = 0;  // of sums and row hashes that were sent
  uint64_t too_old = 0;     // records that were to be given away, and were from before the receiver's cut
  uint64_t rounds = 0;      // that ended
};

class Exchange {
 public:
  // A replica that fills may have forgotten what it confirmed. Then this compares with every member itself,
  // until it has found all that it shares with each of them equal.
  Exchange(const Replica& replica, OpId first_op)
      : replica_(replica), next_op_(OfKind(OpKind::kExchange, first_op)), filling_(replica.filling()) {}

  // Starts a round soon, in which everything is compared.
  void Wake(const Turn& turn);
  void RepairNow(const Turn& turn, const gyre::RepairNow& asked);
  void Tick(const Turn& turn);
  void EndWaits(const Turn& turn);  // the part of Tick that answers callers whose time is up
  std::optional<Micros> next_deadline() const;

  // The initiator's half: answers to what it asked for.
  void SumsRead(const Turn& turn, gyre::SumsRead read);
  void PageRead(const Turn& turn, OpId op, peer::FetchPageReply page);
  void SumsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareSumsReply& reply);
  void RowsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareRowsReply& reply);
  void StoreReply(const Turn& turn, NodeId from, OpId op, const peer::StoreReply& reply);
  // A peer sends back what it holds beyond a row that it was sent. False: no comparison waits for that.
  bool TakeReturned(const Turn& turn, NodeId from, const peer::StoreRow& row);
  void PeerLost(const Turn& turn, NodeId node);

  // Other replicas share what is shared from here on. What was exchanged with the ones before proves nothing,
  // and what was still to be compared with them is not: a node that left has dropped its rows, or is about
  // to, and would keep what it is sent then. Who asked for errands asks anew.
  void LayoutsChanged(const Turn& turn);

  // A comparison that somebody asks for beside the rounds: of a range, with one peer, soon. `give_only`: this
  // node will drop the range, and wants nothing of it. It ends once, well (all that was found is confirmed)
  // or badly. Errands go before the rounds, so an asker must pause after one that ended badly: if it asked
  // again at once, a refill on this node would get one range compared for each attempt.
  struct Errand {
    OpId id = 0;  // the asker's
    NodeId peer;
    uint32_t keyspace = 0;
    TokenRange range;
    bool give_only = false;
    // It ends badly if the peer cannot read some leaves, unless one of these is set.
    bool skips_unreadable = false;
    size_t sources = 0;  // so many peers are asked for this range, and each leaf may come from any of them
  };
  void Ask(const Turn& turn, Errand errand);
  void CancelErrands(bool give_only);  // those of the one kind
  struct ErrandEnd {
    OpId id = 0;
    bool ok = false;
    bool unreadable = false;  // it ended badly only because the peer cannot read some leaves
  };
  bool has_errand_ends() const { return !errand_ends_.empty(); }
  std::vector<ErrandEnd> TakeErrandEnds() { return std::exchange(errand_ends_, {}); }

  // While rows arrive in bulk (movement/refill.h), rounds compare nothing, and peers are told not to.
  void SetStreamedTo(const Turn& turn, bool streamed_to);

  // All members have confirmed `cut`: a round that begins now and succeeds proves an exchange for it.
  void Confirmed(uint64_t cut) { confirmed_ = cut; }
  // The highest cut for which this node has exchanged with all replicas above it.
  uint64_t exchanged() const { return exchanged_; }

  // The other half: what the peer asked, with this node's own sums or rows at hand. ABORTED: this node
  // compares rows with another.
  void AnswerSums(const Turn& turn, const gyre::SumsRead& read) const;
  void AnswerRows(const Turn& turn, gyre::PageRead read);

  const ExchangeCounters& counters() const { return counters_; }
  // Pairs of range and peer that the last comparison did not find equal, or that were never compared.
  size_t unequal() const { return unequal_.size(); }
  bool filling() const { return filling_; }
  // While it fills, once after each round: the ranges that it has compared with all their other replicas.
  std::optional<KeySpans> TakeFullRanges() { return std::exchange(full_ranges_, std::nullopt); }
  // The nodes, perhaps this one, whose damage holds up a recovery of this node until they have rebuilt.
  const std::set<NodeId>& awaited_rebuilds() const { return awaited_rebuilds_; }
  // True while a round is under way or about to begin.
  bool busy() const { return round_ || soon_; }

 private:
  static constexpr Micros kRoundEvery = Seconds(10);
  static constexpr Micros kFillEvery = Seconds(1);
  static constexpr Micros kLayoutArrives = Seconds(3);
  static constexpr Micros kSoon = Millis(200);
  static constexpr Micros kSecondLook = RangeSurvey::kSecondLook;
  // A leaf with a partition is dear to compare by rows, and differs whenever a write to it is in flight. So
  // its sums are glanced at until they are equal once, or so many glances in a row have cleared no leaf.
  static constexpr Micros kGlance = Millis(10);
  static constexpr int kVainGlancesMax = 32;
  static constexpr int kGlancesMax = 256;
  static constexpr Micros kPatience = RangeSurvey::kPatience;
  static constexpr Micros kDiskPause = Millis(50);
  static constexpr Micros kRowsArrive = Millis(500);  // from the last question about rows on
  static constexpr int kLooksMax = 10;                // while the rows of either are compared with another
  static constexpr int kRoundsMax = 4;                // that someone waits for, while writes go on
  static constexpr size_t kWaitingMax = 64;
  // Answers with sums in doubt, in one comparison: so few are leaves that cannot be read; more, and somebody
  // still recounts.
  static constexpr int kDoubtfulMax = 32;
  static constexpr int kLeafBits = peer::Slice::kLeafBits;
  // Questions in flight. Those about blocks may each read 32 MiB, so they are few.
  static constexpr size_t kSumQuestionsMax = 16;
  static constexpr int kBlockQuestionsMax = 3;
  static constexpr size_t kRowQuestionsFirst = 4;
  static constexpr size_t kRowQuestionsMax = 32;
  // Newer rows go first where so many leaves differ, and at least one in so many of the range.
  static constexpr size_t kNewerFirstLeavesMin = 256;
  static constexpr size_t kNewerFirstSparsest = 8;
  static constexpr size_t kNewerQuestionsMax = 16;      // each reads many rows that it does not list
  static constexpr size_t kRowBytesInFlight = 4 << 20;  // by the size of the last ones

  using TaskKey = std::tuple<uint64_t, uint32_t, uint64_t, uint64_t>;
  struct Task {
    NodeId peer;
    uint32_t keyspace = 0;
    TokenRange range;
    OpId errand = 0;         // 0: it is part of the round
    bool give_only = false;  // of an errand, as are the next two
    bool skips_unreadable = false;
    size_t sources = 0;
    TaskKey Key() const { return {peer.value, keyspace, range.begin.value, range.end.value}; }
  };
  // Keys within one leaf whose blocks are to be compared.
  struct BlockSpan {
    KeySpan keys;
    KeySpans differed = {};  // blocks that differed in the first comparison; empty during that one
  };
  // Each is asked of this node's own disk first, and then of the peer.
  struct Question {
    enum class About : uint8_t { kSums, kBlocks, kRows };
    enum class Awaits : uint8_t { kDisk, kPeer, kStores };
    About about = About::kSums;
    Awaits awaits = Awaits::kDisk;
    std::vector<peer::Slice> slices = {};  // of sums
    UnequalLeaves::Span span = {};         // of blocks or rows
    std::vector<std::string> edges = {};   // of the blocks that the peer was asked about
    KeySpans differed = {};                // as in BlockSpan
    std::vector<Row> rows = {};            // as told to the peer
    uint64_t cut = 0;                      // under which they were read
    std::string covered_to = {};  // row key, exclusive: where they end, and then where the answer does
    size_t bytes = 0;             // of these rows, or of the answer's
    size_t unconfirmed = 0;       // rows that were sent
  };
  // One task under way.
  struct Work {
    Task task;
    std::map<OpId, Question> questions;  // in flight
    Micros patience;                     // unless one of them is answered, the task is given up then
    std::deque<peer::Slice> frontier;    // to be compared
    std::vector<peer::Slice> suspects;   // unequal leaves
    int looks = 0;                       // at the suspects, after the first
    int glances = 0;
    int glances_allowed = 0;
    size_t glanced_at = 0;                 // so many suspects, the last time
    bool by_rows = false;                  // the sums are done
    bool knows_blocks = false;             // the peer
    bool refused = false;                  // the peer compares rows with another
    bool was_refused = false;              // and no rows were compared since
    bool moved = false;                    // rows were compared one by one
    bool skipped = false;                  // a leaf could not be read, here or there
    std::vector<KeySpan> unread;           // those of the peer, if a recovery needs them
    int doubtful = 0;                      // answers with sums in doubt
    std::optional<Micros> rows_at;         // when rows are asked for, if a disk is behind now
    std::optional<Micros> look_at;         // when the suspects are looked at again
    UnequalLeaves unequal;                 // whose rows are to be compared
    std::vector<peer::Slice> newer_first;  // leaves whose newer rows are compared before all, or were
    uint64_t newer_than = 0;               // set while they are
    std::deque<BlockSpan> large;           // leaves, or parts of them, whose blocks are to be compared
    size_t window = kRowQuestionsFirst;    // so many of both may be in flight
    size_t question_bytes = 0;             // about the most of the last ones
    // Rows that were sent: by the store's operation, its question and its receiver.
    absl::flat_hash_map<OpId, std::pair<OpId, NodeId>> unconfirmed;
    std::set<OpId> lacked;    // those of them that this node must not refuse
    std::set<OpId> returned;  // those for which the peer has sent back more
    bool succeeded = true;    // all that was found is confirmed
  };

  // Someone waits for the end of a round.
  struct Waiting {
    Ticket ticket;
    Micros deadline;
    int rounds = 0;  // that began since
  };
  // Someone asked for a range. Its parts are errands of this class itself, in turn with those of the round.
  struct AskedRange {
    gyre::RepairNow asked;
    OpId id = 0;             // of the errands
    std::deque<Task> parts;  // to be compared; the first may be under way
    int tries = 0;           // of the first, which did not end well
    bool made_equal = true;  // with each replica so far
  };

  std::vector<Task> Shared(const Turn& turn);
  void PlanParts(const Turn& turn, AskedRange& range);
  bool BeginPart(const Turn& turn);
  void PartEnded(OpId id, bool ok);
  void BeginRound(const Turn& turn);
  void NoticeSurveyDone(const Turn& turn);
  KeySpans FullRanges(const Turn& turn);
  void EndRound(const Turn& turn);
  void NextTask(const Turn& turn);
  static Task TaskOf(const RangeSurvey::Range& range) {
    return {range.peer, range.whole.keyspace, {range.whole.begin, range.whole.end}};
  }
  void Begin(const Turn& turn, const Task& task);
  void BeginRest(const Turn& turn, const RangeSurvey::Range& range);
  void EndErrand(const Turn& turn, bool ok, bool unreadable = false);
  void NextQuestion(const Turn& turn);
  void AskSums(const Turn& turn);
  bool TakeDoubt(const Turn& turn, bool of_filling);
  void Descend(const peer::Slice& slice);
  void MaybeTakeNewerFirst();
  void EndNewerFirst(const Turn& turn);
  bool AskBlocks(const Turn& turn);
  void BlocksRead(const Turn& turn, Question& question, gyre::SumsRead read);
  void BlocksReply(const Turn& turn, const Question& question, OpId op, const peer::CompareSumsReply& reply);
  void AskRows(const Turn& turn);
  bool Recovers() const;
  void SkipUnreadable(const Turn& turn, OpId op, NodeId reader, absl::StatusCode code);
  bool DoesWithoutUnread();
  void FillPastDamage();
  static UnreadSpans::Range RangeOfTask(const TaskKey& key) {
    return {std::get<1>(key), std::get<2>(key), std::get<3>(key)};
  }
  void EndTask(const Turn& turn, bool equal);
  void NoteEqual(const TaskKey& key);
  void NoteFailed(const TaskKey& key);
  void Abandon(const Turn& turn);
  bool GlanceLater(const Turn& turn);
  void LookLater(const Turn& turn);
  void LookAgain(const Turn& turn);
  bool Fetches() const;
  bool ComparesRowsWithAnother(const Turn& turn, NodeId than) const;
  OpId Pose(const Turn& turn, Question question);
  Question* Answered(const Turn& turn, OpId op, Question::Awaits by);
  Question* AnsweredBy(const Turn& turn, NodeId from, OpId op, bool about_rows);
  void EndQuestion(const Turn& turn, OpId op);
  void Store(const Turn& turn, OpId question, NodeId to, peer::StoreRow row);
  void SendRow(const Turn& turn, OpId question, const std::string& row_key, const CutRecord& record);
  void TakeRow(const Turn& turn, OpId question, const CutRecord& own, const Row& row, uint64_t cut);
  void EndPage(const Turn& turn, OpId op);
  std::vector<Row> Lasting(const Turn& turn, std::vector<Row> rows) const;

  const Replica& replica_;
  OpId next_op_;
  ReplicaRangesCache ranges_;
  uint64_t confirmed_ = 0;
  uint64_t proves_ = 0;  // the round under way, if it succeeds
  uint64_t exchanged_ = 0;
  bool round_ = false;
  bool soon_ = true;
  Micros round_at_;                       // when the next round begins
  std::optional<Micros> first_round_at_;  // when it ended
  std::optional<RangeSurvey> survey_;
  std::deque<RangeSurvey::Range> tasks_;  // of the round: what its survey has left
  std::deque<Task> errands_;
  std::vector<ErrandEnd> errand_ends_;
  std::optional<Work> work_;
  NodeId rows_with_;  // the last peer that rows were compared with, whose records arrive until then
  Micros rows_until_;
  std::vector<Waiting> waiting_;
  std::deque<AskedRange> asked_ranges_;
  bool part_was_last_ = false;  // so that it is the round's turn
  bool filling_;
  bool streamed_to_ = false;
  std::set<TaskKey> shared_;  // in the last round
  std::set<TaskKey> filled_;  // while filling: found equal since it began, or wholly exchanged
  std::optional<KeySpans> full_ranges_;
  std::set<TaskKey> compared_;
  std::set<TaskKey> unequal_;
  UnreadSpans unread_;
  std::set<NodeId> awaited_rebuilds_;
  ExchangeCounters counters_;
};

}  // namespace gyre
