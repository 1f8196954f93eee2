// Looks at the files of a store before RocksDB does, and lays out what is left of a damaged one.
#pragma once

#include <absl/status/status.h>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace gyre {

// Follows the records of a write-ahead log or a MANIFEST, and checks their checksums. A value.
class RecordCheck {
 public:
  static constexpr size_t kBlockBytes = 32 << 10;

  // The next bytes of the file. REQUIRES: those before were whole blocks.
  void Add(std::string_view bytes);

  // Up to the first record that is wrong or incomplete.
  uint64_t sound_bytes() const { return sound_bytes_; }
  // That record is complete, but one bit of its length has flipped. No crash leaves that.
  bool wrong_length() const { return wrong_length_; }
  // It is complete, and fails its checksum.
  bool wrong_checksum() const { return wrong_checksum_; }
  // A sound record begins behind it.
  bool goes_on() const { return goes_on_; }

 private:
  void AddBlock(std::string_view block);

  uint64_t sound_bytes_ = 0;
  bool broken_ = false;
  bool wrong_length_ = false;
  bool wrong_checksum_ = false;
  bool goes_on_ = false;
};

// The file of a store that says how much of which MANIFEST was synced (storage/FILES.md), and its content.
inline constexpr char kSyncedFile[] = "SYNCED";
std::string EncodeSynced(std::string_view manifest_name, uint64_t bytes);

// DATA_LOSS, as a sentence, when the MANIFEST of the store in `path` lacks records that were synced, or has
// some that RocksDB would not reach. RocksDB takes both for a torn end, and then deletes the SST files that
// those records list. UNAVAILABLE when it cannot be read. One that is missing is left to RocksDB.
absl::Status CheckManifest(const std::string& path);

// DATA_LOSS, as a sentence, when in the directory `path`
// - there are tables or logs but nothing that names the list of them: RocksDB would begin a new store there;
// - CheckManifest says so;
// - a log has a whole batch behind a place where it cannot be followed. RocksDB takes a length that leads
//   beyond the end for a torn end, and zeros for nothing, and drops what was synced behind them.
// A log that only ends in the middle of a batch is what a crash leaves. Wrong checksums are not looked for:
// RocksDB finds these. UNAVAILABLE when a file cannot be read. Whether there is a store at all does not
// matter.
absl::Status CheckFiles(const std::string& path);

// Makes `scratch` anew, in the same file system: a store of the tables of the damaged one in `path`, and of
// all whole batches of its logs, also those behind damage. (RocksDB can be told to skip what is damaged of a
// log; but then it takes the next batch, if that is long, for damaged, too, and refuses the rest.) It shares
// the tables' bytes; nothing in `path` is changed, whatever is done with `scratch`. UNAVAILABLE when the disk
// refuses.
absl::Status LinkDamaged(const std::string& path, const std::string& scratch);

}  // namespace gyre
