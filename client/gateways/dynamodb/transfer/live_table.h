// The table in the cluster that is imported into, or exported. Threads: any.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "client/gateways/dynamodb/dump/definition.h"
#include "client/gateways/dynamodb/dump/import_state.h"
#include "client/gateways/dynamodb/rows/item_reader.h"

namespace gyre::dynamodb {

// Nothing if there is no such table, or the cluster has no catalog yet.
std::optional<Table> FindTable(Catalog& catalog, const std::string& name);
// It may still be CREATING afterwards. With `replicas` 0, it gets as many as the catalog has.
Table CreateDefinedTable(Tables tables, const std::string& name, const TableDefinition& definition,
                         uint32_t replicas);

// A default one if nothing was imported into it.
ImportState ImportStateOf(const Table& table);

class LiveTable {
 public:
  // Waits until `table` is active. Failures that may pass are retried for `retry_time`.
  LiveTable(Tables tables, const Table& table, std::chrono::seconds retry_time);

  const Tables& tables() const { return tables_; }

  // Runs `step` with a current description, until it throws no error that may pass. Throws if the table was
  // deleted, also if another has its name now.
  void Retry(const std::function<void(const TableRef&)>& step) const;

  // Visits up to `limit` items, on a thread that must not block, and advances `span`. `visit` returns the
  // bytes that count toward a page's 1 MB. False if there are no more.
  bool VisitPage(RingSpan& span, uint64_t limit, const std::function<size_t(const Item&)>& visit) const;

  // Replaces the state `from` by `to`. Throws if another import has changed it.
  void SaveState(const ImportState& from, const ImportState& to) const;
  // Waits for that time of the cluster, but no longer than a write can take.
  void AwaitTime(uint64_t ms) const;

 private:
  void RetryCalls(const std::function<void()>& step) const;
  Error WasDeleted() const;

  const Tables tables_;
  const std::string name_;
  const std::string id_;
  const std::chrono::seconds retry_time_;
};

Error AnotherImportRuns();

}  // namespace gyre::dynamodb
