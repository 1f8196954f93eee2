// The puts that this node stored lately.
//
// Alice puts "milk", and the answer is lost. Bob reads it, and replaces it with "eggs". Now the record has no
// trace of Alice's write id, so her retry would bring "milk" back. This memory tells the retry that it is
// one.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "server/core/base/time.h"
#include "storage/causal/record.h"

namespace gyre {

// Exact: it forgets the oldest puts first, and knows how far back it has all of them. It keeps the last
// kWritesMin, and beyond those all of the last kKept, up to kWritesMax. A put takes 40 bytes.
//
// Many puts are added for one that is looked for. So adding only appends, and Find makes the index.
class RecentWrites {
 public:
  static constexpr size_t kWritesMin = 1 << 17;
  static constexpr size_t kWritesMax = 1 << 22;
  static constexpr Micros kKept = Seconds(15);  // three times the SDK's default timeout

  // Nothing was stored before `now` in this life.
  void Begin(Micros now) { complete_since_ = now; }
  void Add(const NamedWrite& write, Micros now) {
    if (write.write_id.empty()) return;
    if (chunks_.empty() || chunks_.back().writes.size() == kChunkWrites) BeginChunk(now);
    chunks_.back().writes.push_back(write);
  }
  // Null when it is not known, or not any more. Valid until the next Add.
  const NamedWrite* Find(const WriteId& id);
  // By the steady clock: every put that was stored after this is found.
  Micros complete_since() const { return complete_since_; }

 private:
  static constexpr size_t kChunkWrites = 1 << 15;

  struct Chunk {
    std::vector<NamedWrite> writes;
    std::vector<uint16_t> index;  // open addressing: places in `writes`, plus one
    size_t indexed = 0;           // of `writes`
    Micros full_at;
  };
  void BeginChunk(Micros now);

  std::deque<Chunk> chunks_;  // the oldest first
  Micros complete_since_;
};

}  // namespace gyre
