// Compares a page of items with their entries, or a page of entries with their items.
#include "client/gateways/dynamodb/jobs/mending.h"

#include <absl/strings/escaping.h>
#include <utility>
#include <vector>

namespace gyre::dynamodb {
namespace {

constexpr uint32_t kMendedRows = 128;  // as many items may be in memory at once

Task<absl::StatusOr<ScanPage>> NextRows(Cluster& cluster, std::string keyspace, std::string cursor) {
  return ScanKeys(cluster, {.keyspace = std::move(keyspace), .page_rows = kMendedRows}, std::move(cursor));
}

struct Findings {
  bool is_outdated = false;
  bool is_locked = false;
  bool is_due = false;
  std::vector<IndexEntry> named = {};
  uint64_t expires_at_ms = 0;
};

Findings Examine(const ItemPlace& place, const FoundRow& found) {
  const Table& table = *place.table;
  Findings findings = {.is_outdated = HasTraceOfStream(table, found),
                       .is_locked = found.lock.has_value(),
                       .expires_at_ms = found.expires_at_ms};
  const std::optional<StoredItem> stored = ItemIn(found.item);
  if (!stored) return findings;
  findings.is_outdated |= table.ExpiryOf(stored->item) != found.expires_at_ms;
  findings.is_due = table.IsDue(stored->item);
  for (const Index& index : table.indexes) {
    const std::optional<std::string> prefix =
        index.is_kept() ? EntryPrefix(index.keys, stored->item, place.row_key) : std::nullopt;
    const std::string* const tag = stored->TagOf(index.id);
    if (prefix && tag == nullptr) findings.is_outdated = true;
    if (prefix && tag != nullptr) findings.named.push_back({table.KeyspaceOf(index), *prefix + *tag});
  }
  return findings;
}

Error WalkWaits(const Cluster& cluster, const ItemPlace& place) {
  return {Error::Kind::kInternal,
          Join("the background scan of the table is stuck at a row that this gateway cannot read. If a newer "
               "gyre-dynamodb wrote it, upgrade this one. If another program did, ",
               cluster.shows_keys
                   ? Join("remove it: gyre -k ", place.table->keyspace(), " delete --key-base64 ",
                          absl::Base64Escape(place.row_key))
                   : "run gyre-dynamodb --mend-indexes, which prints the command that removes it")};
}

Task<> Rewrite(ItemWriter& writer, const ItemPlace& place) {
  Awaited<Failure> ended;
  writer.Submit({.table = place.table, .row_key = place.row_key, .done = ended.Callback(), .mends = true});
  const Failure failure = co_await ended;
  if (failure) throw Error(*failure);
}

Task<> MendItem(Tables tables, ItemPlace place, Findings findings) {
  if (findings.is_outdated || findings.is_due || findings.is_locked) {
    co_await Rewrite(tables.writer, place);
    if (place.table->indexes.empty()) co_return;
    findings = Examine(place, co_await ReadRow(tables.cluster, place));
  }
  for (const IndexEntry& entry : findings.named) {
    const GetResult found = co_await GetKey(tables.cluster, entry.keyspace, entry.key);
    if (!found.found())
      co_await PutEntry(tables.cluster, entry, place.row_key, findings.expires_at_ms,
                        /*beyond_partition_limit=*/true);
  }
}

// Either side of a lock may need the entry, and so may a row that cannot be read.
bool MayName(std::vector<sdk_v1::Value> values, const Index& index, const std::string& entry_key) {
  bool may_name = true;
  Caught([&] {
    const FoundRow found = RowIn(std::move(values));
    may_name = found.lock || (!found.item.empty() && DecodeItem(found.item).Names(index.id, entry_key));
  });
  return may_name;
}

Task<> MendEntry(Cluster& cluster, ItemPlace place, const Index& index, std::string key) {
  GetResult row = co_await GetKey(cluster, place.table->keyspace(), place.row_key);
  bool is_dead = false;
  if (row.found()) {
    is_dead = !MayName(std::move(row.values), index, key);
  } else {
    is_dead = co_await StaysAbsent(cluster, place);
  }
  if (!is_dead) co_return;
  const PutOptions in_index = {.keyspace = place.table->KeyspaceOf(index)};
  const Written deleted = co_await WriteKey(cluster, std::move(key), std::nullopt, in_index);
  if (!deleted.ok()) throw ErrorOf(deleted.status);
}

}  // namespace

Task<MendedPage> MendItems(Tables tables, TableRef table, std::string cursor) {
  ScanPage page = OrThrow(co_await NextRows(tables.cluster, table->keyspace(), std::move(cursor)));
  std::vector<Task<>> items;
  MendedPage mended = {page.next_cursor};
  for (ScanRow& row : page.rows) {
    const ItemPlace place = {table, row.key};
    const Failure failure = Caught([&] {
      Findings findings = Examine(place, RowIn(std::move(row.values)));
      mended.had_due_items |= findings.is_due;
      items.push_back(MendItem(tables, place, std::move(findings)));
    });
    if (failure && !mended.unreadable) mended.unreadable = WalkWaits(tables.cluster, place);
  }
  co_await All(std::move(items));
  co_return mended;
}

Task<std::string> MendEntries(Cluster& cluster, TableRef table, const Index& index, std::string cursor) {
  const ScanPage page = OrThrow(co_await NextRows(cluster, table->KeyspaceOf(index), std::move(cursor)));
  std::vector<Task<>> entries;
  for (const ScanRow& entry : page.rows) {
    if (entry.key.size() >= IndexTag::kBytes &&
        DeadlineOfEntry(entry.key) + kEntryGraceMs <= table->read_at_ms)
      entries.push_back(MendEntry(cluster, {table, entry.values.back().bytes}, index, entry.key));
  }
  co_await All(std::move(entries));
  co_return page.next_cursor;
}

}  // namespace gyre::dynamodb
