// BatchGetItem and BatchWriteItem. The whole request is validated first; then each item is read or written by
// itself.
#include <boost/json/serialize.hpp>
#include <mutex>
#include <set>
#include <utility>

#include "client/gateways/dynamodb/api/capacity.h"
#include "client/gateways/dynamodb/api/clauses.h"
#include "client/gateways/dynamodb/api/collection_metrics.h"
#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/api/write_action.h"
#include "client/gateways/dynamodb/rows/item_reader.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kBatchGetsMax = 100;
constexpr size_t kBatchWritesMax = 25;

// What a batch asks of one table.
struct BatchPart {
  std::string name;  // as the client wrote it
  Capacity capacity;
  TableRef table = {};
  // Of gets.
  bool consistent = false;
  std::optional<Projection> projection = {};
  json::object options = {};  // all parameters but Keys, to be given back with unprocessed keys
  // JSON values with commas between them.
  std::string found = {};
  std::string unprocessed = {};
};

struct BatchItem {
  size_t part = 0;
  Item key = {};  // of a get
  std::optional<WriteAction> write = {};
  std::string row_key = {};
  std::optional<Capacity> consumed = {};
};

struct Batch {
  CallRef call;
  std::vector<BatchPart> parts = {};
  std::vector<BatchItem> items = {};
  std::optional<CollectionMetrics> collections = {};  // of writes
  std::mutex mutex = {};                              // once the items are under way
  size_t processed = 0;
  size_t found_bytes = 0;
};
using BatchRef = std::shared_ptr<Batch>;

const json::object& RequestItemsOf(Fields& request) {
  const json::object& parts = AsMap(request.Need("RequestItems"), "RequestItems");
  if (parts.empty()) throw Invalid("RequestItems is empty");
  return parts;
}

void CheckBatchLength(const Batch& batch, size_t more, size_t most) {
  if (more == 0) throw Invalid("RequestItems has a table with an empty list; leave it out");
  if (batch.items.size() + more > most)
    throw Invalid("the length of the batch is over the limit of ", most, " items; send several batches");
}

// Finds the tables and the keys of all items, and then runs `then`.
void Resolve(const BatchRef& batch, const std::vector<std::string>& names, std::function<void()> then) {
  batch->call->WithTables(names, [batch, then = std::move(then)](std::vector<TableRef> tables) {
    for (size_t i = 0; i < tables.size(); ++i) batch->parts[i].table = std::move(tables[i]);
    std::set<std::pair<std::string_view, std::string_view>> seen;
    for (BatchItem& each : batch->items) {
      const Table& table = *batch->parts[each.part].table;
      each.row_key = each.write ? each.write->RowKeyIn(table) : RowKeyOfKey(table.keys, each.key);
      if (!seen.emplace(table.name, each.row_key).second)
        throw Invalid("the keys for the table ", Quoted(table.name), " contain duplicates");
    }
    then();
  });
}

void WriteCapacities(const Batch& batch, JsonWriter& reply) {
  if (!batch.parts.front().capacity.is_wanted()) return;
  std::string capacities;
  for (const BatchPart& part : batch.parts) NextElement(capacities) += part.capacity.Json(*part.table);
  reply.List("ConsumedCapacity", capacities);
}

std::string ReplyOfGets(const Batch& batch) {
  JsonWriter found;
  JsonWriter unprocessed;
  for (const BatchPart& part : batch.parts) {
    found.List(part.name, part.found);
    if (part.unprocessed.empty()) continue;
    JsonWriter again;
    again.List("Keys", part.unprocessed);
    for (const json::key_value_pair& option : part.options)
      again.Member(option.key()) += json::serialize(option.value());
    unprocessed.Member(part.name) += again.Finish();
  }
  JsonWriter reply;
  reply.Member("Responses") += found.Finish();
  reply.Member("UnprocessedKeys") += unprocessed.Finish();
  WriteCapacities(batch, reply);
  return reply.Finish();
}

void GetAll(const BatchRef& batch) {
  const auto each_done = AfterAll(batch->items.size(), [batch](Failure failure) {
    failure ? batch->call->Fail(*std::move(failure)) : batch->call->Reply(ReplyOfGets(*batch));
  });
  for (const BatchItem& each : batch->items) {
    BatchPart& part = batch->parts[each.part];
    ReadItem(batch->call->tables(), {part.table, each.row_key},
             [batch, &each, &part, each_done](Failure failure, std::optional<StoredItem> stored) {
               const size_t size = stored ? SizeOfItem(stored->item) : 0;
               if (stored && part.projection) stored->item = part.projection->Of(stored->item);
               std::unique_lock lock(batch->mutex);
               if (batch->found_bytes >= kBatchReplyBytesMax) {
                 AppendItemJson(each.key, NextElement(part.unprocessed));
               } else {
                 const size_t bytes_before = part.found.size();
                 if (stored) AppendItemJson(stored->item, NextElement(part.found));
                 batch->found_bytes += part.found.size() - bytes_before;
                 part.capacity.AddRead(size, part.consistent);
               }
               lock.unlock();
               each_done(std::move(failure));
             });
  }
}

std::string ReplyOfWrites(const Batch& batch) {
  JsonWriter unprocessed;
  for (const BatchPart& part : batch.parts) {
    if (!part.unprocessed.empty()) unprocessed.List(part.name, part.unprocessed);
  }
  JsonWriter reply;
  reply.Member("UnprocessedItems") += unprocessed.Finish();
  batch.collections->WriteByTableTo(reply);
  WriteCapacities(batch, reply);
  return reply.Finish();
}

void NoteWritten(Batch& batch, const BatchItem& each, const Failure& failure) {
  const std::lock_guard lock(batch.mutex);
  BatchPart& part = batch.parts[each.part];
  if (!failure) {
    ++batch.processed;
    batch.collections->Add(batch.call->tables().catalog, *part.table, each.write->item);
    return part.capacity.Add(*each.consumed);
  }
  const bool is_put = each.write->kind == WriteAction::Kind::kPut;
  AppendItemJson(each.write->item, NextElement(part.unprocessed) +=
                                   is_put ? R"({"PutRequest":{"Item":)" : R"({"DeleteRequest":{"Key":)");
  part.unprocessed += "}}";
}

// An item is called unprocessed only if it was certainly not written. If any outcome is unknown, that of the
// batch is.
void WriteAll(const BatchRef& batch) {
  const auto unknown = std::make_shared<Failure>();
  const auto each_done = AfterAll(batch->items.size(), [batch, unknown](Failure first) {
    if (*unknown) return batch->call->Fail(**unknown);
    if (batch->processed == 0) return batch->call->Fail(*std::move(first));
    batch->call->Reply(ReplyOfWrites(*batch));
  });
  for (BatchItem& each : batch->items) each.consumed = batch->parts[each.part].capacity;
  for (BatchItem& each : batch->items) {
    const TableRef& table = batch->parts[each.part].table;
    const auto apply = [&each, &table = *table, none = *each.consumed](const Item* before) {
      std::optional<Item> after = each.write->Apply(table, before);
      each.consumed = none;
      each.consumed->AddWrite(table, before, OrNull(after));
      return after;
    };
    const auto done = [batch, &each, unknown, each_done](Failure failure) {
      NoteWritten(*batch, each, failure);
      if (failure && failure->kind() == Error::Kind::kInternal) {
        const std::lock_guard lock(batch->mutex);
        *unknown = failure;
      }
      each_done(std::move(failure));
    };
    batch->call->tables().writer.Submit({.table = table,
                                         .row_key = each.row_key,
                                         .apply = apply,
                                         .done = done,
                                         .is_blind = !each.consumed->is_wanted(),
                                         .caller = batch->call->caller()});
  }
}

BatchItem ReadWriteRequest(const json::value& given, size_t part) {
  Fields request(given, "a write request");
  const json::value* const put = request.Find("PutRequest");
  const json::value* const del = request.Find("DeleteRequest");
  if ((put == nullptr) == (del == nullptr))
    throw Invalid("a write request needs either PutRequest or DeleteRequest");
  request.End();
  Fields inner(put != nullptr ? *put : *del, put != nullptr ? "PutRequest" : "DeleteRequest");
  BatchItem each = {
      .part = part,
      .write = WriteAction(put != nullptr ? WriteAction::Kind::kPut : WriteAction::Kind::kDelete, inner)};
  inner.End();
  return each;
}

}  // namespace

void BatchGetItem(const CallRef& call, Fields& request) {
  const BatchRef batch(new Batch{call});
  const Capacity capacity(request);
  std::vector<std::string> names;
  for (const json::key_value_pair& given : RequestItemsOf(request)) {
    names.push_back(TableNamed(*call, given.key(), Verb::kRead));
    Fields fields(given.value(), "RequestItems");
    const json::array& keys = fields.List("Keys");
    CheckBatchLength(*batch, keys.size(), kBatchGetsMax);
    for (const json::value& key : keys)
      batch->items.push_back({batch->parts.size(), ItemFromJson(key, "Keys")});
    Clauses clauses(fields);
    BatchPart& part =
        batch->parts.emplace_back(BatchPart{.name = given.key(),
                                            .capacity = capacity,
                                            .consistent = fields.Flag("ConsistentRead").value_or(false),
                                            .projection = clauses.ReadProjection()});
    clauses.End();
    for (const json::key_value_pair& option : given.value().get_object()) {
      if (option.key() != "Keys") part.options[option.key()] = option.value();
    }
  }
  request.End();
  Resolve(batch, names, [batch] { GetAll(batch); });
}

void BatchWriteItem(const CallRef& call, Fields& request) {
  const BatchRef batch(new Batch{call});
  const Capacity capacity(request);
  batch->collections.emplace(request);
  std::vector<std::string> names;
  for (const json::key_value_pair& given : RequestItemsOf(request)) {
    names.push_back(TableNamed(*call, given.key(), Verb::kAny));
    const json::array& writes = AsList(given.value(), "each table of RequestItems");
    CheckBatchLength(*batch, writes.size(), kBatchWritesMax);
    for (const json::value& write : writes) {
      batch->items.push_back(ReadWriteRequest(write, batch->parts.size()));
      call->grants().Check(VerbOf(batch->items.back().write->kind), names.back());
    }
    batch->parts.push_back({.name = given.key(), .capacity = capacity});
  }
  request.End();
  Resolve(batch, names, [batch] { WriteAll(batch); });
}

}  // namespace gyre::dynamodb
