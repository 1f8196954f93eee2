// Erases the rows that a rebalance has moved away, but only after offering them to their new replicas.
//
// Suppose that `cart` has moved from C to D. D has copied it, but C may still hold the last copy: D may have
// lost its disk since, or a late write may have reached only C. So C erases nothing until the rebalance has
// ended, and three more seconds have passed for all coordinators to learn that. From then on it refuses
// writes to *foreign* ranges, of which it is no replica, and handles one of those at a time:
//
//   1. Scanning  finds the next foreign range in which C has a row.
//   2. Offering  compares that range with each of its replicas, and sends the rows that they lack. A replica
//                confirms once it has every row on disk, or has refused it as outdated
//                (replica/merge_policy.h). One in StoreState::kRefilling does not confirm.
//   3. Erasing   begins when all replicas have confirmed, except those declared dead. If all are declared
//                dead, the rows wait for the next layout.
//
// A replica whose link breaks may return without its disk. Its confirmation then no longer counts, and C goes
// back to offering. The stable cut waits for the cleanup, so that the offered rows are not outdated.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/core/layout/replica_ranges_cache.h"
#include "server/core/message/request_router.h"
#include "server/core/movement/span_eraser.h"
#include "server/core/repair/exchange/exchange.h"

namespace gyre {

// Invariants: the cleanup is idle during a rebalance. It has a current range exactly while it is offering or
// erasing, and while it is erasing, no replica of that range is unconfirmed. Not thread-safe.
class RangeCleanup final : public BackgroundJob {
 public:
  // The references must outlive this.
  RangeCleanup(Replica& replica, Exchange& exchange, RequestRouter& router)
      : replica_(replica), exchange_(exchange), ids_(router.Register(*this, OpKind::kMovement)) {}

  void Tick(const Turn& turn) override;
  std::optional<Instant> next_deadline() const override;
  // Starts over, or stops if a rebalance has begun.
  void OnReplicasChanged(const Turn& turn) override;
  void OnPeerLost(const Turn& turn, NodeId node) override;
  void OnPageRead(const Turn& turn, OpId op, peer::FetchPageReply& page) override;
  void OnErased(const Turn& turn, const RowErased& answer) override { eraser_.OnErased(turn, answer); }
  void OnRepairEnded(const Turn& turn, const RepairOutcome& outcome) override;

  // No foreign rows are left, or a rebalance is under way.
  bool done() const { return stage_ == Stage::kIdle; }
  bool has_leftover() const { return range_.has_value(); }
  // One range fails again and again, as it does when its rows cannot be read here or on a replica.
  bool stuck() const { return pace_.failures() >= kFailuresMax; }

 private:
  static constexpr uint64_t kFailuresMax = 20;
  static constexpr Duration kGrace = Seconds(3);

  //   kIdle ◀──▶ kScanning ◀──▶ kOffering ◀──▶ kErasing
  //                  ▲                            │
  //                  └────────────────────────────┘
  enum class Stage : uint8_t { kIdle, kScanning, kOffering, kErasing };
  struct ForeignRange {
    uint32_t keyspace = 0;
    TokenRange tokens;
    KeySpan span;
    std::set<NodeId> unconfirmed = {};
    std::set<NodeId> confirmed = {};
  };

  bool awaits_answer() const { return scan_op_ != 0 || !offers_.empty() || eraser_.awaits_disk(); }
  void Scan(const Turn& turn);
  void OnScanned(const Turn& turn, const peer::FetchPageReply& page);
  void NextKeyspace();
  void Offer(const Turn& turn);
  void BeginErasing(const Turn& turn);
  void FinishRange();

  Replica& replica_;
  Exchange& exchange_;
  OpSequence ids_;
  Stage stage_ = Stage::kIdle;
  ErasePace pace_;
  SpanEraser eraser_{RowCause::kHandedOver, replica_, ids_, pace_};
  ReplicaRangesCache ranges_;
  uint64_t commits_before_ = 0;      // Replica::commits_begun when it began to refuse foreign rows.
  std::vector<uint32_t> keyspaces_;  // Still to be scanned. The last one is the current one.
  std::string scanned_to_;           // A row key in the current keyspace, or empty.
  OpId scan_op_ = 0;
  std::optional<ForeignRange> range_;
  std::map<OpId, NodeId> offers_;  // The comparisons under way.
};

}  // namespace gyre
