// Finds out which SST files of a store are whole, so that a rebuild need not copy those.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <set>
#include <string>

namespace gyre {

struct SstSurvey {
  std::set<std::string> whole = {};  // names of files whose checksums were all right
  uint64_t damaged_bytes = 0;  // of the others; 0 until the store is closed, as some are still being written
  bool must_copy = false;      // no file can be shared with a new store, so none was read
};

// False where the store in `path` has blob files, or its file system has no hard links.
bool CanShareFiles(const std::string& path);

// Reads all SST files in the directory `path`, and then those that have appeared meanwhile. The store may be
// in use. Asks `go_on` before each file; CANCELLED when that says no.
absl::StatusOr<SstSurvey> SurveySstFiles(const std::string& path, absl::FunctionRef<bool()> go_on);

}  // namespace gyre
