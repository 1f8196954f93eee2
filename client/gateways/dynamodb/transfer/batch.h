// Parses some records of an import, and writes them side by side.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/gateways/dynamodb/dump/splitter.h"
#include "client/gateways/dynamodb/transfer/live_table.h"
#include "client/gateways/dynamodb/transfer/options.h"
#include "client/gateways/dynamodb/transfer/storage.h"

namespace gyre::dynamodb {

struct ImportLine {
  const StoredFile* file;
  RecordText text;
};

struct BatchRules {
  const LiveTable* table = nullptr;  // nullptr in a dry run, where valid records count as added
  std::optional<KeySchema> keys;     // A dry run may lack them.
  bool incremental = false;
  IfExisting existing = IfExisting::kReject;
  std::string run = {};  // as in ImportState
};

struct BatchResult {
  ImportCounts counts;
  std::vector<std::string> rejections;  // FILE:LINE: rejected: REASON
};

// Returns when every record is durable, kept out or rejected. If it throws, any of them may have been
// written. Writing a record twice does no harm. Threads: any.
BatchResult ImportBatch(const BatchRules& rules, std::vector<ImportLine> lines);

}  // namespace gyre::dynamodb
