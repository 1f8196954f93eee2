// What the commands import and export are given. Their --help describes each field.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace gyre::dynamodb {

// What becomes of a record if the table has a different item with its key.
enum class IfExisting : uint8_t { kReject, kKeep, kReplace };

struct TransferOptions {
  std::vector<std::string> locations;  // the sources, or one destination
  std::string table;
  uint32_t threads = 4;
  uint32_t retry_seconds = 120;
  // The rest is for imports.
  std::string create_table;
  uint32_t replicas = 0;  // 0: as many as the catalog has
  std::string encoding;
  std::optional<IfExisting> existing;
  bool again = false;
  bool ignore_order = false;
  bool partial = false;
  bool dry_run = false;
};

}  // namespace gyre::dynamodb
