// Scans and ranges, page after page.
#include "gyre/rows.h"

#include <utility>

#include "client/sdk/base/callbacks.h"
#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

absl::Status VisitRows(RowStream rows, const std::function<bool(const ScanRow&)>& visit) {
  for (const absl::StatusOr<ScanRow>& row : rows) {
    if (!row.ok()) return row.status();
    if (!visit(*row)) break;
  }
  return absl::OkStatus();
}

}  // namespace

RowStream::Iterator RowStream::begin() {
  if (!std::exchange(begun_, true)) Next();
  return Iterator(this);
}

void RowStream::Next() {
  const bool failed = current_ && !current_->ok();
  current_.reset();
  if (failed || (limit_ != 0 && given_ == limit_)) return;
  while (!page_ || next_row_ == page_->rows.size()) {
    if (page_ && page_->next_cursor.empty()) return;
    absl::StatusOr<ScanPage> next = read_(page_ ? page_->next_cursor : "", limit_ == 0 ? 0 : limit_ - given_);
    if (!next.ok()) {
      current_.emplace(next.status());
      return;
    }
    page_ = *std::move(next);
    next_row_ = 0;
  }
  if (stop_.stop_requested()) {
    current_.emplace(StoppedByToken());
    return;
  }
  ++given_;
  current_.emplace(std::move(page_->rows[next_row_++]));
}

RowStream Client::Rows(const ScanOptions& options) {
  const auto read = [client = *this, options](std::string cursor, uint64_t) mutable {
    return AwaitRead<absl::StatusOr<ScanPage>>(
        options.stop, [&](auto done) { client.AsyncScan(options, std::move(cursor), std::move(done)); });
  };
  return {read, 0, options.stop};
}

RowStream Client::Rows(const RangeOptions& options) {
  const auto read = [client = *this, rest = options](std::string cursor, uint64_t rows) mutable {
    rest.limit = rows;
    return AwaitRead<absl::StatusOr<ScanPage>>(
        rest.stop, [&](auto done) { client.AsyncRange(rest, std::move(cursor), std::move(done)); });
  };
  return {read, options.limit, options.stop};
}

absl::Status Client::Scan(const ScanOptions& options, const std::function<bool(const ScanRow&)>& visit) {
  return VisitRows(Rows(options), visit);
}

absl::Status Client::Range(const RangeOptions& options, const std::function<bool(const ScanRow&)>& visit) {
  return VisitRows(Rows(options), visit);
}

}  // namespace sdk_v1
}  // namespace gyre
