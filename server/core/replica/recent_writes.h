// The writes that this node stored lately.
//
// Alice puts "milk", and the answer is lost. Bob reads it, and replaces it with "eggs". Now the record has no
// trace of Alice's write id, so her retry would bring "milk" back. This memory tells the retry that it is
// one.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "server/core/base/time.h"
#include "server/core/message/message.h"

namespace gyre {

// Exact: it forgets the oldest writes first, and knows how far back it has all of them. It keeps the last
// kWritesMin, and beyond those all of the last kKept, up to kWritesMax.
//
// Many writes are added for one that is looked for. So adding only appends, and Find makes the index.
template <typename Write>
class Recent {
 public:
  static constexpr size_t kWritesMin = 1 << 17;
  static constexpr size_t kWritesMax = 1 << 22;
  static constexpr Duration kKept = Seconds(15);  // three times the SDK's default timeout

  // Nothing was stored before `now` in this life.
  void Begin(Instant now) { complete_since_ = now; }
  void Add(const Write& write, Instant now) {
    if (write.write_id.empty()) return;
    if (chunks_.empty() || chunks_.back().writes.size() == kChunkWrites) BeginChunk(now);
    chunks_.back().writes.push_back(write);
  }
  // The last one with that id. Null when it is not known, or not any more. Valid until the next Add.
  const Write* Find(const WriteId& id);
  // By the steady clock: every write that was stored after this is found.
  Instant complete_since() const { return complete_since_; }

 private:
  static constexpr size_t kChunkWrites = 1 << 15;

  struct Chunk {
    std::vector<Write> writes;
    std::vector<uint16_t> index;  // open addressing: places in `writes`, plus one
    size_t indexed = 0;           // of `writes`
    Instant full_at;
  };
  void BeginChunk(Instant now);

  std::deque<Chunk> chunks_;  // the oldest first
  Instant complete_since_;
};

// The dots of puts, at 40 bytes each.
using RecentWrites = Recent<NamedWrite>;
// The attempts that this node has accepted or answered, at 32 bytes each.
using RecentAttempts = Recent<peer::Attempt>;

}  // namespace gyre
