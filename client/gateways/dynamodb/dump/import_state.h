// What a table remembers of its imports, and which import may come next. README.md has the format.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/gateways/dynamodb/dump/manifest.h"

namespace gyre::dynamodb {

struct ImportCounts {
  // Each record counts in one of these six.
  uint64_t added = 0;
  uint64_t replaced = 0;
  uint64_t deleted = 0;
  uint64_t unchanged = 0;
  uint64_t kept = 0;
  uint64_t rejected = 0;
  // Items that were written although their time is over, or although an index cannot take their key.
  uint64_t expired = 0;
  uint64_t unindexed = 0;
  // Items that an incremental export has added, although it took them for present.
  uint64_t revived = 0;
  // Rejected records that were valid, but met a different item in the table.
  uint64_t conflicts = 0;

  uint64_t records() const { return added + replaced + deleted + unchanged + kept + rejected; }
  void operator+=(const ImportCounts& other);
  bool operator==(const ImportCounts&) const = default;
};

struct ImportState {
  // The latest import. Its first counts.records() records are done.
  std::string source;    // a hash of its content, in hexadecimal
  std::string location;  // for messages
  std::string run;       // the id of the only process that may write; empty once the import has finished
  ImportCounts counts;
  // Writes of a process that was interrupted may arrive until this time of the cluster.
  uint64_t quiet_ms = 0;

  // All changes of the table `origin` from `since_ms` to `as_of_ms` were imported. Empty: none was. A full
  // export sets `since_ms` to 0, and a gap or an overlap that --ignore-order accepts raises it.
  std::string origin;
  std::string full_source;  // the hash of its full export; empty if none was imported
  uint64_t since_ms = 0;
  uint64_t as_of_ms = 0;
  // The hash of the latest export, if it had conflicts. No incremental export may follow until they are
  // resolved.
  std::string conflicted = {};

  bool operator==(const ImportState&) const = default;
};

std::string EncodeImportState(const ImportState& state);
// Throws Error, also for the format of a later release.
ImportState DecodeImportState(std::string_view text);

struct ImportRequest {
  std::string source;
  std::optional<ExportSummary> summary;  // nothing for files without a manifest
  // The flags of these names.
  bool again = false;
  bool ignore_order = false;
  bool is_one_of_several = false;   // The command has found other exports, too.
  bool resolves_conflicts = false;  // --existing is keep or replace.
  bool replaces = false;            // --existing is replace.
};

enum class ImportStep : uint8_t {
  kBegin,
  kResume,
  kSkip,     // The table has that source already.
  kSkipOld,  // It lies before a gap that was accepted, so the table may or may not have it.
};

// Throws Error, with advice, if the latest export has unresolved conflicts.
void CheckNoConflicts(const ImportState& state);
// Throws Error, with advice, if the source must not be imported now.
ImportStep NextImportStep(const ImportState& state, const ImportRequest& request);
void NoteImportBegun(ImportState& state, const ImportRequest& request);
void NoteImportFinished(ImportState& state, const ImportRequest& request);

// A prefix may hold an export with a wrong period beside the one that replaces it. This puts first the
// exports that lead furthest from `as_of_ms` without a gap or an overlap. Returns each index of `changes`
// once. REQUIRES: they are incremental, sorted by their ends, and end after `as_of_ms`.
std::vector<size_t> OrderOfChanges(uint64_t as_of_ms, const std::vector<ExportSummary>& changes);

}  // namespace gyre::dynamodb
