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
// So many items of an index's entries are read at once. It is more while they are small, or dead.
constexpr size_t kWindowMin = 8;
constexpr size_t kWindowMax = 64;
constexpr size_t kSmallWindowBytes = 256 << 10;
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
    return std::min(std::max(request_.limit - items_, passed_over_), kRowsPerFetchMax);
  }

  void Take(absl::StatusOr<ScanPage> rows) {
    if (!rows.ok()) return request_.done(FailureOf(rows.status()), false);
    rows_ = *std::move(rows);
    next_ = 0;
    ReadWindow();
  }

  void ReadWindow() {
    if (request_.index == nullptr || rows_.rows.empty()) return VisitUpTo(rows_.rows.size());
    const size_t end = std::min(next_ + window_, rows_.rows.size());
    const auto each_done = AfterAll(end - next_, [self = shared_from_this(), end](Failure failure) {
      if (failure) return self->request_.done(std::move(failure), false);
      self->VisitUpTo(end);
    });
    // Each entry's value, which is the key of its item, is replaced by the item. The last answer may move on
    // to other rows.
    const std::string keyspace = request_.table->keyspace();
    for (size_t place = next_; place < end; ++place) {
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

        bytes_ += request_.visit(std::move(stored.item));
        return;
      }
    }
    ++passed_over_;
  }

  void VisitUpTo(size_t end) {
    size_t read_bytes = 0;
    const Failure failure = Caught([&] {
      for (; next_ < end && !is_full(); ++next_) {
        const ScanRow row = std::move(rows_.rows[next_]);
        read_bytes += row.values.empty() ? 0 : row.values.front().bytes.size();
        VisitRow(row);
      }
    });
    window_ = read_bytes < kSmallWindowBytes ? std::min(2 * window_, kWindowMax) : kWindowMin;
    const bool has_rows = next_ < rows_.rows.size();
    if (failure || is_full() || (!has_rows && rows_.next_cursor.empty()))
      return request_.done(failure, is_full());
    const auto took = std::chrono::steady_clock::now() - begun_;
    if (items_ > 0 && took > (std::holds_alternative<RingSpan>(request_.span) ? kScanPageTime : kPageTimeMax))
      return request_.done(std::nullopt, true);
    if (took > kPageTimeMax) {
      return request_.done(Error(Error::Kind::kUnavailable,
                                 "30 seconds of reading found only what deleted items have left. That is "
                                 "removed once all nodes are up, "
                                 "and in an index by gyre-dynamodb --mend-indexes; see gyre cluster status"),
                           false);
    }
    has_rows ? ReadWindow() : Fetch(std::move(rows_.next_cursor));
  }

  Client& client_;
  const PageRequest request_;
  const std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
  ScanPage rows_;
  uint64_t items_ = 0;
  uint64_t passed_over_ = 0;
  size_t bytes_ = 0;
  size_t next_ = 0;  // of `rows_`
  size_t window_ = 3 * kWindowMin;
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
