// A scan for one row, from behind the last key. The cursor of a scan is a row key.
#include "client/backup/restore/vacancy.h"

#include "client/sdk/base/callbacks.h"
#include "storage/format/context_codec.h"
#include "storage/format/row_key.h"

namespace gyre::backup {

std::optional<std::string> Vacancy::ContextIfAbsent(const std::string& keyspace, uint32_t keyspace_id,
                                                    uint64_t token, const std::string& key) {
  if (std::exchange(keyspace_id_, keyspace_id) != keyspace_id) {
    last_ = RowKeyFloor(keyspace_id, token);
    good_until_ = {};
    looked_from_.reset();
  }
  const std::string row_key = MakeRowKey(keyspace_id, token, key);
  if (now_() >= good_until_ || (row_key >= vacant_to_ && (all_vacant_ || saved_ >= kWorthKeys)))
    Look(keyspace, keyspace_id, token, row_key);
  last_ = row_key;
  if (row_key >= vacant_to_) return std::nullopt;
  ++saved_;
  return EncodeContext({}, keyspace_id, key);
}

// A scan goes on through empty ranges, which takes long on a large ring, and fails on a key far ahead. So a
// look goes four times as far as the restore has come since the last one.
uint64_t Vacancy::LastTokenOfLook(uint64_t token) const {
  const uint64_t come = looked_from_ ? token - *looked_from_ : UINT64_MAX;
  return come > (UINT64_MAX - token) / 4 ? UINT64_MAX : token + 4 * come;
}

// A page may end early, so the one that has `row_key` may be a later one. An error is left to the gets.
void Vacancy::Look(const std::string& keyspace, uint32_t keyspace_id, uint64_t token,
                   const std::string& row_key) {
  constexpr int kPagesMax = 4;
  const ScanOptions one_row = {.keyspace = keyspace,
                               .page_rows = 1,
                               .keys_only = true,
                               .r = Replicas::Quorum(),
                               .last_token = LastTokenOfLook(token)};
  const std::string end = RowKeyCeiling(keyspace_id, one_row.last_token);
  const TimePoint begun = now_();
  saved_ = 0;
  vacant_to_ = last_;
  for (int pages = 0; pages < kPagesMax && vacant_to_ < row_key; ++pages) {
    const auto page =
        WaitFor<absl::StatusOr<ScanPage>>([&](auto done) { client_.AsyncScan(one_row, vacant_to_, done); });
    if (!page.ok() || !page->rows.empty()) break;
    vacant_to_ = page->next_cursor.empty() ? end : page->next_cursor;
  }
  all_vacant_ = vacant_to_ == end;
  // Only the first look has no bound, and may be too old when it ends.
  good_until_ = (std::exchange(looked_from_, token) ? now_() : begun) + kGoodFor;
}

}  // namespace gyre::backup
