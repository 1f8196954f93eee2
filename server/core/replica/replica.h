// The replica's half of the protocol: rows that peers (this node among them) store and fetch, and what is
// durable.
#pragma once

#include <absl/status/status.h>
#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/core/base/headroom.h"
#include "server/core/layout/key_span.h"
#include "server/core/message/message.h"
#include "server/core/message/turn.h"
#include "server/core/replica/recent_writes.h"
#include "server/core/replica/row_table.h"
#include "storage/causal/actor_clock.h"

namespace gyre {

// Hints that are durable here, for one node.
struct HintCount {
  uint64_t hints = 0;
  uint64_t data = 0;  // of them, that hold a record: a fallback's
  uint64_t bytes = 0;
  bool operator==(const HintCount&) const = default;
};

// The stable cuts that a node's merges go by, as StableCut (repair/stable_cut.h) has told the replica of
// them.
struct Cuts {
  uint64_t held = 0;      // by this node
  uint64_t promised = 0;  // nothing at or below this is taken or made, but as a replica from a replica
  uint64_t all = 0;       // held by all members: what it makes collectible goes
  uint64_t full = 0;      // while this node fills: held by the replicas that do not
  uint64_t heard_of = 0;  // the highest that any member has confirmed: this node mints above it
  bool known = true;      // heard_of is at least what this node itself promised in an earlier life
};

class Replica {
 public:
  // `filling`: its store was lost, and with it what it had confirmed and promised.
  Replica(const NodeLimits& limits, Headroom& headroom, ActorClock clock, bool filling)
      : headroom_(headroom),
        drift_ms_(limits.drift_ms),
        slow_(limits.slow),
        hint_bytes_max_(limits.hint_bytes),
        filling_(filling),
        cuts_{.known = !filling},
        rows_(limits.row_cache_bytes),
        clock_(std::move(clock)) {}

  // Before the first row is stored.
  void Begin(const Turn& turn) { recent_.Begin(turn.now.steady); }

  // `input` holds the message of the type that the name says.
  void StoreRow(const Turn& turn, FromPeer&& input);
  void FetchRow(const Turn& turn, FromPeer&& input);
  void FetchPage(const Turn& turn, FromPeer input) const;

  // Asks the disk for a page. Its rows are read some time later, and arrive later still. A page under a cut
  // says that what it lacks below that cut was deleted, so it gets the cut of now: a later one may cover rows
  // that came after it was read.
  void ReadPage(const Turn& turn, PageRequest request) const;
  // False when what this node is to hold has changed since: it may have erased rows that the cut covers.
  bool IsCurrent(const PageRequest& request) const { return request.holdings == holdings_; }
  void LayoutsChanged() { ++holdings_; }

  // To be told of each part in a client's call that this node answers: `since`, as FromPeer::arrived.
  void NoteTime(const Turn& turn, RequestId request, SlowRow::Work work, std::string_view row_key,
                Micros since, absl::StatusCode code) const {
    if (since.value == 0 || request.op == 0 || KindOf(request.op) != OpKind::kCall) return;
    // While this node receives a stream, its stores wait behind large batches. But the other replicas make
    // the quorum, so clients do not wait. A refusal is quick, and no sign that all is well.
    if (!filling_ && !gaining() && code == absl::StatusCode::kOk)
      headroom_.PartEnded(turn.now.steady - since);
    if (slow_.value == 0 || turn.now.steady - since < slow_) return;
    turn.out.slow.push_back(SlowRow{request, work, std::string(row_key), turn.now.steady - since, code});
  }

  // A batch ended, well or badly. Tells those who asked.
  void Committed(const Turn& turn, gyre::Committed batch);

  // Puts the clock's state on its way to disk when that is due.
  void PersistClock(const Turn& turn, uint64_t floor = 0);
  // True once after the clock's state came back from disk: what waits for it should be tried again.
  bool TakeClockAdvanced() { return std::exchange(clock_advanced_, false); }

  // Changes a row that rows() gave, and makes it durable; `asked_by` is told (`more`: see RowCommit).
  void Commit(const Turn& turn, NodeId asked_by, OpId op, const std::string& row_key, RowTable::Entry& row,
              RecordBytes after, bool more = false, Micros since = {});

  // A record that knows more of this node's own writes than its row does shows that the row lost some: ends
  // the actor.
  void NoticeOwnDots(const RecordBytes& ours, const RecordBytes& theirs);
  // The same of what a client's context claims.
  void NoticeOwnDots(const RecordBytes& ours, const CausalContext& claimed);

  // Puts down that `node` may lack what this node's row holds, or with a record, that: as a hint, by way of a
  // message to this node itself.
  void Owe(const Turn& turn, NodeId node, const std::string& row_key, const RecordBytes& record) const;
  // By node; without those for which nothing is held.
  const std::map<NodeId, HintCount>& hints() const { return hints_; }
  // By node, hints that were erased: delivered. Rising numbers.
  const std::map<NodeId, uint64_t>& hints_delivered() const { return hints_delivered_; }
  // Changes of hints that became durable. A rising number.
  uint64_t hint_changes() const { return hint_changes_; }
  uint64_t hints_refused() const { return hints_refused_; }  // at the limit
  // Records with a counter further ahead of this node's clock than clocks may be.
  uint64_t records_from_the_future() const { return records_from_the_future_; }
  // Stores that no peer in its right mind asks for.
  uint64_t stores_refused() const { return stores_refused_; }
  // Whether the limit lets the hint at `hint_key`, which `row` has in hand, become `after`; counts it when
  // not. What is on its way to disk counts as held, and a hint that does not grow always fits.
  bool HintFits(const std::string& hint_key, const RowTable::Entry& row, const RecordBytes& after);
  // What was on disk before this life.
  void CountHint(const std::string& hint_key, const RecordBytes& record) { Count(hint_key, nullptr, record); }
  void ForgetHintCount(NodeId node);  // none was found on disk

  // A filling replica takes writes and gives data to comparisons, but answers no read: it may have forgotten
  // what it confirmed.
  bool filling() const { return filling_; }
  void Filled() {
    filling_ = false;
    ++holdings_;
  }
  // So is one of what a layout gives it until it has fetched that (movement.h). Before `ready` it takes no
  // writes there: what it held there of old has to go first.
  void SetGaining(KeySpans spans, bool ready) {
    if (gaining() || !spans.empty()) ++holdings_;
    gaining_ = std::move(spans);
    gaining_ready_ = ready;
  }
  bool gaining() const { return !gaining_.empty(); }
  bool clears(std::string_view row_key) const { return !gaining_ready_ && gaining_.Contain(row_key); }
  bool filling(std::string_view row_key) const {
    return filling_ || (gaining() && gaining_.Contain(row_key));
  }
  bool filling(std::string_view begin, std::string_view end) const {
    return filling_ || (gaining() && gaining_.Meet(begin, end));
  }
  // From here on rows that no layout gives this node are refused: they are being dropped.
  void SetDropping(bool dropping) { dropping_ = dropping; }

  // News of the stable cut; Cuts says what each number means.
  void Promise(uint64_t cut) { cuts_.promised = cut; }
  void Hold(uint64_t cut) {
    cuts_.held = cut;
    MintAbove(cut);
  }
  void AllHold(uint64_t cut) { cuts_.all = std::max(cuts_.all, cut); }
  void FullReplicasHold(uint64_t cut) { cuts_.full = cut; }
  // The cut that a peer last said it holds, but for ranges that it gains; 0: it refills its store.
  void PeerHolds(NodeId node, uint64_t cut) {
    peer_cuts_[node] = cut;
    highest_peer_cut_ = std::max(highest_peer_cut_, cut);
  }
  std::optional<uint64_t> CutOfPeer(NodeId node) const {  // nullopt: it has not said one
    const auto said = peer_cuts_.find(node);
    return said == peer_cuts_.end() ? std::nullopt : std::optional(said->second);
  }
  void MintAbove(uint64_t cut) { cuts_.heard_of = std::max(cuts_.heard_of, cut); }
  // Between these two it mints nothing.
  void DoubtMintFloor() { cuts_.known = false; }
  void TrustMintFloor() { cuts_.known = true; }
  const Cuts& cuts() const { return cuts_; }
  // The cut under which this node reads a row, or rows of a span; 0 while it fills.
  uint64_t read_cut(std::string_view row_key) const { return filling(row_key) ? 0 : cuts_.held; }
  uint64_t read_cut(std::string_view begin, std::string_view end) const {
    return filling(begin, end) ? 0 : cuts_.held;
  }
  // StoreRow refuses a record with OUT_OF_RANGE if it was read under a lower cut than this, and holds nothing
  // above it.
  uint64_t CutToMeet(const Turn& turn, std::string_view row_key) const;
  // This node does not hold the cut that all members once held. It has refilled or joined since, or still
  // does.
  bool lacks_cut_of_all() const { return filling_ || cuts_.held < cuts_.all; }
  // The cut by which a row is collected. A tombstone must stay until this node or another replica of the row
  // holds a cut above it: an older copy of a disk may still bring the deleted value.
  uint64_t collect_cut(const Turn& turn, std::string_view row_key) const {
    return lacks_cut_of_all() ? std::min(cuts_.all, CutOfReplicas(turn, row_key)) : cuts_.all;
  }
  CutRecord AtCut(std::string_view row_key, RecordBytes record) const {
    return {std::move(record), read_cut(row_key)};
  }
  // What this node's row becomes when it takes a record of another replica. Fails as MergeAtCuts does.
  absl::StatusOr<CutRecord> Merge(const CutRecord& own, const CutRecord& theirs, ConflictRule rule) const;
  // What this node mints must be above; before `cuts().known` it mints nothing.
  uint64_t mint_floor() const { return std::max(cuts_.promised, cuts_.heard_of); }
  // Nothing is held for others that only they and this node may have, nor about to be.
  bool holds_no_data_hints() const { return data_hints_ == 0 && !hints_on_their_way(); }
  bool holds_no_hints() const { return hints_.empty() && !hints_on_their_way(); }

  // Too much waits for the disk already: whoever can wait with what leads to more commits should.
  bool disk_is_behind() const { return bytes_on_the_way_ > kBytesOnTheWayMax; }
  void SetHealth(StoreHealth health);
  // Not OK while the disk takes no writes at all.
  const absl::Status& health() const { return health_; }
  // Not OK while it takes no new values.
  const absl::Status& room() const { return room_; }
  bool takes_repairs() const { return takes_repairs_; }
  RowTable& rows() { return rows_; }
  const RowTable& rows() const { return rows_; }
  ActorClock& clock() { return clock_; }
  const ActorClock& clock() const { return clock_; }

 private:
  // Two of the lane's largest batches, so that the next one can be merged while one is being synced.
  static constexpr uint64_t kBytesOnTheWayMax = 8 << 20;
  static constexpr uint64_t kBytesOnTheWayFull = 128 << 20;

  bool hints_on_their_way() const { return hint_commits_ > 0 || rows_.parked_hints() > 0; }
  void Count(const std::string& hint_key, const RecordBytes& before, const RecordBytes& after);
  absl::StatusCode CheckStore(const Turn& turn, NodeId from, const peer::StoreRow& store) const;
  bool HasRoomFor(const peer::StoreRow& store, const RecordBytes& before, const RecordBytes& after) const;
  void RowsCommitted(const Turn& turn, std::span<const RowCommit> rows, absl::StatusCode code);
  void Remember(const Turn& turn, const std::string& record, const RecordBytes& before);
  void Recall(const Turn& turn, const peer::FetchRow& fetch, peer::FetchReply& reply);
  bool IsBelowCut(const Turn& turn, const peer::StoreRow& store) const;
  uint64_t CutOfReplicas(const Turn& turn, std::string_view row_key) const;
  RecordBytes WithoutCollectible(const Turn& turn, std::string_view row_key, RecordBytes record) const;

  Headroom& headroom_;
  const uint64_t drift_ms_;
  const Micros slow_;
  const uint64_t hint_bytes_max_;
  std::map<NodeId, HintCount> hints_;
  std::map<NodeId, uint64_t> hints_delivered_;
  uint64_t hint_bytes_ = 0;             // durable
  uint64_t hint_bytes_on_the_way_ = 0;  // of hints that are becoming durable
  uint64_t hints_refused_ = 0;
  uint64_t hint_changes_ = 0;
  uint64_t data_hints_ = 0;
  uint64_t hint_commits_ = 0;  // on their way to disk
  uint64_t stores_refused_ = 0;
  uint64_t records_from_the_future_ = 0;
  uint64_t bytes_on_the_way_ = 0;  // of rows and hints that are becoming durable
  bool filling_;
  KeySpans gaining_;
  bool gaining_ready_ = true;
  bool dropping_ = false;
  uint64_t holdings_ = 0;  // counts the changes of the layouts, and of where it fills
  Cuts cuts_;
  std::map<NodeId, uint64_t> peer_cuts_;
  uint64_t highest_peer_cut_ = 0;  // that any has ever said
  RowTable rows_;
  RecentWrites recent_;
  ActorClock clock_;
  bool clock_on_its_way_ = false;
  bool clock_advanced_ = false;
  absl::Status health_;
  absl::Status room_;
  bool takes_repairs_ = true;
  bool hints_yield_ = false;
};

}  // namespace gyre
