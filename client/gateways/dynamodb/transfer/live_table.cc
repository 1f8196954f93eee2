// Blocking calls to the catalog and to the reader of items.
#include "client/gateways/dynamodb/transfer/live_table.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <future>
#include <utility>

#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/api/tables/schema.h"
#include "client/gateways/dynamodb/table/keyspaces.h"
#include "client/gateways/dynamodb/transfer/report.h"

namespace gyre::dynamodb {
namespace {

constexpr char kImportSetting[] = "Import";
constexpr std::chrono::milliseconds kFirstRetryPause{50};
constexpr std::chrono::milliseconds kLongestRetryPause{2000};
constexpr std::chrono::seconds kSilentRetries{3};

bool MayPass(const Error& error) {
  using enum Error::Kind;
  const Error::Kind kind = error.kind();
  return kind == kThrottled || kind == kConflict || kind == kUnavailable || kind == kNoKeyspace ||
         kind == kTooFewMembers || kind == kInternal;
}

}  // namespace

Error AnotherImportRuns() {
  return {Error::Kind::kInUse, "another import is writing to this table; let it finish"};
}

std::optional<Table> FindTable(Catalog& catalog, const std::string& name) {
  std::optional<Table> table;
  const Failure failure = Caught([&] { table = catalog.Read(name); });
  if (failure && failure->kind() != Error::Kind::kNoKeyspace)
    throw Invalid(failure->message(), ". Check --endpoints and gyre cluster status");
  return table;
}

Table CreateDefinedTable(Tables tables, const std::string& name, const TableDefinition& definition,
                         uint32_t replicas) {
  for (const KeyspaceInfo& keyspace : OrThrow(tables.cluster.keyspaces())) {
    if (replicas == 0 && keyspace.name == kCatalogKeyspace) replicas = keyspace.n;
  }
  if (replicas != 0) tables.cluster.replicas = replicas;
  tables.catalog.Open();
  json::object body = definition.request;
  body["TableName"] = name;
  ApiRequest request = {"CreateTable", json::serialize(body), std::make_shared<Grants>(Grants::Everything())};
  Failure failure;  // CreateTable blocks, so it has ended when Run returns.
  std::make_shared<Call>(tables, CreateTable, std::move(request), [&](Failure ended, const ReplyText&) {
    failure = std::move(ended);
  })->Run();
  if (failure) throw Error(*failure);
  std::optional<Table> table = FindTable(tables.catalog, name);
  if (!table) throw NoSuchTable(name);
  return *std::move(table);
}

ImportState ImportStateOf(const Table& table) {
  const std::optional<json::value> stored = SettingOf(table.settings, kImportSetting);
  return stored ? DecodeImportState(json::serialize(*stored)) : ImportState();
}

LiveTable::LiveTable(Tables tables, const Table& table, std::chrono::seconds retry_time)
    : tables_(tables), name_(table.name), id_(table.id), retry_time_(retry_time) {
  Retry([&](const TableRef& now) {  // No gateway need be running to finish it.
    if (now->state == State::kCreating) DoKeyspaceWork(tables_.cluster, tables_.catalog, *now);
  });
}

void LiveTable::Retry(const std::function<void(const TableRef&)>& step) const {
  RetryCalls([&] {
    const TableRef table = Block(tables_.catalog.FindById(name_, id_));
    if (table == nullptr) throw WasDeleted();
    step(table);
  });
}

void LiveTable::RetryCalls(const std::function<void()>& step) const {
  std::optional<Instant> first_failed;
  bool has_warned = false;
  for (auto pause = kFirstRetryPause;; pause = std::min(2 * pause, kLongestRetryPause)) {
    const Failure failure = Caught(step);
    if (!failure) return;
    if (!MayPass(*failure)) throw Error(*failure);
    if (!first_failed) first_failed = tables_.cluster.now();
    const auto failing = tables_.cluster.now() - *first_failed;
    if (failing >= retry_time_)
      throw Invalid(
          "a call has failed for ", retry_time_.count(),
          " seconds (--retry-seconds); see gyre cluster status. Its last attempt: ", failure->message());
    if (failing >= kSilentRetries && !std::exchange(has_warned, true))
      Say(stderr, "warning: retrying a call: " + failure->message());
    Block(Pause(tables_.cluster, pause));
  }
}

bool LiveTable::VisitPage(RingSpan& span, uint64_t limit,
                          const std::function<size_t(const Item&)>& visit) const {
  bool has_more = false;
  Retry([&](const TableRef& table) {
    const auto ended = std::make_shared<std::promise<std::pair<Failure, bool>>>();
    PageRequest request = {.table = table, .span = span, .limit = limit};
    Failure keyless;
    // A page that fails may have visited some items. The retry must begin after them.
    request.visit = [&](const Item& item) {
      if (!keyless) keyless = Caught([&] { span.after_key = RowKeyOfItem(table->keys, item); });
      return visit(item);
    };
    request.done = [ended](Failure failure, bool more) { ended->set_value({std::move(failure), more}); };
    ReadPage(tables_, std::move(request));
    const auto [failure, more] = ended->get_future().get();
    if (keyless || failure) throw Error(keyless ? *keyless : *failure);
    has_more = more;
  });
  return has_more;
}

void LiveTable::SaveState(const ImportState& from, const ImportState& to) const {
  RetryCalls([&] {
    tables_.catalog.Change(name_, [&](std::optional<Table>& table) {
      if (!table || table->id != id_ || table->state != State::kActive) throw WasDeleted();
      const ImportState stored = ImportStateOf(*table);
      // It is `to` if an attempt with an unknown outcome has succeeded.
      if (stored != from && stored != to) throw AnotherImportRuns();
      SetSetting(table->settings, kImportSetting, ParseJson(EncodeImportState(to)));
    });
  });
}

void LiveTable::AwaitTime(uint64_t ms) const {
  uint64_t now_ms = 0;
  RetryCalls([&] { now_ms = tables_.catalog.NowMs(); });
  if (now_ms >= ms) return;
  const uint64_t wait_ms = std::min(ms - now_ms, tables_.cluster.change_window_ms());
  Say(stderr, Join("waiting ", wait_ms / 1000 + 1, " s for the last writes of an interrupted import"));
  Block(Pause(tables_.cluster, std::chrono::milliseconds(wait_ms)));
}

Error LiveTable::WasDeleted() const {
  return {Error::Kind::kNotFound, Join("the table ", Quoted(name_), " was deleted meanwhile")};
}

}  // namespace gyre::dynamodb
