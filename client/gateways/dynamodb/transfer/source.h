// What one import reads: an export, or some files without a manifest.
#pragma once

#include <absl/functional/function_ref.h>
#include <optional>
#include <string>
#include <vector>

#include "client/gateways/dynamodb/dump/manifest.h"
#include "client/gateways/dynamodb/dump/splitter.h"
#include "client/gateways/dynamodb/transfer/options.h"
#include "client/gateways/dynamodb/transfer/storage.h"

namespace gyre::dynamodb {

struct SourceFile {
  StoredFile stored;
  std::string listed_md5 = {};  // empty without a manifest
  uint64_t items = 0;           // from the manifest, or else as counted
  FileSums sums = {};
};

struct ImportSource {
  std::string location;
  // These two are only for an export. The folder's name is empty or ends with '/'.
  StoredFile folder = {};
  std::optional<ExportSummary> summary = {};
  // Identify completes these three.
  std::vector<SourceFile> files = {};
  std::string hash = {};  // of the content, so a copy elsewhere has the same
  uint64_t items = 0;

  bool incremental() const { return summary && summary->incremental; }
  StoredFile File(const std::string& name) const { return {folder.store, folder.name + name}; }
};

// The exports at or below `locations`, oldest first; they are of one table, and at most one is full. Or else
// one source with all the files that `locations` name. Never empty.
std::vector<ImportSource> FindSources(const std::vector<std::string>& locations);

// Reads an export's list of files. Files without a manifest are read whole, and so verified.
void Identify(ImportSource& source, const TransferOptions& options);

// Checks an export's files against its manifest, except those that hold only some of the first `done`
// records.
void Verify(ImportSource& source, uint64_t done, const TransferOptions& options);

// Visits the records after the first `done`, in order. REQUIRES: Verify was called with no higher `done`.
void ReadRecords(ImportSource& source, uint64_t done, const TransferOptions& options,
                 absl::FunctionRef<void(const StoredFile&, RecordText)> visit);

}  // namespace gyre::dynamodb
