// The index of the rows that garbage collection will change, in Table::kCollect, and their number.
//
// A row has an entry if it holds a tombstone, a value that expires, or a superseded write. Entries are
// ordered by the timestamp from which garbage collection may remove some of that, so the collector
// (server/core/gc/collector.h) never scans the rows themselves.
//
// An entry is a function of its row, and changes in the same batch. A failed batch that takes effect at a
// crash may leave an entry without a row, which the collector erases.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "storage/engine.h"
#include "storage/row_write.h"

namespace gyre {

// It reads from the engine, and leaves all writing to the store. Not thread-safe, except for entries().
class GcIndex {
 public:
  // Appends to `batch` what `rows` change in the index.
  static void Prepare(std::span<const RowWrite> rows, std::vector<EngineWrite>& batch);
  // The engine has applied `batch`.
  void OnCommit(std::span<const EngineWrite> batch);

  // The number is for operators. A failed batch can make it wrong until the next recount has ended.
  uint64_t entries() const { return entries_.load(std::memory_order_relaxed); }
  // The first recount starts by itself.
  void StartRecount() { recount_.emplace(); }
  // Reads up to `entries_max` entries, and returns whether more are left. REQUIRES: entries_max > 0.
  bool RecountSome(Engine& engine, uint64_t entries_max);

 private:
  // Invariant: `entries` is the number of entries up to and including `last_key`, as commits have left them.
  struct Recount {
    std::string last_key;
    uint64_t entries;
  };

  std::atomic<uint64_t> entries_ = 0;
  std::optional<Recount> recount_ = Recount{};
};

}  // namespace gyre
