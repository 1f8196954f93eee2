// How many rows a range of the ring holds, by what one node says of all that it has.
#pragma once

#include <algorithm>
#include <span>
#include <vector>

#include "ring/token_range.h"
#include "storage/format/row_totals.h"

namespace gyre {

// Of one keyspace: its large partitions count where they lie, and the rest is taken to be spread evenly.
class RowSpread {
 public:
  struct Estimate {
    double rows = 0;
    double bytes = 0;
  };

  RowSpread() = default;
  // `all` lies on `width` positions, which are more than 0. `large` may be of other keyspaces, too.
  RowSpread(uint32_t keyspace, RowTotals all, Positions width, std::span<const TokenTotals> large) {
    for (const TokenTotals& each : large) {
      if (each.keyspace != keyspace) continue;
      large_.push_back(each);
      all.rows -= std::min(all.rows, each.totals.rows);
      all.bytes -= std::min(all.bytes, each.totals.bytes);
    }
    even_ = {static_cast<double>(all.rows) / static_cast<double>(width),
             static_cast<double>(all.bytes) / static_cast<double>(width)};
  }

  Estimate In(const TokenRange& range) const {
    const auto width = static_cast<double>(range.width());
    Estimate estimate = {even_.rows * width, even_.bytes * width};
    for (const TokenTotals& each : large_) {
      if (!range.Contains(Token{each.token})) continue;
      estimate.rows += static_cast<double>(each.totals.rows);
      estimate.bytes += static_cast<double>(each.totals.bytes);
    }
    return estimate;
  }

 private:
  Estimate even_;  // of one position
  std::vector<TokenTotals> large_;
};

}  // namespace gyre
