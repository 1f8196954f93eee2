// Whether a store's directory is still where it was opened: for storage/rocks_*.cc only.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace gyre {

// Threads: any.
class StorePlace {
 public:
  // `path`: of a store that was just opened.
  explicit StorePlace(std::string path);
  ~StorePlace();
  StorePlace(const StorePlace&) = delete;
  StorePlace& operator=(const StorePlace&) = delete;

  // UNAVAILABLE, as a sentence, while another file than the one that was opened bears its name, or none.
  absl::Status Check() const;

 private:
  const std::string path_;
  const std::string file_;
  const int open_;  // so that no other file gets its number; -1: there is nothing to compare with
  // Those of open_. Every commit checks, and this saves it a system call.
  std::optional<std::pair<uint64_t, uint64_t>> device_and_inode_;
};

}  // namespace gyre
