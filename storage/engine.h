// A durable, ordered map from storage keys to bytes, in a few tables.
//
// Threads:   every method from any thread at any time; Apply and Tidy from one thread at a time.
// Errors:    DATA_LOSS: the bytes on disk fail their checksum; do not retry, repair from a replica.
//            RESOURCE_EXHAUSTED: the disk is full; reads go on, writes resume when there is space again.
//            UNAVAILABLE: the disk refuses (read-only, I/O error). NOT_FOUND from reads of one key only.
//            Nothing else is returned, but ABORTED by CompactionEnded.
// Ownership: the engine copies what it is given; what it returns belongs to the caller.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/format/record_codec.h"
#include "storage/space_budget.h"

namespace gyre {

enum class Table : uint8_t { kRows = 0, kHints = 1, kMeta = 2, kCollect = 3 };
constexpr int kTables = 4;

enum class Durability : uint8_t {
  kDisk,    // survives loss of power once Apply returned
  kMemory,  // survives a crash of this process, not of the machine
};

enum class Direction : uint8_t { kForward, kBackward };

// One change. `value` == nullptr erases.
struct EngineWrite {
  Table table = Table::kRows;
  std::string key;
  RecordBytes value;
  size_t frees = 0;  // by so many bytes the entry gets smaller, if the writer knows: see Engine::Tidy
};

// [begin, end); an empty `end` means to the end of the table.
struct KeyRange {
  std::string begin;
  std::string end;
};

// All tables as they were at one moment.
//
// Threads: as Engine. Errors: as Engine, and ABORTED once the engine has let go of that moment (it was opened
// anew after a full disk). Must not outlive its engine, which keeps on disk what the moment needs.
class EngineSnapshot {
 public:
  virtual ~EngineSnapshot() = default;
  virtual absl::StatusOr<std::string> Get(Table table, std::string_view key) = 0;
  // As Engine::Scan. Holds up Engine::Resume while it lasts: so no longer than `visit` can go on at once.
  virtual absl::Status Scan(Table table, const KeyRange& range,
                            absl::FunctionRef<bool(std::string_view key, std::string_view value)> visit) = 0;
};

class Engine {
 public:
  virtual ~Engine() = default;

  virtual absl::StatusOr<std::string> Get(Table table, std::string_view key) = 0;

  // As Get, but it never waits for the disk. nullopt: what is in memory does not tell.
  virtual std::optional<absl::StatusOr<std::string>> GetCached(Table table, std::string_view key) = 0;

  // As Get, for a caller that counts cache hits. With kForget, what it reads of files stays out of the cache.
  enum class Blocks : uint8_t { kKeep, kForget };
  struct Fetched {
    absl::StatusOr<std::string> value;
    bool from_file = false;
  };
  virtual Fetched Fetch(Table table, std::string_view key, Blocks) { return {Get(table, key)}; }

  // Applies all of `writes` in order, or none. `note` is kept in the log beside them and handed back by
  // ReplayNotes. After a failure nothing of the batch is seen, but after a crash or a Resume the whole batch
  // (note included) may turn up, at its place in the log.
  // REQUIRES: `writes` is not empty.
  virtual absl::Status Apply(std::span<const EngineWrite> writes, Durability durability,
                             std::string_view note) = 0;

  // Makes all batches applied so far survive loss of power.
  virtual absl::Status Sync() = 0;

  // Calls `visit` for each entry of `range`, in key order, until it returns false. Sees one snapshot. The
  // views passed to `visit` die when it returns. OK: there was no other entry.
  // REQUIRES: `visit` does not call the engine.
  virtual absl::Status Scan(Table table, const KeyRange& range,
                            absl::FunctionRef<bool(std::string_view key, std::string_view value)> visit) = 0;

  // As Scan of Table::kRows, in either direction, for a client that may ask again: what is read is cached.
  virtual absl::Status ReadRange(
      const KeyRange& range, Direction direction,
      absl::FunctionRef<bool(std::string_view key, std::string_view value)> visit) = 0;

  // This moment. Cheap, whatever the tables hold.
  virtual absl::StatusOr<std::unique_ptr<EngineSnapshot>> Snapshot() = 0;

  // Erases entries of `range`, the first ones first, in little time whatever it holds, and moves its
  // beginning behind them. False: there may be more. What is erased stays so after loss of power. Until all
  // of it is, and after a failure, the range holds an unknown part of what it ever held.
  virtual absl::StatusOr<bool> EraseSome(Table table, KeyRange& range) = 0;

  // The number of the last batch applied; rises with every one.
  virtual uint64_t LastSequence() const = 0;

  // Calls `visit` with the note (unless it is empty) of each batch after `sequence`, in order, up to the
  // newest. `sequence` is one that LastSequence returned, or 0. DATA_LOSS when the log no longer reaches back
  // without a gap; then some notes may have been visited before it showed.
  // REQUIRES: `visit` does not call the engine.
  virtual absl::Status ReplayNotes(uint64_t sequence,
                                   absl::FunctionRef<void(std::string_view note)> visit) = 0;

  // Where the log ends now. After ForgetLogBefore(place), ReplayNotes may fail for sequences from before that
  // moment, and the space of those logs comes back.
  virtual uint64_t LogPlace() = 0;
  virtual void ForgetLogBefore(uint64_t place) = 0;

  // To be called about once a second, and more often while much is written; returns soon. It gives back the
  // space of what was erased, in the background, and keeps what the engine writes by itself within the disk.
  struct Space {
    uint64_t free_bytes = UINT64_MAX;
    SpaceBudget budget = {};
    // Of the keys and values in Table::kRows, by the first four bytes of the key. nullopt: not counted yet.
    std::map<std::string, std::optional<uint64_t>> live_bytes = {};

    // The bytes that can be written before only `threshold` bytes are free.
    uint64_t RoomAbove(uint64_t threshold) const {
      return free_bytes > threshold ? free_bytes - threshold : 0;
    }
  };
  virtual void Tidy(const Space& space) = 0;

  // Rewrites all tables without what was erased or replaced until now. That goes on in the background while
  // Tidy is called, and ends with the engine.
  virtual void StartCompaction() = 0;
  // True when the last one that was started has ended well, false while it runs; else why it failed.
  virtual absl::StatusOr<bool> CompactionEnded() = 0;

  // The files that hold its entries now, and the one that lists those. Takes milliseconds for a terabyte.
  struct File {
    uint64_t number = 0;        // they ascend by this; a later file has a higher one
    std::string name;           // within the store's directory
    uint64_t synced_bytes = 0;  // of the list; 0 for the others
  };
  virtual absl::StatusOr<std::vector<File>> ListFiles() { return std::vector<File>(); }

  // Estimates, cheap enough to ask every second.
  struct Size {
    uint64_t keys = 0;                   // rows, tombstones included
    uint64_t bytes = 0;                  // on disk, without the logs
    std::array<uint64_t, 7> files = {};  // SST files of rows, by level
    uint64_t cached_bytes = 0;           // of blocks in memory
    // What compactions could free. It includes overwritten values only while the disk is low.
    uint64_t garbage_bytes = 0;
    uint64_t snapshots = 0;  // that are open
  };
  virtual Size EstimateSize() = 0;

  // How far what is written has come ahead of what tidies it up. As cheap.
  struct Backlog {
    uint64_t bytes = 0;    // to be rewritten; an estimate
    bool slowed = false;   // writes are held to a rate
    bool stopped = false;  // writes wait
    bool left = false;     // some of it is left as it is, because it cannot be read: reads get slower
    // 0: it keeps up. Towards 1 the writer should slow down, and from 1 on stop: somewhat above, Apply waits.
    double pressure = 0;
  };
  virtual Backlog WriteBacklog() = 0;

  // Tries to leave the state in which writes fail after one that failed. OK when writes may go on; then
  // batches that failed before may have turned up.
  virtual absl::Status Resume() = 0;

  // Whether the store is still where it was opened. UNAVAILABLE when its directory was removed, moved away or
  // replaced: what is written goes to files that nobody can open any more, so that writes fail with the same
  // sentence, and only another start can help. Cheap enough to ask after every batch.
  virtual absl::Status CheckPlace() = 0;
};

}  // namespace gyre
