// The four stages of the stable cut.
#include "server/core/gc/stable_cut.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace gyre {

void StableCut::Advance(const Turn& turn, const CutFacts& facts) {
  report_.incomplete = facts.incomplete();
  AdvanceReady(turn, facts);
  AdvanceConfirmed(turn, facts);
  AdvanceExpired(turn);
  AdvanceExchanged(facts);
  AdvanceCut(turn, facts);
  tracker_.UpdateFromAll(turn, report_);
  assert(watermarks_.cuts().BrokenOrder().empty());
  report_.gc_watermark = watermarks_.cuts().gc_watermark;
}

void StableCut::AdvanceReady(const Turn& turn, const CutFacts& facts) {
  if (facts.hints_counted && !facts.holds_data_hints) readiness_.Advance(turn, facts.ops);
  if (facts.heartbeat_due) report_.ready = readiness_.Ready(turn, facts.clock_step_ms, drift_ms_);
}

void StableCut::AdvanceConfirmed(const Turn& turn, const CutFacts& facts) {
  report_.confirmed = tracker_.disk().durable().confirmed;
  if (!facts.heartbeat_due_soon) return;
  if (turn.layouts.cut_rests() || facts.hands_over) {
    candidate_ = Timestamp();
  } else if (!tracker_.disk().is_saving()) {
    Confirm(turn, facts);
  }
  if (facts.disk_takes_writes) tracker_.disk().RetryFailedSave(turn);
}

// The promise is kept from the moment it is decided, and reported once it is durable.
void StableCut::Confirm(const Turn& turn, const CutFacts& facts) {
  if (candidate_.is_zero()) {
    const Timestamp ready = Lowest(turn, &peer::CutReport::ready);
    if (ready <= report_.confirmed || !facts.hints_all_known) return;
    candidate_ = ready;
    watermarks_.OnConfirmationBegun(ready);  // The promise will not wait for later operations.
    if (first_candidate_.is_zero()) first_candidate_ = ready;
    begun_before_ = facts.ops.next;
  }
  if (facts.ops.AnyBefore(begun_before_) || facts.holds_data_hints) return;
  assert(!turn.layouts.cut_rests() && !facts.hands_over);  // Rows that still move could pass for old ones.
  tracker_.disk().SaveConfirmed(turn, std::exchange(candidate_, Timestamp()));
}

// A time that is ahead of this node's clock was confirmed while all clocks were wrong.
void StableCut::AdvanceExpired(const Turn& turn) {
  if (!turn.conditions.AnyRefusesPuts()) return;
  const Timestamp confirmed = Lowest(turn, &peer::CutReport::confirmed);
  if (confirmed <= Timestamp::FromMillis(turn.time_ms)) watermarks_.OnExpiredUpTo(confirmed);
}

// Anti-entropy does the work of this stage. HeartbeatJob tells it what all members have confirmed.
void StableCut::AdvanceExchanged(const CutFacts& facts) {
  report_.exchanged = facts.incomplete() || facts.hands_over ? Timestamp() : facts.exchanged;
}

void StableCut::AdvanceCut(const Turn& turn, const CutFacts& facts) {
  DurableWatermarks& disk = tracker_.disk();
  report_.cut = facts.incomplete() ? Timestamp() : disk.durable().cut;
  report_.kept_cut = facts.incomplete() && !facts.refilling ? disk.durable().cut : Timestamp();
  if (facts.incomplete() || !tracker_.is_member()) return;
  // This disk may be a snapshot that is too recent to be detected, and still lack rows. So only an exchange
  // that began in this run counts.
  Timestamp reached = Lowest(turn, &peer::CutReport::exchanged);
  if (first_candidate_.is_zero() || reached < first_candidate_) reached = Timestamp();
  // A node that has copied ranges takes the cut of its sources with them. Otherwise the other replicas would
  // refuse its old rows. A cut that is ahead of this node's clock comes from a wrong clock.
  const Timestamp of_sources =
      disk.durable().cut < disk.requested().excused ? tracker_.CutOfSources(turn) : Timestamp();
  if (of_sources <= Timestamp::FromMillis(turn.now.wall_ms + drift_ms_))
    reached = std::max(reached, of_sources);
  if (reached > disk.requested().cut) disk.SaveCut(turn, reached);
}

}  // namespace gyre
