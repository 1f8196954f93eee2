// The one row that decides a transaction. It lies in the keyspace of the catalog.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/dynamodb/format/row.h"

namespace gyre::dynamodb {

// It has no "/", so the records spread over all nodes.
inline constexpr char kRecordsPrefix[] = "t.";

struct TransactionRecord {
  static constexpr size_t kHashBytes = 32;
  // The numbers are stored. An abort deletes the record.
  enum class State : uint8_t {
    kPending,
    kCommitted,
    kFinished,  // no lock is left, and the record only remembers the token
  };
  struct Target {
    std::string table_name;
    std::string table_id;
    std::string row_key;
  };

  LockOwner owner;
  State state = State::kPending;
  uint64_t begun_ms = 0;  // the cluster's time
  std::string request_hash;
  std::vector<Target> targets = {};  // none once it is finished
};

std::string RecordKeyOf(const LockOwner& owner);
std::string EncodeTransactionRecord(const TransactionRecord& record);
// Nothing for an unknown format, or for damage.
std::optional<TransactionRecord> DecodeTransactionRecord(std::string_view key, std::string_view value);

}  // namespace gyre::dynamodb
