// Anti-entropy, as the rest of the node sees it.
//
// One comparison is under way at a time, which bounds the cost. This class chooses the next one, hands it its
// inputs, and reports its result. Repairs that a recovery demands go first. Operators' ranges and the ranges
// of a round take turns. README.md lists the parts.
// With several regions, small comparisons run beside it (quick_comparisons.h).
// Source: DeCandia et al., "Dynamo", section 4.7; the tree is storage/merkle/merkle.h.
//
// A value driven by its node. Not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/core/message/request_router.h"
#include "server/core/repair/exchange/comparison.h"
#include "server/core/repair/exchange/operator_requests.h"
#include "server/core/repair/exchange/quick_comparisons.h"
#include "server/core/repair/exchange/responder.h"
#include "server/core/repair/exchange/rounds.h"

namespace gyre {

class Exchange final : public BackgroundJob {
 public:
  // `replica` must outlive this.
  Exchange(const Replica& replica, RequestRouter& router)
      : replica_(replica), ids_(router.Register(*this, OpKind::kExchange)) {}

  // Starts a round soon, in which everything is compared.
  void Wake(const Turn& turn) { rounds_.Wake(turn); }
  void RepairNow(const Turn& turn, const gyre::RepairNow& request);
  void Tick(const Turn& turn) override;
  // The part of Tick that answers operators whose time is up.
  void EndWaits(const Turn& turn) { operators_.Expire(turn); }
  std::optional<Instant> next_deadline() const override;

  // The answers to this node's requests.
  void SumsRead(const Turn& turn, gyre::SumsRead read);
  void OnPageRead(const Turn& turn, OpId op, peer::FetchPageReply& page) override;
  void SumsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareSumsReply& reply);
  void RowsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareRowsReply& reply);
  void OnStoreReply(const Turn& turn, NodeId from, OpId op, const peer::StoreReply& reply) override;
  // A peer sends back what it holds beyond a row that it was sent. False: no comparison waits for that.
  bool TakeReturned(const Turn& turn, NodeId from, const peer::StoreRow& row) {
    RangeComparison* const comparison = row.returned_for == 0 ? nullptr : ComparisonOf(row.returned_for);
    return comparison != nullptr && comparison->TakeReturned(turn, from, row);
  }
  // A row of a peer's comparison has arrived.
  void RowArrived(const Turn& turn, NodeId from, const std::string& row_key) {
    partner_.Arrived(turn, from, row_key);
  }
  void OnPeerUp(const Turn& turn, NodeId) override { Wake(turn); }  // It may have missed something.
  void OnPeerLost(const Turn& turn, NodeId node) override;

  // A peer's request, once this node's own hashes or rows have been read.
  void AnswerSums(const Turn& turn, const gyre::SumsRead& read) const {
    responder_.AnswerSums(turn, read, rounds_.streamed_to());
  }
  void AnswerRows(const Turn& turn, gyre::PageRead read);

  // The replicas have changed, so earlier rounds prove nothing. All comparisons end, because a node that has
  // left would keep the rows that it is still sent. Repairs on demand get no outcome, and must be asked
  // again.
  void OnReplicasChanged(const Turn& turn) override;

  // Demands a repair, which then has one RepairOutcome. After a failure the caller must pause before it asks
  // again. Otherwise a refill on this node would get only one range compared for each attempt.
  // REQUIRES: task.on_demand().
  void Ask(const Turn& turn, const RepairTask& task);
  // Drops the demands of that kind that have not begun.
  void Cancel(bool give_only);
  bool has_outcomes() const { return !outcomes_.empty(); }
  std::vector<RepairOutcome> TakeOutcomes() { return std::exchange(outcomes_, {}); }

  // While rows arrive in bulk (movement/refill.h), rounds compare nothing, and peers are asked not to.
  void SetStreamedTo(const Turn& turn, bool streamed_to);
  RefillProgress& refill() { return refill_; }

  // All members have confirmed `cut`: a round that begins now and succeeds proves an exchange for it.
  void Confirmed(Timestamp cut) { rounds_.Confirmed(cut); }
  // The highest cut for which this node has exchanged with all replicas above it.
  Timestamp exchanged() const { return rounds_.exchanged(); }

  const ExchangeCounters& counters() const { return counters_; }
  // Pairs of range and peer that the last comparison did not find equal, or that were never compared.
  size_t unequal() const { return rounds_.unequal(); }
  // The nodes, perhaps this one, whose damage holds up a recovery of this node until they have rebuilt.
  const std::set<NodeId>& awaited_rebuilds() const { return damaged_.awaited_rebuilds(); }
  // True while a round is under way or about to begin.
  bool busy() const { return rounds_.busy(); }

 private:
  void BeginNext(const Turn& turn);
  bool BeginForOperator(const Turn& turn);
  bool BeginForRound(const Turn& turn);
  void BeginWhole(const Turn& turn, const RepairTask& task);
  RangeComparison::Parts parts() { return {replica_, partner_, damaged_, counters_, ids_}; }
  RangeComparison* ComparisonOf(OpId op);
  void NoticeEnds(const Turn& turn);
  void SurveyEnded(const Turn& turn);
  void AdvanceQuick(const Turn& turn);
  void Report(const Turn& turn, const RepairTask& task, const RepairResult& result);

  const Replica& replica_;
  OpSequence ids_;
  ExchangeCounters counters_;
  RowPartner partner_;
  DamagedSources damaged_;
  RefillProgress refill_{replica_, damaged_};
  RepairRounds rounds_{refill_};
  RepairResponder responder_{replica_, partner_, counters_};
  OperatorRequests operators_;
  std::deque<RepairTask> demanded_;
  std::vector<RepairOutcome> outcomes_;
  std::optional<RangeComparison> comparison_;
  QuickComparisons quick_{parts()};
  bool operator_was_last_ = false;
};

}  // namespace gyre
