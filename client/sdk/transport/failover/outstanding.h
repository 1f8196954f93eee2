// The calls that one node has not answered yet, found again by id. Internal to the SDK.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "client/sdk/transport/failover/attempt_history.h"

namespace gyre {
inline namespace sdk_v1 {

// Not thread-safe: its owner locks. Costs no allocation per call once it has grown.
class Outstanding {
 public:
  using Id = uint64_t;  // never 0, and not used again for 2^32 calls
  using Count = std::shared_ptr<std::atomic<size_t>>;

  // Its calls are counted in `all`, too, which several share.
  explicit Outstanding(Count all) : all_(std::move(all)) {}

  struct Entry {
    std::shared_ptr<Exchange> exchange;  // null: free
    Connection::SendOptions options;
    TimePoint added_at;
    TimePoint::duration patience{0};  // with a node that says nothing
    TimePoint last;                   // when the whole call ends
    uint64_t stream = 0;              // that it was written to; 0: not sent yet
    TimePoint sent_at;
    size_t bytes = 0;                       // of its request, about
    AttemptHistory* history = nullptr;      // that of `exchange`
    TimePoint early_at = TimePoint::max();  // from when it may leave a hung node
    uint64_t sequence = 0;                  // its place among the calls that were sent
    bool is_write = false;
  };

  Id Add(Entry entry);
  // The entry, or null when there is none of this id (any more).
  Entry* Find(Id id);
  // Removes an entry and returns it; its exchange is null when there is none of this id.
  Entry Take(Id id);
  // It is written to a stream now. REQUIRES: it was not before.
  void NoteSent(Entry& entry, uint64_t stream, TimePoint now);

  size_t size() const { return used_.load(std::memory_order_relaxed); }  // any thread
  // The age of the newest write that has ended, or of the first if none has. Zero while no write is
  // outstanding. So it grows while writes are stuck. Any thread may ask.
  TimePoint::duration WritesWaitFor(TimePoint now) const {
    return now - std::min(now, writes_wait_since_.load(std::memory_order_relaxed));
  }
  size_t bytes() const { return bytes_; }
  size_t sent_bytes() const { return sent_bytes_; }  // of what was written and is not answered
  size_t sent_calls() const { return sent_calls_; }

  // Removes and returns the entries for which `chosen` is true.
  template <typename Chosen>
  std::vector<Entry> TakeIf(Chosen chosen) {
    std::vector<Entry> taken;
    for (uint32_t slot = 0; slot < slots_.size(); ++slot) {
      if (slots_[slot].entry.exchange != nullptr && chosen(slots_[slot].entry)) taken.push_back(Free(slot));
    }
    return taken;
  }
  // The size in bytes of the largest request that was written.
  size_t LargestSent() const;

 private:
  struct Slot {
    uint32_t generation = 1;
    Entry entry;
  };
  Entry Free(uint32_t slot);

  std::vector<Slot> slots_;
  std::vector<uint32_t> free_;
  const Count all_;
  std::atomic<size_t> used_ = 0;
  size_t bytes_ = 0;
  size_t sent_bytes_ = 0;
  size_t sent_calls_ = 0;
  size_t writes_ = 0;
  std::atomic<TimePoint> writes_wait_since_ = TimePoint::max();
};

}  // namespace sdk_v1
}  // namespace gyre
