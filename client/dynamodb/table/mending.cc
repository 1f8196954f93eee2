// Compares a page of items with their entries, or a page of entries with their items.
#include "client/dynamodb/table/mending.h"

#include <future>
#include <utility>
#include <vector>

#include "client/dynamodb/item/item_codec.h"
#include "client/dynamodb/table/entries.h"

namespace gyre::dynamodb {
namespace {

constexpr uint32_t kMendedRows = 128;  // as many items may be in memory at once

// Nothing for a row that is no item. Requests for it are told so, and it must not stop the walk.
std::optional<StoredItem> ItemIn(const std::string& row) {
  std::optional<StoredItem> stored;
  Caught([&] { stored = DecodeItem(row); });
  return stored;
}

ScanPage NextRows(Client& client, const std::string& keyspace, std::string cursor) {
  const auto rows = std::make_shared<std::promise<absl::StatusOr<ScanPage>>>();
  client.AsyncScan({.keyspace = keyspace, .page_rows = kMendedRows, .settled = true}, std::move(cursor),
                   [rows](absl::StatusOr<ScanPage> page) { rows->set_value(std::move(page)); });
  return OrThrow(rows->get_future().get());
}

void Rewrite(ItemWriter& writer, const TableRef& table, const std::vector<std::string>& row_keys) {
  if (row_keys.empty()) return;
  const auto ended = std::make_shared<std::promise<Failure>>();
  const auto each_done =
      AfterAll(row_keys.size(), [ended](Failure failure) { ended->set_value(std::move(failure)); });
  const auto unchanged = [](const Item* item) {
    return item == nullptr ? std::nullopt : std::optional(*item);
  };
  for (const std::string& row_key : row_keys)
    writer.Submit({.table = table, .row_key = row_key, .apply = unchanged, .done = each_done, .mends = true});
  if (const Failure failure = ended->get_future().get()) throw Error(*failure);
}

// `items` are the rows that name the entries.
struct NamedEntries {
  std::vector<std::string> keys;
  std::vector<const ScanRow*> items;
};

void PutMissingEntries(Client& client, const std::string& keyspace, const NamedEntries& named) {
  std::vector<absl::StatusOr<GetResult>> found = client.GetMany(named.keys, {.keyspace = keyspace});
  for (size_t i = 0; i < found.size(); ++i) {
    if (OrThrow(std::move(found[i])).found()) continue;
    const ScanRow& item = *named.items[i];
    OrThrow(client.Put(named.keys[i], item.key,
                       {.keyspace = keyspace,
                        .expires_at_ms = ExpiryOfEntry(item.values.front().expires_at_ms),
                        .beyond_partition_limit = true}));
  }
}

// A get that finds no row decides nothing: a put may have reached one replica that is down, and appear when
// that returns. A delete outbids it.
bool StaysAbsent(Client& client, const Table& table, const std::string& row_key) {
  const absl::Status status =
      client.Delete(row_key, {.keyspace = table.keyspace(), .if_version = 0}).status();
  if (!status.ok() && !absl::IsAborted(status)) throw ErrorOf(status);
  return status.ok();
}

}  // namespace

std::string MendItems(Client& client, ItemWriter& writer, const TableRef& table, std::string cursor) {
  ScanPage page = NextRows(client, table->keyspace(), std::move(cursor));
  std::vector<std::string> outdated;
  std::vector<NamedEntries> named(table->indexes.size());
  for (const ScanRow& row : page.rows) {
    const std::optional<StoredItem> stored = ItemIn(row.values.front().bytes);
    if (!stored) continue;
    bool is_outdated = table->ExpiryOf(stored->item) != row.values.front().expires_at_ms;
    for (size_t i = 0; i < named.size(); ++i) {
      const Index& index = table->indexes[i];
      const std::optional<std::string> prefix =
          index.is_kept() ? EntryPrefix(index.keys, stored->item, row.key) : std::nullopt;
      const std::string* const tag = stored->TagOf(index.id);
      if (prefix && tag == nullptr) is_outdated = true;
      if (!prefix || tag == nullptr) continue;
      named[i].keys.push_back(*prefix + *tag);
      named[i].items.push_back(&row);
    }
    if (is_outdated) outdated.push_back(row.key);
  }
  Rewrite(writer, table, outdated);
  for (size_t i = 0; i < named.size(); ++i)
    PutMissingEntries(client, table->KeyspaceOf(table->indexes[i]), named[i]);
  return std::move(page.next_cursor);
}

std::string MendEntries(Client& client, const Table& table, const Index& index, std::string cursor) {
  ScanPage page = NextRows(client, table.KeyspaceOf(index), std::move(cursor));
  std::erase_if(page.rows, [&](const ScanRow& entry) {
    return entry.key.size() < IndexTag::kBytes ||
           DeadlineOfEntry(entry.key) + kEntryGraceMs > table.read_at_ms;
  });
  std::vector<std::string> row_keys;
  row_keys.reserve(page.rows.size());
  for (const ScanRow& entry : page.rows) row_keys.push_back(entry.values.back().bytes);
  std::vector<absl::StatusOr<GetResult>> items = client.GetMany(row_keys, {.keyspace = table.keyspace()});
  std::vector<std::string> dead;
  for (size_t i = 0; i < items.size(); ++i) {
    const GetResult item = OrThrow(std::move(items[i]));
    const std::optional<StoredItem> stored = item.found() ? ItemIn(item.values.front().bytes) : std::nullopt;
    const std::string* const tag = stored ? stored->TagOf(index.id) : nullptr;
    const bool is_dead = item.found() ? stored && (tag == nullptr || !page.rows[i].key.ends_with(*tag))
                                      : StaysAbsent(client, table, row_keys[i]);
    if (is_dead) dead.push_back(page.rows[i].key);
  }
  if (const absl::Status status = client.DeleteMany(dead, {.keyspace = table.KeyspaceOf(index)});
      !status.ok())
    throw ErrorOf(status);
  return std::move(page.next_cursor);
}

}  // namespace gyre::dynamodb
