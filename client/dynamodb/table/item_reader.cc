// Fetches rows until a page is full. The rows of an index only point to items, which are then read one by
// one.
#include "client/dynamodb/table/item_reader.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>
#include <vector>

namespace gyre::dynamodb {
namespace {

constexpr size_t kPageBytes = 1 << 20;
constexpr uint64_t kRowsPerFetchMax = 1000;
constexpr uint64_t kFirstEntries = 24;  // until it is known how large their items are
constexpr std::chrono::seconds kScanPageTime{2};
constexpr std::chrono::seconds kPageTimeMax{30};

class PageReader : public std::enable_shared_from_this<PageReader> {
 public:
  PageReader(Client& client, PageRequest request) : client_(client), request_(std::move(request)) {}

  void Fetch(std::string cursor) {
    const Table& table = *request_.table;
    const bool of_items = request_.index == nullptr;
    const std::string keyspace = of_items ? table.keyspace() : table.KeyspaceOf(*request_.index);
    const auto take = [self = shared_from_this()](absl::StatusOr<ScanPage> rows) {
      self->Take(std::move(rows));
    };
    if (const auto* const span = std::get_if<PartitionSpan>(&request_.span)) {
      return client_.AsyncRange({.keyspace = keyspace,
                                 .prefix = span->prefix,
                                 .from = span->from,
                                 .to = span->to,
                                 .limit = RowsWanted(),
                                 .reverse = span->reverse,
                                 .settled = of_items},
                                std::move(cursor), take);
    }
    const auto& span = std::get<RingSpan>(request_.span);
    client_.AsyncScan({.keyspace = keyspace,
                       .page_rows = static_cast<uint32_t>(RowsWanted()),
                       .settled = of_items,
                       .after_key = span.after_key,
                       .first_token = span.first_token,
                       .last_token = span.last_token},
                      std::move(cursor), take);
  }

 private:
  // More than is needed once rows were passed over, so that a long run of dead entries is not read one by
  // one.
  uint64_t RowsWanted() const {
    uint64_t wanted = request_.limit - items_;
    if (request_.index != nullptr) {
      const uint64_t fitting = items_ == 0
                                   ? kFirstEntries
                                   : 1 + (kPageBytes - bytes_) / std::max<size_t>(stored_bytes_ / items_, 1);
      wanted = std::max(std::min({wanted, fitting, 4 * (items_ + kFirstEntries)}),
                        std::min(passed_over_, 4 * kFirstEntries));
    }
    return std::min(wanted, kRowsPerFetchMax);
  }

  void Take(absl::StatusOr<ScanPage> rows) {
    if (!rows.ok()) return request_.done(FailureOf(rows.status()), false);
    rows_ = *std::move(rows);
    if (request_.index == nullptr || rows_.rows.empty()) return Visit();
    const auto each_done = AfterAll(rows_.rows.size(), [self = shared_from_this()](Failure failure) {
      if (failure) return self->request_.done(std::move(failure), false);
      self->Visit();
    });
    // Each entry's value, which is the key of its item, is replaced by the item. The last answer may move on
    // to other rows.
    const std::string keyspace = request_.table->keyspace();
    for (size_t place = 0, count = rows_.rows.size(); place < count; ++place) {
      ScanRow& entry = rows_.rows[place];
      client_.AsyncGet(entry.values.back().bytes, {.keyspace = keyspace},
                       [&entry, each_done](absl::StatusOr<GetResult> item) {
                         if (item.ok()) entry.values = std::move(item->values);
                         each_done(item.ok() ? Failure() : ErrorOf(item.status()));
                       });
    }
  }

  // Only the cluster knows a key's token, and so whether it belongs to a segment.
  Error FailureOf(const absl::Status& status) const {
    const auto* const span = std::get_if<RingSpan>(&request_.span);
    if (span != nullptr && !span->after_key.empty() && absl::IsInvalidArgument(status) &&
        ReasonOf(status) == Reason::kUntold)
      return Invalid(
          "ExclusiveStartKey does not belong to this Segment; give the LastEvaluatedKey of the same segment");
    return ErrorOf(status);
  }

  bool is_full() const { return items_ == request_.limit || bytes_ >= kPageBytes; }

  void VisitRow(const ScanRow& row) {
    if (!row.values.empty()) {
      StoredItem stored = DecodeItem(row.values.front().bytes);
      const std::string* const tag = request_.index == nullptr ? nullptr : stored.TagOf(request_.index->id);
      if (request_.index == nullptr || (tag != nullptr && row.key.ends_with(*tag))) {
        ++items_;
        stored_bytes_ += row.values.front().bytes.size();
        bytes_ += request_.visit(std::move(stored.item));
        return;
      }
    }
    ++passed_over_;
  }

  void Visit() {
    if (Failure failure = Caught([&] {
          for (size_t place = 0; place < rows_.rows.size() && !is_full(); ++place)
            VisitRow(rows_.rows[place]);
        })) {
      return request_.done(std::move(failure), false);
    }
    if (is_full() || rows_.next_cursor.empty()) return request_.done(std::nullopt, is_full());
    const auto took = std::chrono::steady_clock::now() - begun_;
    if (items_ > 0 && took > (std::holds_alternative<RingSpan>(request_.span) ? kScanPageTime : kPageTimeMax))
      return request_.done(std::nullopt, true);
    if (took > kPageTimeMax) {
      return request_.done(Error(Error::Kind::kUnavailable,
                                 "30 seconds of reading found only deleted items. The cluster collects them "
                                 "once all its nodes are up; see gyre cluster status"),
                           false);
    }
    Fetch(std::move(rows_.next_cursor));
  }

  Client& client_;
  const PageRequest request_;
  const std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
  ScanPage rows_;
  uint64_t items_ = 0;
  uint64_t passed_over_ = 0;
  size_t bytes_ = 0;
  size_t stored_bytes_ = 0;
};

}  // namespace

void ReadItem(Client& client, const Table& table, std::string row_key,
              std::function<void(Failure, std::optional<StoredItem>)> done) {
  client.AsyncGet(std::move(row_key), {.keyspace = table.keyspace()},
                  [done = std::move(done)](const absl::StatusOr<GetResult>& row) {
                    std::optional<StoredItem> stored;
                    Failure failure = Caught([&] {
                      if (!row.ok()) throw ErrorOf(row.status());
                      if (row->found()) stored = DecodeItem(row->values.front().bytes);
                    });
                    done(std::move(failure), std::move(stored));
                  });
}

void ReadPage(Client& client, PageRequest request) {
  std::make_shared<PageReader>(client, std::move(request))->Fetch("");
}

}  // namespace gyre::dynamodb
