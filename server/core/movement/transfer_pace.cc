// Booking the time of pages, and measuring how fast they came.
#include "server/core/movement/transfer_pace.h"

#include <algorithm>
#include <utility>

namespace gyre {

void LimitCost(peer::FetchPage& page, uint64_t cost) {
  page.rows_max = static_cast<uint32_t>(std::min<uint64_t>(page.rows_max, cost / kRowCostMin));
  page.bytes_max = static_cast<uint32_t>(std::min<uint64_t>(page.bytes_max, cost));
}

uint64_t CostLimitOf(const peer::FetchPage& page) {
  return std::max<uint64_t>(page.bytes_max, page.rows_max * kRowCostMin);
}

void TransferPace::SetBound(uint64_t bound) {
  if (std::exchange(bound_, bound) == bound) return;
  next_at_ = {};
  older_ = newer_ = last_ = {};
}

uint64_t TransferPace::rate() const {
  return bound_ == 0 ? headroom_.rate() : std::min(bound_, headroom_.rate());
}

void TransferPace::Begin(Instant now, peer::FetchPage& page) {
  LimitCost(page, std::clamp(rate() / kPagesPerSecond, kPageCostMin, kPageCostMax));
  next_at_ = std::max(next_at_, now) + TimeAtRate(CostLimitOf(page), rate());
}

void TransferPace::End(Instant now, uint64_t booked, const std::vector<Row>& rows) {
  uint64_t cost = 0;
  for (const Row& row : rows) cost += std::max(row.row_key.size() + row.record->size(), kRowCostMin);
  next_at_ = next_at_ + TimeAtRate(cost, rate()) - TimeAtRate(booked, rate());
  headroom_.Spent(cost);

  // A long transfer may stand still while its disk is behind. That belongs to its rate, and begins no new
  // one.
  const Duration apart = std::clamp((last_.at - begun_) / 6, kReadingsApartMin, kReadingsApartMax);
  const bool was_idle = last_.at == Instant() || now - last_.at > std::min(apart / 2, kStallMax);
  last_ = {now, last_.cost + cost};
  if (was_idle) {
    begun_ = now;
    older_ = newer_ = last_;
  }
  if (now - newer_.at >= apart) older_ = std::exchange(newer_, last_);
}

uint64_t TransferPace::Measured(Instant now) const {
  if (last_.at - older_.at < kMeasuredMin || now - last_.at > kIdleAfter) return 0;
  return (last_.cost - older_.cost) * 1000 / static_cast<uint64_t>(WholeMillis(last_.at - older_.at));
}

}  // namespace gyre
