// A damaged store of RocksDB, whose whole SST files a new store can take over without copying them.
//
// Threads and ownership: as Remains.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <string>

#include "storage/rescue/remains.h"
#include "storage/rescue/sst_survey.h"

namespace gyre {

class DamagedStore : public Remains {
 public:
  struct Findings {
    uint64_t damaged_files = 0;
    uint64_t damaged_bytes = 0;
    // False where the survey says so, where the index of collectible rows is damaged, or where the keys of
    // two damaged files overlap.
    bool can_share = false;
  };

  // Reads the SST files that `survey` does not know to be whole. Asks `go_on` before each; CANCELLED when
  // that says no. REQUIRES: survey.must_copy, unless CanShareFiles.
  virtual absl::StatusOr<Findings> Examine(const SstSurvey& survey, absl::FunctionRef<bool()> go_on) = 0;

  // Makes a store in the new directory `path`, of hard links to the whole files of all tables but the small
  // facts. From then on Scan reads only the keys that the damaged files hold, so Salvage adds the rest.
  //
  // The rows that a damaged file erases are erased in the new store, too. Where the file cannot be read,
  // older versions of rows reappear; storage/rescue/salvage.h says why that is safe. Scan tells its reader
  // those ranges (Reader::Uncovered).
  //
  // Errors: those of RocksEngine::Open and of an Engine, and CANCELLED when `go_on` says no.
  // REQUIRES: Examine found that it can share.
  virtual absl::Status ShareWholeFiles(const std::string& path, absl::FunctionRef<bool()> go_on) = 0;
};

}  // namespace gyre
