// What a store remembers of its scrubs, in its file SCRUB (storage/FILES.md), and when the next is due.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace gyre {

// How far a scrub is. It recounts the sums first, and then reads the files.
struct ScrubPlace {
  uint32_t keyspace = 0;
  uint32_t leaf = 0;       // the next one of that keyspace
  uint64_t last_file = 0;  // the highest number when the recount ended; 0: it has not
  uint64_t file = 0;       // those with lower numbers were read
  bool operator==(const ScrubPlace&) const = default;
};

// Times are milliseconds since 1970.
struct ScrubState {
  uint64_t rests_since_ms = 0;           // the end of the last scrub, or the store's first start
  uint64_t completed_ms = 0;             // the end of the last one that found the store whole; 0: none did
  bool damaged = false;                  // the next start scrubs at once, to find that damage again
  std::optional<ScrubPlace> place = {};  // of the one under way
  bool operator==(const ScrubState&) const = default;

  // Nodes are often set up together. So the first scrub comes after a quarter of the interval at least, at
  // a time that `spread` chooses.
  uint64_t DueMs(uint64_t interval_ms, uint64_t spread) const;
};

// nullopt: the file is missing or garbled.
std::optional<ScrubState> LoadScrubState(const std::string& store_dir);
// False when the disk refuses.
bool SaveScrubState(const std::string& store_dir, const ScrubState& state);

}  // namespace gyre
