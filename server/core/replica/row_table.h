// The rows a lane has in hand: those being read, those with changes on their way to disk, and recently used
// ones.
//
// Serialises the read-modify-write of each row without a lock: an input that needs a row which is not in hand
// is parked and stepped again when the row was read. Not thread-safe: one lane owns it.
//
// With more rows than the processor's caches hold, a look-up costs as much as the places in memory that it
// waits for, one after the other. So a row is one piece of memory that holds its key too, that it was used is
// a bit in it (CLOCK), and Expect brings near what many inputs are about to ask for, all at once.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/core/message/message.h"

namespace gyre {

// A row in hand. It stays where it is for as long as it has changes on their way.
struct RowEntry {
  RecordBytes latest;     // with all changes, durable or not: what the next change builds on
  RecordBytes committed;  // what is durable: what a read may see
  uint32_t commits_pending = 0;

  std::string_view key() const { return {reinterpret_cast<const char*>(this + 1), key_bytes}; }

 private:
  friend class RowTable;
  struct Parked {
    std::vector<Input> inputs;
    std::vector<std::string> kept;  // row keys
    size_t bytes = 0;
    size_t hints = 0;
  };
  RowEntry(std::string_view row_key, size_t hash);

  uint32_t key_bytes;  // of the key, which follows
  size_t hash;
  RowEntry* next = nullptr;  // of the same bucket
  RowEntry* before = this;   // the ring of its kind, in which Evict goes round
  RowEntry* behind = this;
  size_t charge = 0;  // bytes counted as idle; 0: not idle
  std::unique_ptr<Parked> parked;
  uint32_t keepers = 0;  // inputs that need this row, and wait for another
  bool fresh = false;    // it was read, and nobody has found it since
  bool loaded = false;
  bool passing = false;  // it leaves when its changes are durable
  bool used = false;     // since Evict last came by
  bool large = false;    // when it last became idle
};

class RowTable {
 public:
  using Entry = RowEntry;

  // One that is larger drives out others of its kind, for which there is a quarter of the room, and not
  // thousands of small ones.
  static constexpr size_t kLargeBytes = 64 << 10;

  // If all rows were used recently, Evict would visit each of them before it finds one to forget, and the
  // lane would stand still meanwhile. So it skips at most this many consecutive rows for having been used.
  static constexpr size_t kSparedMax = 64;

  // Evict keeps idle rows up to about `idle_bytes_max`; those that were not used lately leave first.
  explicit RowTable(size_t idle_bytes_max);
  ~RowTable();
  RowTable(const RowTable&) = delete;
  RowTable& operator=(const RowTable&) = delete;

  // Returns nullptr if the row is not loaded; an absent row has an entry without a record. The pointer is
  // valid until the next LoadFailed, ChangeCommitted, ChangeFailed, DropIdle or Evict.
  Entry* Find(std::string_view row_key);
  // Changes nothing but how long Find will take.
  void Expect(const std::vector<std::string_view>& row_keys);
  // Parks `input` until the row is in hand; asks for it in `out` unless that was done before. Evict leaves
  // the rows `kept` alone meanwhile: an input that needs two rows could else wait for each in turn for ever.
  void Park(std::string_view row_key, Input input, Outbox& out, std::span<const std::string> kept = {});
  // The row was read. Returns what was parked, to be stepped again in order.
  std::vector<Input> Loaded(std::string_view row_key, RecordBytes record);
  // Takes a row that a scan has read, unless it is in hand or being read. It is about to be changed once, and
  // then makes room for the rows of clients. REQUIRES: no change of it has ended since the scan began.
  void Preload(std::string_view row_key, RecordBytes record);
  // The row could not be read: it is forgotten. Returns what was parked.
  std::vector<Input> LoadFailed(std::string_view row_key);

  // Changes a row that Find gave: `after` is its latest state, not yet durable. The row stays until the
  // change ended in one of the two ways below.
  void Change(Entry& row, RecordBytes after);
  // Prefetches the bucket that ChangeCommitted will need.
  void ExpectCommitted(const Entry& row) {
    if (row.passing) Prefetch(&BucketOf(row.hash), sizeof(Entry*));
  }
  // A change of before is durable.
  void ChangeCommitted(Entry& row, const RecordBytes& after);
  // A change of before failed. Unless a later one builds on it, the row is forgotten and read anew when
  // needed.
  void ChangeFailed(Entry& row);

  // Forgets all idle rows, because a keyspace was dropped.
  void DropIdle();
  // Forgets what is idle beyond the limit.
  void Evict();

  size_t size() const { return size_; }
  // How often Find had a row that was not read for that very purpose. A rising number.
  uint64_t hits() const { return hits_; }
  // Of parked inputs that are to be stored: the bytes of their records, and how many are hints.
  size_t parked_bytes() const { return parked_bytes_; }
  size_t parked_hints() const { return parked_hints_; }
  size_t idle_bytes() const { return small_.idle_bytes + large_.idle_bytes; }

 private:
  struct Ring {
    Entry* hand = nullptr;  // where Evict goes on
    size_t rows = 0;
    size_t idle_bytes = 0;
  };

  Ring& RingOf(const Entry& row) { return row.large ? large_ : small_; }
  Entry*& BucketOf(size_t hash) {
    const size_t mask = std::bit_ceil(buckets_.size()) - 1;
    return buckets_[hash & (mask >> ((hash & mask) < buckets_.size() ? 0 : 1))];
  }
  Entry* Search(std::string_view row_key, size_t hash);
  Entry& Get(std::string_view row_key);
  Entry& Add(std::string_view row_key, size_t hash);
  std::vector<Input> Unpark(Entry& row);
  void AddBucket();
  void MakeIdle(Entry& row);
  void Link(Entry& row);
  void Unlink(Entry& row);
  void Erase(Entry& row);
  void DropIdle(Ring& ring);
  void Evict(Ring& ring, size_t idle_bytes_max);

  size_t idle_bytes_max_;
  Ring small_;
  Ring large_;
  size_t size_ = 0;
  uint64_t hits_ = 0;
  size_t parked_bytes_ = 0;
  size_t parked_hints_ = 0;
  std::vector<Entry*> buckets_;                            // at least three for two rows
  std::vector<std::pair<size_t, const Entry*>> expected_;  // for Expect: a hash, and how far its search is
};

}  // namespace gyre
