// How many rows of one partition show no value: tombstones, and rows whose values have all expired.
//
// A row expires without a write, so no commit can count that. Rows are therefore counted by the time at which
// they will be dead. That time is rounded up by about a second, or by 1/64 of the row's lifetime if that is
// more. So rows of one lifetime take at most some 130 counts, however many they are.
//
// All times are milliseconds since 1970. REQUIRES: `now_ms` is the one of the last PassTime.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "storage/format/bytes.h"
#include "storage/format/row_totals.h"

namespace gyre {

class DeadRows {
 public:
  void Add(std::string_view row_key, std::string_view record, uint64_t now_ms) {
    Count(row_key, record, 1, now_ms);
  }
  // REQUIRES: that row was added.
  void Remove(std::string_view row_key, std::string_view record, uint64_t now_ms) {
    Count(row_key, record, UINT64_MAX, now_ms);
  }
  // REQUIRES: `now_ms` never falls.
  void PassTime(uint64_t now_ms);
  RowTotals totals() const { return dead_; }

  void Encode(ByteWriter& out) const;
  static DeadRows Decode(ByteReader& in);

 private:
  // `times`: 1, or -1 modulo 2^64.
  void Count(std::string_view row_key, std::string_view record, uint64_t times, uint64_t now_ms);

  RowTotals dead_;
  std::map<uint64_t, RowTotals> dying_;  // by the time from which they are dead
};

}  // namespace gyre
