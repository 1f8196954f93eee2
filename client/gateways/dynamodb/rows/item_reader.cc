// Fetches rows until a page is full. The rows of an index only point to items, which are then read one by
// one.
#include "client/gateways/dynamodb/rows/item_reader.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <span>
#include <utility>
#include <vector>

namespace gyre::dynamodb {
namespace {

constexpr uint64_t kRowsPerFetchMax = 1000;
// So many items of an index's entries are read at once. It is more while they are small, or dead.
constexpr size_t kWindowMin = 8;
constexpr size_t kWindowMax = 64;
constexpr size_t kSmallWindowBytes = 256 << 10;
constexpr std::chrono::seconds kPageTimeMax{30};

// The bytes of the item that counts; empty if there is none.
Task<std::string> ItemBehind(Tables tables, const ItemPlace& place, FoundRow found) {
  const Instant until = tables.cluster.now() + kPatience;
  while (found.lock) {
    const Verdict verdict = co_await AwaitVerdict(tables.cluster, tables.catalog, found.lock->owner, until);
    if (verdict == Verdict::kCommitted) co_return std::move(found.lock->new_side.item);
    if (tables.cluster.now() >= until) throw ItemIsBusy();
    // The description of a page may be too old to write by.
    ItemPlace fresh = place;
    fresh.table = co_await tables.catalog.FindById(place.table->name, place.table->id);
    if (fresh.table == nullptr) throw NoSuchTable(place.table->name);
    co_await tables.writer.InTurn(fresh, Into(found, ReadUnlocked(tables.cluster, fresh)));
  }
  co_return std::move(found.item);
}

Spawned ReadAndTell(Tables tables, ItemPlace place,
                    std::function<void(Failure, std::optional<StoredItem>)> done) {
  std::optional<StoredItem> stored;
  Failure failure;
  try {
    FoundRow found = co_await ReadRow(tables.cluster, place);
    if (found.lock) found.item = co_await ItemBehind(tables, place, found);
    stored = ItemIn(found.item);
  } catch (const Error& error) {
    failure = error;
  }
  done(std::move(failure), std::move(stored));
}

class PageReader {
 public:
  PageReader(Tables tables, PageRequest request) : tables_(tables), request_(std::move(request)) {}

  Task<> Read() {
    std::string cursor;
    do {
      absl::StatusOr<ScanPage> page = co_await Fetch(std::move(cursor));
      if (!page.ok()) throw FailureOf(page.status());
      for (std::span<ScanRow> rest = page->rows; !rest.empty() && !more_;) {
        const std::span<ScanRow> rows = rest.first(
            request_.index == nullptr ? rest.size() : std::min<size_t>({window_, rest.size(), RowsWanted()}));
        rest = rest.subspan(rows.size());
        co_await VisitAll(rows);
        if (!rest.empty()) CheckTime();
      }
      cursor = std::move(page->next_cursor);
      if (!cursor.empty()) CheckTime();
    } while (!cursor.empty() && !more_);
  }

  void End(Failure failure) const { request_.done(std::move(failure), more_); }

 private:
  Task<absl::StatusOr<ScanPage>> Fetch(std::string cursor) const {
    const Table& table = *request_.table;
    const bool of_items = request_.index == nullptr;
    const std::string keyspace = of_items ? table.keyspace() : table.KeyspaceOf(*request_.index);
    if (const auto* const span = std::get_if<PartitionSpan>(&request_.span)) {
      return RangeOfKeys(tables_.cluster,
                         {.keyspace = keyspace,
                          .prefix = span->prefix,
                          .from = span->from,
                          .to = span->to,
                          .limit = RowsWanted(),
                          .reverse = span->reverse,
                          .settled = of_items},
                         std::move(cursor));
    }
    const auto& span = std::get<RingSpan>(request_.span);
    return ScanKeys(tables_.cluster,
                    {.keyspace = keyspace,
                     .page_rows = static_cast<uint32_t>(RowsWanted()),
                     .settled = of_items,
                     .after_key = span.after_key,
                     .first_token = span.first_token,
                     .last_token = span.last_token},
                    std::move(cursor));
  }

  // How many more items fill the page, if they are as large as those so far.
  uint64_t ItemsWanted() const {
    const uint64_t by_count = request_.limit - items_;
    return bytes_ == 0 ? by_count : std::min(by_count, (request_.bytes - bytes_) * items_ / bytes_ + 1);
  }

  // More than is needed once rows were passed over, so that a long run of dead entries is not read one by
  // one.
  uint64_t RowsWanted() const { return std::min(std::max(ItemsWanted(), passed_over_), kRowsPerFetchMax); }

  // Only the cluster knows a key's token, and so whether it belongs to a segment.
  Error FailureOf(const absl::Status& status) const {
    const auto* const span = std::get_if<RingSpan>(&request_.span);
    if (span != nullptr && !span->after_key.empty() && absl::IsInvalidArgument(status) &&
        ReasonOf(status) == Reason::kUntold)
      return Invalid(
          "ExclusiveStartKey does not belong to this Segment; give the LastEvaluatedKey of the same segment");
    return ErrorOf(status);
  }

  // The value of an entry is the key of its item.
  ItemPlace PlaceOf(const ScanRow& row) const {
    return {request_.table, request_.index == nullptr ? row.key : row.values.back().bytes};
  }

  Task<> VisitAll(std::span<ScanRow> rows) {
    std::vector<FoundRow> pointed_to(request_.index == nullptr ? 0 : rows.size());
    std::vector<Task<>> reads;
    reads.reserve(pointed_to.size());
    for (size_t i = 0; i < pointed_to.size(); ++i)
      reads.push_back(Into(pointed_to[i], ReadRow(tables_.cluster, PlaceOf(rows[i]))));
    co_await All(std::move(reads));
    size_t read_bytes = 0;
    for (size_t i = 0; i < rows.size() && !more_; ++i) {
      FoundRow found =
          request_.index == nullptr ? RowIn(std::move(rows[i].values)) : std::move(pointed_to[i]);
      if (found.lock) {
        const ItemPlace place = PlaceOf(rows[i]);
        found.item = co_await ItemBehind(tables_, place, found);
        CheckTime();
      }
      read_bytes += found.item.size();
      Visit(rows[i].key, ItemIn(found.item));
    }
    window_ = read_bytes < kSmallWindowBytes ? std::min(2 * window_, kWindowMax) : kWindowMin;
  }

  void Visit(const std::string& key, std::optional<StoredItem> stored) {
    if (!stored || (request_.index != nullptr && !stored->Names(request_.index->id, key))) {
      ++passed_over_;
      return;
    }
    bytes_ += request_.visit(std::move(stored->item));
    more_ |= ++items_ == request_.limit || bytes_ >= request_.bytes;
  }

  void CheckTime() {
    const auto took = tables_.cluster.now() - begun_;
    more_ |=
        items_ > 0 && took > (std::holds_alternative<RingSpan>(request_.span) ? kScanPageTime : kPageTimeMax);
    if (more_ || took <= kPageTimeMax) return;
    throw Error(Error::Kind::kUnavailable,
                "30 seconds of reading found only the remains of deleted items. They are removed once all "
                "nodes are up, and from an index by gyre-dynamodb --mend-indexes; see gyre cluster status");
  }

  const Tables tables_;
  const PageRequest request_;
  const Instant begun_ = tables_.cluster.now();
  uint64_t items_ = 0;
  uint64_t passed_over_ = 0;
  size_t bytes_ = 0;
  size_t window_ = 3 * kWindowMin;
  bool more_ = false;  // a limit has ended the page
};

}  // namespace

void ReadItem(Tables tables, ItemPlace place, std::function<void(Failure, std::optional<StoredItem>)> done) {
  ReadAndTell(tables, std::move(place), std::move(done));
}

void ReadPage(Tables tables, PageRequest request) {
  const auto reader = std::make_shared<PageReader>(tables, std::move(request));
  Spawn(reader->Read(), [reader](Failure failure) { reader->End(std::move(failure)); });
}

}  // namespace gyre::dynamodb
