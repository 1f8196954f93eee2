// What goes into a node and what comes out: inputs, messages between nodes, obligations. Only values.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "ring/token_range.h"
#include "server/core/base/request_id.h"
#include "server/core/base/time.h"
#include "server/core/layout/layouts.h"
#include "server/core/message/call.h"
#include "server/core/message/erasure.h"
#include "server/core/message/node_limits.h"
#include "server/core/message/slow.h"
#include "storage/causal/actor_clock.h"
#include "storage/format/record_codec.h"
#include "storage/format/register_codec.h"

namespace gyre {

// Names a client's call on this node; chosen by whoever pushes it, answered once.
struct Ticket {
  uint64_t value = 0;
  auto operator<=>(const Ticket&) const = default;
  template <typename H>
  friend H AbslHashValue(H h, Ticket t) {
    return H::combine(std::move(h), t.value);
  }
};

// The highest two bits of an operation's id. Receivers interpret them, so they are part of the wire format.
enum class OpKind : uint8_t {
  kCall = 0,  // A client waits for it. Only such a read is served from a refilled range.
  kExchange,  // Anti-entropy, and the verification of a disputed row.
  kHandoff,   // Hints, relayed polls, and the probes of links.h.
  kMovement,  // Bulk work. Its rows count as streamed (RowCause).
};
inline constexpr int kOpKindShift = 62;
inline OpKind KindOf(OpId op) { return static_cast<OpKind>(op >> kOpKindShift); }
inline OpId OfKind(OpKind kind, OpId op) { return op | static_cast<OpId>(kind) << kOpKindShift; }

struct Row {
  std::string row_key;
  RecordBytes record;
};

// The asker does not know a layout that the other works by, or reads by one that the other reads by no more.
inline constexpr absl::StatusCode kWrongLayout = absl::StatusCode::kAborted;

// The messages between nodes, as in proto/peer.proto.
namespace peer {
struct Forward {
  Call call;
  Duration timeout = {};
};
struct ForwardReply {
  CallResult result;
};
struct CancelPoll {};
// The receiver's event loop answers a ping at once (coordinator/silent_peers.h). Its id must be of kCall.
struct Ping {};
struct Pong {};
// What a replica checks in the first round of a write (coordinator/objections.h).
enum class OrderCheck : uint8_t {
  kNone,
  kAboveFloor,  // for a put with a context
  kAboveAll,    // for a plain write
};
// Whether a replica whose row has seen `row` objects to a write with this dot.
inline bool Objects(OrderCheck check, const VersionVector& row, const Dot& write) {
  return check != OrderCheck::kNone &&
         (check == OrderCheck::kAboveAll ? row.Highest() : FloorOf(row)) > write;
}
// One attempt of a client's write, as replicas remember it for the retry (coordinator/write_retry.h).
struct Attempt {
  WriteId write_id;
  uint64_t limit_ms = 0;  // Its timestamp limit, which tells it from the other attempts.
  uint8_t witnesses = 0;  // It is complete if so many nodes remember it. 0: it is not to be remembered.
};
struct StoreRow {
  std::string row_key;
  RecordBytes record;
  Timestamp cut;             // the stable cut under which the record was read
  NodeId hint_for;           // if set, the receiver stores the record as a hint for that node
  bool repair = false;       // no client waits for it; a row, but no hint, may use the space kept for repair
  bool return_more = false;  // what the receiver's merge holds beyond it is to be sent back
  OpId returned_for = 0;     // set: it is sent back for that operation of the receiver
  bool as_delete = false;    // an accept that may use the space kept for deletes; never sent to another node
  OrderCheck check = OrderCheck::kNone;  // The write's dot is the highest of `record`.
  Attempt attempt = {};                  // The receiver remembers it, unless it objects or cannot check.
};
struct StorePage {
  std::vector<Row> rows;  // at least one, ascending
  Timestamp cut;
};
struct StoreReply {
  // OUT_OF_RANGE: it was read below the receiver's cut of all, and may hold a deleted value (merge_policy.h).
  absl::StatusCode code = absl::StatusCode::kOk;
  bool more = false;  // the receiver holds more than it was sent
  uint32_t rows = 1;  // it answers so many StoreRow of one page, which never leave their node
  // These two answer an OrderCheck.
  bool refilling = false;  // The receiver's row may lack acknowledged writes, so its consent proves nothing.
  RecordBytes unseen =
      {};  // Its earlier row without values, if that had seen a write which the record had not.
};
struct FetchRow {
  std::string row_key;
  NodeId hint_for;    // set: the receiver is a fallback; NOT_FOUND when it holds nothing for that node
  WriteId write_id;   // set: of a write that is retried; the reply says what is remembered of it
  bool marks = true;  // and if it was superseded, so does the record. Not where the last write wins
  bool without_values = false;  // The reply may lack the values. It must then never be stored or sent on.
};
struct FetchReply {
  absl::StatusCode code = absl::StatusCode::kOk;
  RecordBytes record;  // nullptr: no row
  Timestamp cut;       // the stable cut under which it was read
  // With a write id (replica/recent_writes.h):
  bool replaced = false;   // the sender has stored that put, and holds its value no more
  uint64_t memory_ms = 0;  // How far back the sender knows all writes. At least 1.
  // For any read:
  bool expects_hints = false;  // The sender may have missed writes in an outage (replica/expected_hints.h).
  // With a write id again:
  Attempt attempt = {};      // The last one that the sender remembers. The id itself is left out.
  bool below_floor = false;  // In place of `replaced`, for a put that MayHaveLostToFloor.
};
struct FetchPage {
  static constexpr uint32_t kBytesMax = 1 << 20;
  static constexpr uint32_t kMovedRowsMax = 4096;  // with `move`; else ScanCall::kRowsMax
  std::string after;                               // row key, exclusive
  std::string end;                                 // row key, exclusive
  uint32_t rows_max = 0;
  uint32_t bytes_max = 0;
  bool skip_damage = false;   // rows that cannot be read are passed over; else they fail the page. Not sent
  bool move = false;          // for a replica that gains or refills what lies between (movement/streams.h)
  bool of_partition = false;  // `after` is inclusive
  bool reverse = false;       // the last rows instead of the first; in the reply they ascend all the same
  bool without_values = false;
  // Set: rows without a higher counter are left out, except one that ends the page when many were. Not sent.
  Timestamp newer_than;
  bool tells_contested = false;
  // Rows whose key lacks this prefix are left out. If many were, one ends the page, with an empty record.
  std::string key_prefix = {};

  // Whether the reply may lack values or rows, so that only a client's scan can use it.
  bool is_filtered() const { return without_values || !key_prefix.empty(); }
  // The lowest row key that it may hold.
  std::string first() const { return of_partition ? after : after + '\0'; }
};
struct FetchPageReply {
  absl::StatusCode code = absl::StatusCode::kOk;
  std::vector<Row> rows;
  bool complete = false;                 // there is nothing more before `end`
  bool skipped = false;                  // something was passed over that cannot be read
  Timestamp cut;                         // the stable cut under which it was read
  std::vector<uint32_t> contested = {};  // places in `rows`, ascending; see RegisterAcceptor::Contested
  bool expects_hints = false;            // as in FetchReply
};

// Anti-entropy (exchange.h).
struct Slice {
  static constexpr int kLeafBits = 48;  // a leaf of the tree is this many bits of tokens wide
  uint32_t keyspace = 0;
  Token begin;  // tokens in (begin, end]; begin == end: the whole ring
  Token end;
};
struct CompareSums {
  static constexpr size_t kSlicesMax = 256;
  static constexpr size_t kBlocksMax = 32;
  std::vector<Slice> slices;
  std::vector<RowHash> sums;  // of the sender's rows, one a slice or block
  // Instead of slices, blocks of one leaf: block i has the row keys from edges[i] on that are below
  // edges[i+1].
  std::vector<std::string> edges = {};
};
struct CompareSumsReply {
  std::vector<uint32_t> unequal;  // places in `sums`
  bool in_doubt = false;          // the receiver does not know some of its sums yet
  bool filling = false;           // the receiver has lost its store
  bool streamed_to = false;       // its rows are arriving in bulk: to compare now would send them twice
  bool backlogged = false;        // as LinkPace says of its link to the asker
};
struct RowDigest {
  std::string row_key;
  RowHash hash;
  Timestamp newest;  // the highest counter of its vector
};
struct CompareRows {
  std::string after;            // row key, exclusive
  std::string end;              // row key, exclusive
  std::vector<RowDigest> rows;  // all that the sender has in between
  bool give_only = false;       // it will drop them: only what the receiver lacks travels
  Timestamp newer_than;         // as in FetchPage, for both sides
  bool quick = false;           // See quick_comparisons.h.
};
struct CompareRowsReply {
  absl::StatusCode code = absl::StatusCode::kOk;  // ABORTED, RESOURCE_EXHAUSTED: later
  std::string covered_to;                         // row key, exclusive
  std::vector<std::string> wanted;                // row keys of the sender's rows that the receiver lacks
  std::vector<Row> rows;                          // of the receiver, that the sender lacks
  Timestamp cut;                                  // the stable cut under which these were read
};

// A member's progress in the stages of the stable cut (stable_cut.h). Each number is a timestamp, and stays
// true once it was reported, except for the cut of a node that loses its store.
struct CutReport {
  Timestamp ready;
  Timestamp confirmed;
  Timestamp exchanged;
  Timestamp cut;
  Timestamp gc_watermark;   // The sender knows that all members have held this cut.
  bool incomplete = false;  // The sender is refilling, or has pending ranges. Its `cut` is then 0.
  Timestamp kept_cut;       // While the sender has pending ranges, it holds this cut for the other ranges.
};
// A reading of the sender's clocks (heartbeat/peer_clocks.h). A field that is zero is absent.
struct ClockSample {
  uint64_t wall_ms = 0;
  Instant steady = {};
  Instant echo = {};  // The receiver's last `steady`, plus the time since the sender received it.
  Timestamp ahead;    // The highest timestamp that the sender knows of, if that lies in the future.
  // The bounds of the time that the sender has checked, at the moment of `wall_ms`.
  uint64_t checked_least_ms = 0;
  uint64_t checked_most_ms = 0;
};
// For coordinator/restarts.h and replica/expected_hints.h.
struct Notices {
  bool stopping = false;    // The receiver must start no further call with the sender.
  bool releases = false;    // The receiver is stopping, and no call of the sender needs it any more.
  bool owes_hints = false;  // The sender may hold hints from an outage of the receiver.
};
// How well the sender can work (conditions.h). The numbers of Disk are part of the wire format.
struct Condition {
  enum class Disk : uint8_t {
    kWorking,
    kRefusesPuts,
    kRefusesDeletes,  // It refuses puts, too.
    kStalled,         // It has finished no write for a second.
  };
  Disk disk = Disk::kWorking;
  Duration round_trip = {};  // The median to the other members of its region. Zero if it is unknown.
  bool operator==(const Condition&) const = default;
};
// The first message on each link, and then a regular one. Its name on the wire is CutState.
struct Heartbeat {
  CutReport cuts = {};
  ClockSample clock = {};
  Notices notices = {};
  Condition condition = {};
};

// The part of the space budget that a round needs.
enum class Room : uint8_t { kDeletes = 1, kPuts = 2 };
// The requests of Paxos (consensus/register_acceptor.h). The Vote omits the row if its ballot is `known`.
struct Read {
  Timestamp known;
};
struct Prepare {
  Timestamp ballot;
  Timestamp known;
  Room room = Room::kPuts;
};
struct Accept {
  RecordBytes record;  // It contains its ballot.
  Room room = Room::kPuts;
};
// A prepare and an accept in one (consensus/short_round.h).
struct Offer {
  Timestamp ballot;
  Timestamp base;  // The ballot of the row that `record` builds on.
  RecordBytes record;
  Room room = Room::kPuts;
  uint64_t token = 0;
  Timestamp cut;
  bool has_waited = false;  // The receiver has seen this very message before. It is never sent.
};
// One of these requests, about one key.
struct Propose {
  using Request = std::variant<Read, Prepare, Accept, Offer>;

  // Of the row that an accept or an offer carries; otherwise 0.
  size_t record_bytes() const {
    if (const auto* const accept = std::get_if<Accept>(&request)) return accept->record->size();
    const auto* const offer = std::get_if<Offer>(&request);
    return offer == nullptr ? 0 : offer->record->size();
  }

  std::string row_key;
  Request request;
};
enum class VoteResult : uint8_t {
  kGranted,
  kOutbid,       // The voter has promised or accepted a higher ballot.
  kAbstains,     // It has no vote at present (movement/voter_recovery.h).
  kNoRoom,       // Its disk lacks the Room of the request.
  kOtherLayout,  // As kWrongLayout.
  kBusy,         // A queue of the voter is full, as its send queue during a burst of large rows.
  kFailed,
};
struct Vote {
  // The vote that the code of a StoreReply, or an error, amounts to.
  static Vote Of(absl::StatusCode code) {
    if (code == absl::StatusCode::kOk) return {};
    if (code == kWrongLayout) return {.result = VoteResult::kOtherLayout};
    return {.result = VoteResult::kFailed, .error = code};
  }

  VoteResult result = VoteResult::kGranted;
  Timestamp ballot;     // of its row, 0: none; with kOutbid, what the next has to exceed
  RecordBytes record;   // unless it is known
  Timestamp cut;        // nothing above this was collected
  bool counts = false;  // of a read: it is as good as accepted
  absl::StatusCode error = absl::StatusCode::kUnknown;  // with kFailed
  std::string refused_offer = {};  // The row key, if this refuses an offer. The voter then lacks that row.
};
// What a node says of its vote (movement/voter_recovery.h).
struct Reach {
  Timestamp reach;   // no promise of it is above this
  Timestamp of_you;  // the highest that it heard of the receiver
  bool votes = false;
  OpId asks = 0;       // set: it catches up
  OpId answers = 0;    // it says this after that question of the receiver
  uint64_t token = 0;  // For the receiver's short rounds. 0 if the sender takes no part in them.
};

}  // namespace peer

struct Message {
  OpId op = 0;
  std::variant<peer::Forward, peer::ForwardReply, peer::StoreRow, peer::StoreReply, peer::FetchRow,
               peer::FetchReply, peer::FetchPage, peer::FetchPageReply, peer::CompareSums,
               peer::CompareSumsReply, peer::CompareRows, peer::CompareRowsReply, peer::Heartbeat,
               peer::Propose, peer::Vote, peer::Reach, peer::StorePage, peer::CancelPoll, peer::Ping,
               peer::Pong>
      body;
};

// A StoreReply that says nothing but "stored".
inline bool IsPlainConfirmation(const Message& message) {
  const auto* const reply = std::get_if<peer::StoreReply>(&message.body);
  return reply != nullptr && reply->code == absl::StatusCode::kOk && !reply->more && reply->rows == 1 &&
         !reply->refilling && reply->unseen == nullptr;
}

struct RowEntry;

// One change of one row, to be made durable. The lane hands it back in Committed.
struct RowCommit {
  NodeId asked_by;  // who is told when it is durable; zero: nobody
  OpId op = 0;      // the asker's
  std::string row_key;
  RecordBytes before;  // nullptr: there was no row
  RecordBytes after;
  bool more = false;  // for the answer: `after` is more than the asker sent
  RowCause cause = RowCause::kMerged;
  RowEntry* row = nullptr;  // in the row table, where it stays until then
  Instant since;            // when this node was asked; zero: not to be told when it took long
  uint64_t charge = 0;      // its part of Replica::bytes_on_the_way
  // For the StoreRow of a client's write.
  bool refilling = false;      // as in StoreReply
  bool tells_before = false;   // `before` goes into StoreReply::unseen
  peer::Attempt attempt = {};  // to be remembered once it is durable
};

// Inputs.
struct ClientCall {
  Ticket ticket;
  Call call;
  Instant deadline;
  Instant arrived = {};
};
// The client of this ChangesCall has left. If the call still waits, it is answered with CANCELLED.
struct PollCancelled {
  Ticket ticket;
};
struct FromPeer {
  NodeId from;
  LayoutMark layout;
  Message message;
  Instant arrived = {};  // zero: nobody knows
};
// So many messages of a peer that are plain confirmations: the most common of all, at eight bytes each.
struct Confirmations {
  NodeId from;
  LayoutMark layout;
  std::vector<OpId> ops;
};
// Answers to Outbox::reads.
struct RowRead {
  std::string row_key;
  absl::StatusOr<RecordBytes> record;  // nullptr: no row
  bool from_file = true;               // false: a cache had it. Only counted
};
// A page of rows to be read, and for what.
struct PageRequest {
  enum class Use : uint8_t { kFetch, kExchange, kCompare, kHandoff, kCollect, kDrop, kStream, kProbe };
  NodeId asked_by;
  OpId op = 0;
  Use use = Use::kFetch;
  peer::FetchPage page;
  peer::CompareRows asked;  // for kCompare: what the peer said of its rows
  Instant arrived = {};     // as of FromPeer
  // How things stood when it was asked for, which is before its rows were read (Replica::ReadPage).
  LayoutMark layout = {};
  Timestamp cut;
  uint64_t state_version = 0;
  bool expects_hints = false;

  bool for_a_client() const { return use == Use::kFetch && !page.move; }
};
// Answer to Outbox::page_reads.
struct PageRead {
  PageRequest request;
  peer::FetchPageReply reply;
};
// Merkle sums to be read: this node's own question, or with `asked` a peer's.
struct SumRequest {
  NodeId asked_by;
  OpId op = 0;
  std::vector<peer::Slice> slices;
  std::optional<std::vector<RowHash>> asked;  // the peer's sums
  // Instead of slices, as in CompareSums. An own question names one span, and comes back with the edges of
  // its first blocks.
  std::vector<std::string> edges = {};
};
// Answer to Outbox::sum_reads. nullopt: the sum is in doubt for now.
struct SumsRead {
  SumRequest request;
  std::vector<std::optional<RowHash>> sums;
};
// The outcome of one batch of Outbox::commits.
struct Committed {
  absl::Status status;
  std::vector<RowCommit> rows;
  std::optional<ActorState> actor;
  std::optional<CutMarks> cuts;
  bool moves = false;  // it held Outbox::moves
  std::optional<VoterState> voter = {};
};
struct PeerUp {
  NodeId node;
};
struct PeerDown {
  NodeId node;
};
struct NewLayouts {
  Layouts layouts;
};
// Whether the disk takes writes: RESOURCE_EXHAUSTED or UNAVAILABLE with a sentence while it does not.
struct StoreHealth {
  enum class Takes : uint8_t {
    kNothing,
    kErasures,    // of collected and moved rows, and the stable cut
    kTombstones,  // those, tombstones from other replicas, and whatever else makes rows smaller
    kDeletes,     // those, and clients' deletes
    kRepairs,     // those, and rows that other replicas have already
  };
  absl::Status status;
  Takes takes = Takes::kNothing;  // in spite of `status`
  bool hints_yield = false;       // the disk nears its reserve: what is left is for this node's own rows
};
// The partitions that take no new keys from now on, each as the first row key of its token.
struct FullPartitions {
  std::vector<std::string> floors;  // sorted
};
// This node is to stop: it tells its peers, and goes on serving until Drain.
struct AnnounceStop {};
// The settings were read again. The row cache and the drift stay as they are.
struct NewLimits {
  NodeLimits limits;
};
// No more calls from clients; finish what is under way.
struct Drain {};
// Compare everything with the other replicas now. With a ticket: OK once a round that began later found all
// equal, or has made equal what it could; UNAVAILABLE at the deadline.
// With a range: compare just that, in turn with the rounds; UNAVAILABLE also when it was not all made equal.
// Without a ticket it is dropped when too many wait.
struct RepairNow {
  std::optional<Ticket> ticket;
  Instant deadline;
  std::optional<TokenRange> range;
};
// A write of this node's own that waited for its row.
struct ResumeWrite {
  OpId op = 0;
};

// Answered OK when all hints of now are delivered and all members are up, or at the deadline.
struct AwaitHints {
  Ticket ticket;
  Instant deadline;
};
// A hint that is being delivered, and waited for a row.
struct ResumeHint {
  OpId op = 0;
};

// What an operator may set while data moves; kept over restarts of the node.
struct MoveControl {
  bool paused = false;
  uint64_t bytes_per_second = 0;  // 0: no bound but what clients leave
  bool operator==(const MoveControl&) const = default;
};

struct ControlMoves {
  std::optional<bool> paused;
  std::optional<uint64_t> bytes_per_second;
};

// Bulk work that was done beside the lane: so many bytes were read for a backup.
struct BulkDone {
  uint64_t bytes = 0;
};

// An operator's word: a node that is closed goes on without what too many replicas have lost.
struct AcceptLoss {};

using Input = std::variant<ClientCall, FromPeer, RowRead, PageRead, Committed, PeerUp, PeerDown, NewLayouts,
                           StoreHealth, Drain, ResumeWrite, SumsRead, RepairNow, AwaitHints, ResumeHint,
                           EraseRow, ControlMoves, FullPartitions, AcceptLoss, Confirmations, BulkDone,
                           AnnounceStop, NewLimits, PollCancelled>;

// Everything the core wants done, in order. Filled by Step and Tick, emptied by the lane.
struct Outbox {
  struct Send {
    template <typename Body>
    Send(NodeId receiver, OpId op, Body&& body) : to(receiver), message{op, std::forward<Body>(body)} {}

    NodeId to;
    Message message;
  };
  struct Reply {
    Ticket ticket;
    CallResult result;
    // What the call was, for who counts them; nullopt: an operator or a watcher waited for something.
    std::optional<Operation> operation = {};
    std::optional<ReplicaCount::How> quorum = {};  // as it asked; nullopt: what the keyspace says
    Instant arrived = {};
    uint32_t keyspace = 0;  // 0: it named none that there is
  };
  std::vector<Send> sends;              // may leave before the commits are durable
  std::vector<std::string> reads;       // row keys; each answered by a RowRead
  std::vector<PageRequest> page_reads;  // each answered by a PageRead
  std::vector<SumRequest> sum_reads;    // each answered by a SumsRead
  std::vector<RowCommit> commits;       // one batch with what else waits; answered by a Committed
  std::optional<ActorState> actor;      // to be made durable with the next batch
  std::optional<CutMarks> cuts;         // the same
  std::optional<std::string> moves;     // the same (server/core/movement/movement_task.h)
  std::optional<std::string> refill;    // the same; nobody is told when it is durable
  std::optional<std::string> orphans;   // encoded Orphans; only together with `moves`
  std::optional<VoterState> voter;      // the same
  std::vector<std::string> stale;       // collect keys of no row, to be erased with the next batch
  std::vector<Reply> replies;
  std::vector<SlowWork> slow;  // what took longer than NodeLimits::slow
  NodeId layout_wanted_from;   // set: this peer knows more of the layouts
  bool filled = false;         // this node is filling no more: to be made durable
};

}  // namespace gyre
