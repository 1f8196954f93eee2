// Finds the transactions that dead fronts have left unfinished, by scanning their records.
//
// Whoever meets a lock resolves it, so no request depends on this. But until then a locked item does not
// expire, and its stream lacks the change.
#pragma once

#include <string>

#include "client/gateways/dynamodb/rows/item_writer.h"

namespace gyre::dynamodb {

class Sweeper {
 public:
  // The first pass begins at `first_token`, so that fronts which start together look at different records.
  Sweeper(Tables tables, uint64_t first_token) : tables_(tables), first_token_(first_token) {}

  // Reads the next page, and recovers the transactions that began before that time of the cluster. False if
  // the page has ended a pass. Throws Error. A transaction that cannot be recovered waits for the next pass.
  Task<bool> SweepPage(uint64_t begun_before_ms);
  // Whether the next page should wait. One that finds nothing spans many ranges, and a cluster without
  // transactions must not pay for that each second.
  bool rests() const { return tables_.cluster.now() < rests_until_; }

 private:
  const Tables tables_;
  uint64_t first_token_;
  std::string cursor_;
  Instant rests_until_;
};

}  // namespace gyre::dynamodb
