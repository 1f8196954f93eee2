// The work on tables that outlasts a request: keyspaces that could not be created or dropped at once, walks,
// streams, and the transactions of dead fronts.
//
// A walk fills a new index, applies a change of expiry or of the stream, and once an hour mends the indexes.
// Its cursor is in the catalog, so any front can go on with it. A lease keeps the others from doing the same
// work, but nothing depends on that. Threads: one.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/gateways/dynamodb/jobs/sweeper.h"
#include "client/gateways/dynamodb/rows/item_writer.h"
#include "client/gateways/dynamodb/table/catalog.h"

namespace gyre::dynamodb {

class Jobs {
 public:
  // All three outlive this.
  Jobs(Cluster& cluster, Catalog& catalog, ItemWriter& writer)
      : cluster_(cluster), catalog_(catalog), writer_(writer) {}

  struct Report {
    bool in_a_hurry = false;            // a walk is urgent; otherwise call again in a second
    size_t tables_pending = 0;          // that wait for keyspaces, or for a walk after a change
    std::vector<std::string> problems;  // a sentence for each table whose work has failed; it is tried again
  };
  // Does a little of what is due, for about a second at most. Blocks. Throws Error if the catalog cannot be
  // read.
  Report Step();

  // Walks over the table from its start to its end, at full speed, whatever the fronts do. For use after a
  // restore.
  // False if the table is not active.
  bool MendWhole(const std::string& name);
  // Ends every transaction that is unfinished now. One that is under way begins again.
  void RecoverAll();

 private:
  bool StepWalk(const std::string& name, std::chrono::milliseconds time);
  // Advances `walk` by one page. False at its end.
  bool WalkOnePage(const TableRef& table, Walk& walk);
  // The same, up to the end of the items.
  bool WalkItems(const TableRef& table, Walk& walk);

  Cluster& cluster_;
  Catalog& catalog_;
  ItemWriter& writer_;
  Sweeper sweeper_{{cluster_, catalog_, writer_}, cluster_.random()};
  const std::string id_ = NewId();
  size_t turn_ = 0;
  bool expires_items_ = false;  // this step has
  uint64_t measure_at_ms_ = 0;
};

}  // namespace gyre::dynamodb
