// When the last complete backup that this node was told of was taken. The store's file LAST_BACKUP keeps it
// (storage/FILES.md).
//
// Threads: any.
#pragma once

#include <absl/status/status.h>
#include <atomic>
#include <cstdint>
#include <string>

namespace gyre {

class LastBackup {
 public:
  explicit LastBackup(const std::string& store_dir);

  // Since 1970; 0: none, or the file is garbled.
  uint64_t made_at_ms() const { return made_at_ms_; }
  // Waits for the disk; one thread at a time. UNAVAILABLE: the disk refuses, so a restart forgets it.
  absl::Status Note(uint64_t made_at_ms);

 private:
  const std::string path_;
  std::atomic<uint64_t> made_at_ms_ = 0;
};

}  // namespace gyre
