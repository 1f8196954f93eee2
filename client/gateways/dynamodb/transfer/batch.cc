// Compares each record with the item that the table has, within the round that writes it.
#include "client/gateways/dynamodb/transfer/batch.h"

#include <future>
#include <utility>

#include "client/gateways/dynamodb/dump/record.h"
#include "client/gateways/dynamodb/rows/entries.h"

namespace gyre::dynamodb {
namespace {

struct RecordWrite {
  DumpRecord record;
  std::string row_key;
  ImportCounts counts = {.added = 1};
  Failure failure;
};

bool IsSameItem(const Item* stored, const std::optional<Item>& given) {
  return given ? stored != nullptr && *stored == *given : stored == nullptr;
}

std::optional<Item> ApplyRecord(const Table& table, IfExisting existing, const Item* stored,
                                RecordWrite& write) {
  const DumpRecord& record = write.record;
  if (IsSameItem(stored, record.item)) {
    write.counts = {.unchanged = 1};
    return record.item;
  }
  // The export does not know this item, so the table may have the only copy.
  if (stored != nullptr && !IsSameItem(stored, record.old_item) && existing != IfExisting::kReplace) {
    if (existing == IfExisting::kReject) {
      write.counts = {.conflicts = 1};
      throw Invalid("the table has a different item with this key, which stays; see --existing");
    }
    write.counts = {.kept = 1};
    return *stored;
  }
  write.counts = {};
  ++(!record.item ? write.counts.deleted : stored == nullptr ? write.counts.added : write.counts.replaced);
  if (!record.item) return std::nullopt;
  // It may have expired in Gyre while DynamoDB renewed it, so leaving it out could lose it.
  if (stored == nullptr && record.old_item) ++write.counts.revived;
  if (const uint64_t end_ms = table.EndOf(*record.item); end_ms != 0 && end_ms <= table.read_at_ms)
    ++write.counts.expired;
  // PutItem would refuse it. But a table can hold such an item from before its index, so an export can, too.
  if (Caught([&] { CheckIndexKeys(table, nullptr, *record.item); })) ++write.counts.unindexed;
  return record.item;
}

bool IsFaultOfRecord(const Error& error) {
  return error.kind() == Error::Kind::kValidation || error.kind() == Error::Kind::kCollectionFull;
}

// Leaves in `open` the writes that have failed through no fault of their records, and throws one's error.
void TryWrites(const BatchRules& rules, TableRef table, std::vector<RecordWrite*>& open) {
  const auto is_ours = [&] { return table != nullptr && ImportStateOf(*table).run == rules.run; };
  // The cache may be older than our claim.
  if (!is_ours()) table = Block(rules.table->tables().catalog.FetchById(table->name, table->id));
  // The cluster refuses writes that go by an old description. So this stops a process that was taken for
  // dead.
  if (!is_ours()) throw AnotherImportRuns();
  const auto ended = std::make_shared<std::promise<void>>();
  const auto each_done = AfterAll(open.size(), [ended](const Failure&) { ended->set_value(); });
  Client::Together([&] {
    for (RecordWrite* const write : open) {
      rules.table->tables().writer.Submit(
          {.table = table,
           .row_key = write->row_key,
           .apply =
               [&, write](const Item* stored) { return ApplyRecord(*table, rules.existing, stored, *write); },
           .done =
               [write, each_done](Failure failure) {
                 write->failure = std::move(failure);
                 each_done(std::nullopt);
               }});
    }
  });
  ended->get_future().wait();
  std::erase_if(open,
                [](const RecordWrite* write) { return !write->failure || IsFaultOfRecord(*write->failure); });
  if (!open.empty()) throw Error(*open.front()->failure);
}

}  // namespace

BatchResult ImportBatch(const BatchRules& rules, std::vector<ImportLine> lines) {
  std::vector<RecordWrite> writes(lines.size());
  std::vector<RecordWrite*> open;
  for (size_t i = 0; i < lines.size(); ++i) {
    RecordWrite& write = writes[i];
    write.failure = Caught([&] {
      write.record = ParseDumpRecord(std::exchange(lines[i].text.json, {}), rules.incremental);
      if (rules.keys) write.row_key = RowKeyOfRecord(*rules.keys, write.record);
      open.push_back(&write);
    });
  }
  if (rules.table != nullptr && !open.empty())
    rules.table->Retry([&](const TableRef& table) { TryWrites(rules, table, open); });
  BatchResult result;
  for (size_t i = 0; i < lines.size(); ++i) {
    const Failure& failure = writes[i].failure;
    result.counts +=
        failure ? ImportCounts{.rejected = 1, .conflicts = writes[i].counts.conflicts} : writes[i].counts;
    if (!failure) continue;
    const RecordText& text = lines[i].text;
    result.rejections.push_back(Join(lines[i].file->location(), ":", text.line, ": rejected",
                                     text.number == 0 ? "" : Join(" item ", text.number), ": ",
                                     failure->message()));
  }
  return result;
}

}  // namespace gyre::dynamodb
