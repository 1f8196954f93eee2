// Counting rows by the time at which they die. The bytes are in storage/FORMAT.md.
#include "storage/counts/dead_rows.h"

#include <algorithm>
#include <bit>

#include "storage/format/record_codec.h"

namespace gyre {
namespace {

constexpr uint64_t kNever = UINT64_MAX;

// A function of the record alone, so that it is removed from the count that it was added to.
uint64_t DeadFromMs(std::string_view record) {
  const uint64_t expiry = LastExpiryMs(record);
  if (expiry == 0) return 0;
  if (expiry > kNever / 2) return kNever;
  const uint64_t lifetime = expiry - std::min(expiry, NewestCounter(record).millis());
  const uint64_t grain = std::max<uint64_t>(1024, std::bit_floor(lifetime / 64));
  return (expiry / grain + 1) * grain;
}

}  // namespace

void DeadRows::Count(std::string_view row_key, std::string_view record, uint64_t times, uint64_t now_ms) {
  const uint64_t from = DeadFromMs(record);
  if (from == kNever) return;
  RowTotals& totals = from <= now_ms ? dead_ : dying_[from];
  totals.rows += times;
  totals.bytes += times * (row_key.size() + record.size());
  if (from > now_ms && totals.rows == 0) dying_.erase(from);
}

void DeadRows::PassTime(uint64_t now_ms) {
  for (; !dying_.empty() && dying_.begin()->first <= now_ms; dying_.erase(dying_.begin())) {
    dead_.rows += dying_.begin()->second.rows;
    dead_.bytes += dying_.begin()->second.bytes;
  }
}

void DeadRows::Encode(ByteWriter& out) const {
  for (const uint64_t number : {dead_.rows, dead_.bytes, uint64_t{dying_.size()}}) out.Varint(number);
  for (const auto& [from, totals] : dying_) {
    for (const uint64_t number : {from, totals.rows, totals.bytes}) out.Varint(number);
  }
}

DeadRows DeadRows::Decode(ByteReader& in) {
  DeadRows rows;
  rows.dead_ = {in.Varint(), in.Varint()};
  for (size_t left = in.Count(3); left > 0 && in.ok(); --left) {
    const uint64_t from = in.Varint();
    rows.dying_[from] = {in.Varint(), in.Varint()};
  }
  return rows;
}

}  // namespace gyre
