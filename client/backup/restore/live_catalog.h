// Reads and changes the cluster's descriptions of DynamoDB tables, beside running gateways.
//
// All methods block, and wait while the cluster is busy. Errors: those of the cluster. Threads: one at a
// time.
#pragma once

#include "client/backup/restore/saved_catalog.h"
#include "client/backup/restore/throttle.h"
#include "gyre/client.h"

namespace gyre::backup {

class LiveCatalog {
 public:
  LiveCatalog(Client client, BusyWait wait) : client_(std::move(client)), wait_(std::move(wait)) {}

  absl::StatusOr<Descriptions> ReadAll();

  // Makes the table appear. If it has a stream, that gets a new id, and is dated `now_ms`.
  // FAILED_PRECONDITION: its name was taken meanwhile. REQUIRES: its keyspaces exist, and have all rows.
  absl::Status Publish(dynamodb::TableDescription table, uint64_t now_ms);

  // Has the gateways begin a backfill, which gives each item its index entries and its expiry. Does nothing
  // if the table is gone.
  absl::Status RequestRepair(const dynamodb::TableDescription& table);

 private:
  absl::Status WhileBusy(const std::function<absl::Status()>& call) const;
  absl::Status Put(const std::string& key, const std::string& value, uint64_t if_version);
  absl::Status Change(const dynamodb::TableDescription& table,
                      const std::function<void(dynamodb::TableDescription&)>& change);
  absl::Status StartStream(const dynamodb::TableDescription& table);

  Client client_;
  const BusyWait wait_;
};

}  // namespace gyre::backup
