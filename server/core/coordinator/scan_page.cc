// What goes into the page of a scan, and when it is full.
#include "server/core/coordinator/scan_page.h"

#include <algorithm>
#include <iterator>

#include "server/core/coordinator/record_values.h"
#include "storage/format/context_codec.h"
#include "storage/format/register_codec.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

// What a client sees of `merged`.
absl::StatusOr<ScanResult> ResultOfScan(const ScanCall& call, const KeyspaceSpec& keyspace,
                                        const ScanMerge::Merged& merged, size_t rows_max, uint64_t now_ms) {
  ScanResult page = {.next_cursor = merged.covered_to};
  for (const Row& row : merged.rows) {
    RowKeyParts parts;
    if (!ParseRowKey(row.row_key, parts) || !parts.key.starts_with(call.prefix)) continue;
    if (parts.token != keyspace.partition.TokenOf(parts.key).value) continue;  // no get would find it
    absl::StatusOr<Record> record = DecodeRecord(*row.record);
    if (record.ok() && keyspace.linearizable()) record = ShownRecord(*record);
    if (!record.ok()) return record.status();
    std::vector<ReadValue> values = TakeValues(*record, now_ms, call.keys_only);
    if (merged.unsettled.contains(row.row_key)) {
      page.rows.push_back({.key = std::string(parts.key)});  // SettleOp reads its values.
    } else {
      if (values.empty()) continue;  // deleted or expired
      const CausalContext context =
          keyspace.linearizable() ? ContextOf(*record) : ContextOfRead(*record, now_ms);
      page.rows.push_back(
          {std::string(parts.key), std::move(values), EncodeContext(context, keyspace.id, parts.key)});
    }
    if (page.rows.size() == rows_max && &row != &merged.rows.back()) {
      page.next_cursor = row.row_key;
      break;
    }
  }
  return page;
}

}  // namespace

// The SDK turns to another node after a third of its timeout.
ScanPage::ScanPage(const ScanCall& call, Instant now, Instant deadline)
    : rows_wanted_(call.limit == 0 ? ScanCall::kRowsMax : call.limit),
      due_at_(now + std::min((deadline - now) / 4, Millis(500))) {}

absl::Status ScanPage::Add(const ScanCall& call, const KeyspaceSpec& keyspace,
                           const ScanMerge::Merged& merged, const std::string& next_range, uint64_t now_ms) {
  for (const Row& row : merged.rows) bytes_ += row.row_key.size() + row.record->size();
  rows_ += merged.rows.size();
  // A replica sends at least one row, however large it is.
  full_ = begun() && bytes_ > peer::FetchPage::kBytesMax;
  if (full_) return absl::OkStatus();

  absl::StatusOr<ScanResult> shown =
      ResultOfScan(call, keyspace, merged, rows_wanted_ - result_.rows.size(), now_ms);
  if (!shown.ok()) return shown.status();
  ++ranges_;
  std::ranges::move(shown->rows, std::back_inserter(result_.rows));
  const bool ends_within = !shown->next_cursor.empty();
  result_.next_cursor = ends_within ? shown->next_cursor : next_range;
  full_ = ends_within || next_range.empty() || result_.rows.size() == rows_wanted_ ||
          rows_ >= ScanCall::kRowsMax || bytes_ >= peer::FetchPage::kBytesMax;
  return absl::OkStatus();
}

// The first range may be the short rest of a dense one, so the number grows in steps.
size_t ScanPage::NextRanges() const {
  const size_t by_rows = (rows_wanted_ - result_.rows.size()) * ranges_ / std::max<size_t>(rows_, 1);
  const size_t by_bytes = (peer::FetchPage::kBytesMax - bytes_) * ranges_ / std::max<size_t>(bytes_, 1);
  return std::clamp<size_t>(std::min({by_rows, by_bytes, 2 * ranges_}), 1, kRangesAtOnceMax);
}

// Ranges differ in size, so each may take four times its share.
void ScanPage::Limit(peer::FetchPage& page) const {
  const size_t shares = (NextRanges() + 3) / 4;
  page.rows_max =
      static_cast<uint32_t>(std::min(rows_wanted_ - result_.rows.size(), ScanCall::kRowsMax / shares));
  page.bytes_max = static_cast<uint32_t>((peer::FetchPage::kBytesMax - bytes_) / shares);
}

}  // namespace gyre
