// A scan for one row, from behind the last key. The cursor of a scan is a row key.
#include "client/backup/restore/vacancy.h"

#include "client/base/callbacks.h"
#include "storage/format/context_codec.h"
#include "storage/format/row_key.h"

namespace gyre::backup {

std::optional<std::string> Vacancy::ContextIfAbsent(const std::string& keyspace, uint32_t keyspace_id,
                                                    uint64_t token, const std::string& key) {
  if (std::exchange(keyspace_id_, keyspace_id) != keyspace_id) {
    last_ = RowKeyFloor(keyspace_id, token);
    good_until_ = {};
  }
  const std::string row_key = MakeRowKey(keyspace_id, token, key);
  if (now_() >= good_until_ || (row_key >= vacant_to_ && saved_ >= kWorthKeys))
    Look(keyspace, keyspace_id, row_key);
  last_ = row_key;
  if (row_key >= vacant_to_) return std::nullopt;
  ++saved_;
  return EncodeContext({}, keyspace_id, key);
}

// A page ends with its token range, so the one that has `row_key` may be a later one. An error is left to the
// gets.
void Vacancy::Look(const std::string& keyspace, uint32_t keyspace_id, const std::string& row_key) {
  constexpr int kPagesMax = 4;
  const ScanOptions one_row = {
      .keyspace = keyspace, .page_rows = 1, .keys_only = true, .r = Replicas::Quorum()};
  saved_ = 0;
  vacant_to_ = last_;
  for (int pages = 0; pages < kPagesMax && vacant_to_ < row_key; ++pages) {
    const auto page =
        WaitFor<absl::StatusOr<ScanPage>>([&](auto done) { client_.AsyncScan(one_row, vacant_to_, done); });
    if (!page.ok() || !page->rows.empty()) break;
    vacant_to_ = page->next_cursor.empty() ? RowKeyCeiling(keyspace_id, UINT64_MAX) : page->next_cursor;
  }
  good_until_ = now_() + kGoodFor;
}

}  // namespace gyre::backup
