// One page of records.
#include "client/gateways/dynamodb/jobs/sweeper.h"

#include <utility>
#include <vector>

namespace gyre::dynamodb {
namespace {

constexpr uint32_t kSweptRows = 1000;
constexpr size_t kRecoveredAtOnce = 32;
constexpr std::chrono::seconds kRestBetweenPages{1};
constexpr std::chrono::seconds kRestWithoutRecords{10};

}  // namespace

Task<bool> Sweeper::SweepPage(uint64_t begun_before_ms) {
  const ScanOptions records = {.keyspace = kCatalogKeyspace,
                               .prefix = kRecordsPrefix,
                               .page_rows = kSweptRows,
                               .first_token = first_token_};
  const absl::StatusOr<ScanPage> page =
      co_await ScanKeys(tables_.cluster, records, std::exchange(cursor_, ""));
  rests_until_ =
      tables_.cluster.now() + (page.ok() && !page->rows.empty() ? kRestBetweenPages : kRestWithoutRecords);
  if (!page.ok()) {
    first_token_ = tables_.cluster.random();  // a range without a majority must not hide the others
    throw ErrorOf(page.status());
  }
  cursor_ = page->next_cursor;
  if (cursor_.empty()) first_token_ = 0;

  const Instant until = tables_.cluster.now() + kPatience;
  Failure first;
  for (auto row = page->rows.begin(); row != page->rows.end() && (!first || tables_.cluster.now() < until);) {
    std::vector<Task<>> recoveries;
    for (; row != page->rows.end() && recoveries.size() < kRecoveredAtOnce; ++row) {
      const std::optional<TransactionRecord> record =
          DecodeTransactionRecord(row->key, row->values.front().bytes);
      if (record && record->state != TransactionRecord::State::kFinished &&
          record->begun_ms < begun_before_ms)
        recoveries.push_back(Recover(tables_.cluster, tables_.catalog, record->owner));
    }
    const Failure failure = co_await Try(All(std::move(recoveries)));
    if (!first) first = failure;
  }
  if (first) throw Error(*first);
  co_return !cursor_.empty();
}

}  // namespace gyre::dynamodb
