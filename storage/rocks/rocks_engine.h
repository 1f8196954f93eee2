// The engine on RocksDB.
#pragma once

#include <absl/status/statusor.h>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "storage/engine.h"
#include "storage/rescue/damaged_store.h"

namespace rocksdb {
class Env;
}

namespace gyre {

struct RocksOptions {
  size_t cache_bytes = 64 << 20;         // of blocks read from disk, their indexes and filters included
  size_t write_buffer_bytes = 64 << 20;  // of batches that are in the log and not yet in tables
  uint64_t log_bytes_max = 512 << 20;    // of old log, kept for ReplayNotes beside the log in use
  uint64_t file_bytes = 64 << 20;        // of an SST file that a compaction writes
  int compaction_threads = 1;
  int open_files = 512;  // SST files that are kept open
  // Is told RocksDB's own warnings and errors, on any thread. Must return soon and must not call the engine.
  std::function<void(const std::string&)> warn = {};
  // Called, on a thread of the engine, when it meets damage while nobody waits for an answer: when it merges
  // tables. Must return soon and must not call the engine.
  std::function<void(const absl::Status&)> met_damage = {};
  // Through which RocksDB reaches its files; nullptr: the operating system's. Must outlive what is opened
  // with it.
  rocksdb::Env* env = nullptr;
  bool auto_compaction = true;  // off for who needs SST files to stay as they are
  bool blob_files =
      false;  // rows of 64 KiB and more lie beside the SST files, and compactions leave them there
  // For a store that is being built, and is thrown away if that is interrupted. It writes no log and compacts
  // nothing, so rows reach the disk once, compressed and in few files. Each sync writes SST files. Notes are
  // lost, and a crash may keep a part of a batch.
  bool bulk_load = false;
};

class RocksEngine {
 public:
  // Opens the store in the directory `path`, or makes a new one (the directory's parent must exist).
  // UNAVAILABLE when another process has it open or the disk refuses; DATA_LOSS when the log or the list of
  // tables is corrupt: a torn end of the log is what a crash leaves, anything else is damage and never
  // skipped in silence.
  static absl::StatusOr<std::unique_ptr<Engine>> Open(const std::string& path,
                                                      const RocksOptions& options = {});

  // Opens what is left of a store that Open refuses as damaged, or that was found to be. It is laid out in
  // the directory `scratch` (LinkDamaged), which is made anew, and is for the caller to remove; nothing in
  // `path` is changed. What the log holds before and behind a damaged place is there. DATA_LOSS when nothing
  // can be read.
  static absl::StatusOr<std::unique_ptr<DamagedStore>> OpenDamaged(const std::string& path,
                                                                   const std::string& scratch,
                                                                   const RocksOptions& options = {});

  RocksEngine() = delete;
};

}  // namespace gyre
