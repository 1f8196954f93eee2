// Reads single files of a store from the disk itself, and checks all their checksums.
//
// The block cache and the page cache can hold a good copy of a rotten block. So these reads use neither, and
// drive nothing out of them. Threads: any. The store may be in use.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <string>
#include <vector>

#include "storage/engine.h"

namespace rocksdb {
class DB;
}

namespace gyre {

struct ScrubbedFile {
  // DATA_LOSS also for a file that is missing: the caller has to see whether the store still uses it.
  // UNAVAILABLE when the system refuses for a reason that may pass.
  absl::Status status;
  bool bars_rebuild = false;  // a rebuild would fail at this damage
};

// `pace` is told the bytes of each read before it, which is 1 MiB or one large row at most. It may wait. An
// error from it ends the work, and is returned.
ScrubbedFile ScrubFile(const std::string& directory, const Engine::File& file,
                       absl::FunctionRef<absl::Status(uint64_t bytes)> pace);

// As Engine::ListFiles: SST files, blob files, the write-ahead logs that are not archived, and the MANIFEST.
absl::StatusOr<std::vector<Engine::File>> FilesInUse(rocksdb::DB& db);

}  // namespace gyre
