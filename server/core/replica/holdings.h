// What is true of a node's store as a whole: which ranges are complete, which stable cuts it goes by, and
// whether its disk takes writes. It holds no row and no per-key state.
#pragma once

#include <absl/status/status.h>
#include <algorithm>
#include <cassert>
#include <map>
#include <optional>
#include <string_view>

#include "server/core/layout/key_span.h"
#include "server/core/message/message.h"
#include "server/core/message/turn.h"
#include "server/core/replica/cuts.h"
#include "server/core/replica/orphans.h"

namespace gyre {

// Whether the rows outside a node's complete ranges may hold values whose tombstones are gone. Those are the
// rows that have moved away, and the rows of ranges that it gains.
enum class Strays : uint8_t {
  kSound,      // no: the stable cut has never gone on without this store
  kUnchecked,  // the node joins again, and has yet to hear how far the cut has got
  kSuspect,
};

// What becomes of a node's row when a record arrives.
struct Intake {
  enum Verdict : uint8_t {
    kTaken,
    kHealed,    // taken, with an old value that this full replica should have had
    kOutdated,  // refused as a whole: it may hold a value whose tombstone is gone
    kDisputed,  // not taken yet: the own row may hold such a value, and must be vetted first
  };
  Verdict verdict = kTaken;
  RecordBytes row;  // the own one, unless it was taken
  bool taken() const { return verdict <= kHealed; }
};

// A value of its node's Replica. Not thread-safe.
class Holdings {
 public:
  // `filling`: the store was lost, and with it what this node had confirmed and promised.
  explicit Holdings(bool filling) : filling_(filling), cuts_{.known = !filling} {}

  void LayoutsChanged() {
    ++changes_;
    full_ranges_ = {};
  }
  // Erasures that still wait for their rows must not happen.
  void ProofLost() { ++changes_; }
  uint64_t changes() const { return changes_; }

  // A filling replica takes writes and gives data to comparisons, but answers no read: it may have forgotten
  // what it confirmed.
  bool filling() const { return filling_; }
  void Filled() {
    assert(filling_);
    filling_ = awaits_handover_ = false;
    full_ranges_ = {};
    ++changes_;
  }
  // The last stage of a refill, for a cluster's only member. A, B and C shrink to A, which then loses its
  // disk. A has no replica to compare with, but B and C are about to offer it their rows. Until they have, A
  // answers no reads. It takes those rows as a full replica does, or B and C would wait for it in turn.
  bool awaits_handover() const { return awaits_handover_; }
  void AwaitHandover() {
    assert(filling_);
    if (!std::exchange(awaits_handover_, true)) ++changes_;
  }
  // A range gained in a rebalance serves no reads until its rows have arrived (movement.h). Before `ready` it
  // takes no writes either, because rows from an earlier layout must be erased first.
  void SetGaining(KeySpans spans, bool ready) {
    if (gaining() || !spans.empty()) ++changes_;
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
  // A member that is away keeps this node filling. Meanwhile it answers clients in the ranges that it has
  // compared with enough replicas (refill_progress.h), under the cut of those. For all else these ranges
  // still count as filling.
  void SetFullRanges(KeySpans spans) { full_ranges_ = std::move(spans); }
  const KeySpans& full_ranges() const { return full_ranges_; }
  uint64_t cut_of_full_ranges() const { return std::max(cuts_.full, cuts_.all); }

  void SetOrphans(Orphans orphans) { orphans_ = std::move(orphans); }
  // nullptr: there are none any more.
  const Orphans* orphans() const {
    return orphans_.spans.empty() || cuts_.forgotten > orphans_.until_cut ? nullptr : &orphans_;
  }
  // A store that refills is always suspect.
  Strays strays() const { return strays_; }
  void SetStrays(Strays strays) { strays_ = filling_ ? Strays::kSuspect : strays; }
  // The row may hold a value whose tombstone is gone.
  bool doubts(std::string_view row_key) const {
    return strays_ != Strays::kSound && filling(row_key) && !awaits_handover_;
  }
  // From here on rows that no layout gives this node are refused: they are being dropped.
  void SetDropping(bool dropping) { dropping_ = dropping; }
  bool dropping() const { return dropping_; }

  // News of the stable cut; Cuts says what each number means.
  void Confirm(uint64_t cut) {
    assert(cut >= cuts_.confirmed);
    cuts_.confirmed = cut;
  }
  void Hold(uint64_t cut) {
    assert(cut >= cuts_.cut);
    HoldAfterRefill(cut);
  }
  void HoldAfterRefill(uint64_t cut) {
    cuts_.cut = cut;
    SomeMemberHolds(cut);
    MintAbove(cut);
  }
  void AllHold(uint64_t cut) {
    cuts_.all = std::max(cuts_.all, cut);
    SomeMemberCollects(cut);
  }
  void SomeMemberCollects(uint64_t cut) {
    cuts_.forgotten = std::max(cuts_.forgotten, cut);
    SomeMemberHolds(cut);
  }
  void SomeMemberHolds(uint64_t cut) { cuts_.highest = std::max(cuts_.highest, cut); }
  void Vouch(uint64_t cut) {
    assert(cut >= cuts_.vouched);
    assert(cut == 0 || !filling_);  // A store that refills may hold deleted values of any age.
    cuts_.vouched = cut;
  }
  void FullReplicasHold(uint64_t cut) {
    assert(cut <= cuts_.highest);
    cuts_.full = cut;
  }
  // The cut that a peer last said it holds, but for ranges that it gains; 0: it refills its store.
  void PeerHolds(NodeId node, uint64_t cut) {
    peer_cuts_[node] = cut;
    SomeMemberHolds(cut);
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
  uint64_t read_cut(std::string_view row_key) const { return filling(row_key) ? 0 : cuts_.cut; }
  uint64_t read_cut(std::string_view begin, std::string_view end) const {
    return filling(begin, end) ? 0 : cuts_.cut;
  }
  // Values at or below this cut are old: this node has them, or gets them from a full replica.
  uint64_t CutToMeet(const Turn& turn, std::string_view row_key) const;
  // This node does not hold the cut that all members once held. It has refilled or joined since, or still
  // does.
  bool lacks_cut_of_all() const { return filling_ || cuts_.cut < cuts_.all; }
  // The cut by which a row is collected. A tombstone must stay until this node or another replica of the row
  // holds a cut above it: an older copy of a disk may still bring the deleted value.
  uint64_t collect_cut(const Turn& turn, std::string_view row_key) const {
    return lacks_cut_of_all() ? std::min(cuts_.all, CutOfReplicas(turn, row_key)) : cuts_.all;
  }
  // Judges a record of another node, and merges it by version vectors. The lack of a value in `theirs` never
  // takes it out of `own`. Fails as MergeBytes does.
  absl::StatusOr<Intake> Take(const Turn& turn, std::string_view row_key, const RecordBytes& own,
                              const CutRecord& theirs, ConflictRule rule) const;
  // What stays of a row in doubt, if `full` is the merge of all full replicas under their lowest cut.
  static absl::StatusOr<RecordBytes> Vetted(const RecordBytes& own, const CutRecord& full, ConflictRule rule);
  // What this node mints must be above; before `cuts().known` it mints nothing.
  uint64_t mint_floor() const { return std::max(cuts_.confirmed, cuts_.heard_of); }

  RecordBytes WithoutCollectible(const Turn& turn, std::string_view row_key, RecordBytes record) const;

  void SetHealth(StoreHealth health);
  // Not OK while the disk takes no writes at all.
  const absl::Status& health() const { return health_; }
  // Not OK while it takes no new values.
  const absl::Status& room() const { return room_; }
  // Not OK while it refuses clients' deletes.
  const absl::Status& room_for_deletes() const { return room_for_deletes_; }
  bool takes_repairs() const { return takes_repairs_; }
  bool takes_tombstones() const { return takes_tombstones_; }
  bool hints_yield() const { return hints_yield_; }

 private:
  bool IsOutdated(const Turn& turn, std::string_view row_key, const RecordBytes& own,
                  const CutRecord& theirs) const;
  uint64_t CutOfReplicas(const Turn& turn, std::string_view row_key) const;

  bool filling_;
  bool awaits_handover_ = false;
  KeySpans full_ranges_;
  Orphans orphans_;
  KeySpans gaining_;
  bool gaining_ready_ = true;
  bool dropping_ = false;
  uint64_t changes_ = 0;  // counts the changes of the layouts, and of where it fills
  Cuts cuts_;
  std::map<NodeId, uint64_t> peer_cuts_;
  Strays strays_ = Strays::kSuspect;
  absl::Status health_;
  absl::Status room_;
  absl::Status room_for_deletes_;
  bool takes_repairs_ = true;
  bool hints_yield_ = false;
  bool takes_tombstones_ = true;
};

}  // namespace gyre
