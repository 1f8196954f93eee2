// What is saved of the watermarks, and when it takes effect.
#include "server/core/gc/durable_watermarks.h"

#include <cassert>

namespace gyre {

DurableWatermarks::DurableWatermarks(const CutMarks& stored, Watermarks& watermarks,
                                     const ReplicaState& state, const MemberReports& reports)
    : watermarks_(watermarks), state_(state), reports_(reports), durable_(stored), requested_(stored) {
  durable_.vouched = requested_.vouched = watermarks.cuts().vouched;  // A refill resets it.
}

void DurableWatermarks::SaveConfirmed(const Turn& turn, Timestamp timestamp) {
  requested_.confirmed = std::max(requested_.confirmed, timestamp);
  watermarks_.OnConfirmed(requested_.confirmed);
  Save(turn);
}

void DurableWatermarks::SaveCut(const Turn& turn, Timestamp cut) {
  assert(state_.all_complete());  // A cut says that every row below it is here.
  assert(cut > requested_.cut);
  requested_.cut = cut;
  Save(turn);
}

void DurableWatermarks::SaveAfterRefill(const Turn& turn, Timestamp cut) {
  requested_.cut = durable_.cut = cut;
  watermarks_.OnRefillComplete(cut);
  Save(turn);
}

void DurableWatermarks::SaveLearned(const Turn& turn) {
  const CutMarks before = requested_;
  requested_.all = watermarks_.cuts().gc_watermark;
  if (state_.role() != MemberRole::kMember || !state_.all_complete())
    requested_.excused = std::max(requested_.excused, std::min(watermarks_.cuts().heard_of, kTimestampMax));
  // An excuse also records that this store has been a member's, even if no timestamp was confirmed yet.
  if (state_.role() == MemberRole::kJoining) requested_.excused = std::max(requested_.excused, Timestamp(1));
  if (requested_ != before || CanVouchForMore()) Save(turn);
}

void DurableWatermarks::SaveVouched(const Turn& turn) {
  if (CanVouchForMore()) Save(turn);
}

void DurableWatermarks::RetryFailedSave(const Turn& turn) {
  if (!saving_ && requested_ != durable_) Save(turn);
}

bool DurableWatermarks::CanVouchForMore() const {
  return state_.leftover() == LeftoverRows::kTrusted &&
         requested_.vouched < std::max(requested_.cut, requested_.all);
}

void DurableWatermarks::Save(const Turn& turn) {
  if (state_.leftover() == LeftoverRows::kTrusted) {
    requested_.vouched =
        std::max({requested_.vouched, requested_.cut, requested_.all, reports_.HighestOfThisLayout(turn)});
    watermarks_.OnVouched(requested_.vouched);
  }
  saving_ = true;
  turn.out.cuts = requested_;
}

void DurableWatermarks::OnCommitted(const CutMarks& marks, bool ok) {
  saving_ = false;
  if (!ok) return;
  durable_ = {std::max(durable_.confirmed, marks.confirmed), std::max(durable_.cut, marks.cut),
              std::max(durable_.all, marks.all), std::max(durable_.excused, marks.excused),
              std::max(durable_.vouched, marks.vouched)};
  watermarks_.OnCutDurable(durable_.cut);
}

}  // namespace gyre
