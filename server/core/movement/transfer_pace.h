// How fast this node takes pages of rows, or gives them: within what its clients leave (base/headroom.h), and
// within the bound that an operator has set.
//
// What a page holds is only known when it has been read. So a page first books the time of the most that it
// may hold, and gets back what it did not need. Otherwise all streams would begin a page at the same moment.
#pragma once

#include <cstdint>
#include <vector>

#include "server/core/base/headroom.h"
#include "server/core/message/message.h"

namespace gyre {

// The cost of a page is its bytes, with each row counted as kRowCostMin at least.
void LimitCost(peer::FetchPage& page, uint64_t cost);
uint64_t CostLimitOf(const peer::FetchPage& page);

class TransferPace {
 public:
  static constexpr uint64_t kPageCostMin = 16 << 10;
  static constexpr uint64_t kPageCostMax = peer::FetchPage::kMovedRowsMax * kRowCostMin;

  // `bound`: in bytes a second; 0: none.
  TransferPace(Headroom& headroom, uint64_t bound) : headroom_(headroom), bound_(bound) {}
  // What was booked at the old bound counts no more.
  void SetBound(uint64_t bound);

  // When the next page may begin.
  Instant next_at() const { return next_at_; }
  // Makes the page small enough not to hold up a client's call, and books its time.
  void Begin(Instant now, peer::FetchPage& page);
  // `booked`: CostLimitOf the page that was begun.
  void End(Instant now, uint64_t booked, const std::vector<Row>& rows);

  // Cost a second, over the last 10 to 20 seconds, or the last sixth of a longer transfer, up to 20 minutes.
  // A long transfer slows down during each compaction, and a shorter view would swing with that.
  // 0: too little has been transferred lately to tell.
  uint64_t Measured(Instant now) const;

 private:
  static constexpr uint64_t kPagesPerSecond = 128;  // at any rate, as far as the size of a page allows
  static constexpr Duration kReadingsApartMin = Seconds(10);
  static constexpr Duration kReadingsApartMax = Seconds(600);
  static constexpr Duration kMeasuredMin = Millis(200);
  static constexpr Duration kIdleAfter = Seconds(5);
  static constexpr Duration kStallMax = Seconds(60);

  struct Reading {
    Instant at;
    uint64_t cost = 0;  // of all pages until then
  };

  uint64_t rate() const;

  Headroom& headroom_;
  uint64_t bound_;
  Instant next_at_;
  Instant begun_;  // after the last pause
  Reading older_;
  Reading newer_;
  Reading last_;
};

}  // namespace gyre
