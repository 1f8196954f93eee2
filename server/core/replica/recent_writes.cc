// Chunks of writes in the order in which they came, each with a hash table that is filled when it is needed.
#include "server/core/replica/recent_writes.h"

#include <absl/hash/hash.h>
#include <utility>

namespace gyre {

template <typename Write>
void Recent<Write>::BeginChunk(Instant now) {
  if (!chunks_.empty()) chunks_.back().full_at = now;
  std::vector<Write> room;
  while (chunks_.size() * kChunkWrites > kWritesMin &&
         (now - chunks_.front().full_at > kKept || chunks_.size() * kChunkWrites >= kWritesMax)) {
    // A client's clock may be somewhat ahead, which makes its write seem younger.
    complete_since_ = chunks_.front().full_at + Seconds(1);
    room = std::move(chunks_.front().writes);
    chunks_.pop_front();
  }
  room.clear();
  chunks_.emplace_back().writes = std::move(room);
}

template <typename Write>
const Write* Recent<Write>::Find(const WriteId& id) {
  if (id.empty()) return nullptr;
  constexpr size_t kSlots = 2 * kChunkWrites;
  // The slot that has the id, or the empty one where it belongs.
  const auto slot_of = [](Chunk& chunk, const WriteId& wanted) -> uint16_t& {
    size_t slot = absl::HashOf(wanted.high, wanted.low) % kSlots;
    while (chunk.index[slot] != 0 && chunk.writes[chunk.index[slot] - 1].write_id != wanted)
      slot = (slot + 1) % kSlots;
    return chunk.index[slot];
  };
  for (auto chunk = chunks_.rbegin(); chunk != chunks_.rend(); ++chunk) {
    chunk->index.resize(kSlots);
    for (; chunk->indexed < chunk->writes.size(); ++chunk->indexed)
      slot_of(*chunk, chunk->writes[chunk->indexed].write_id) = static_cast<uint16_t>(chunk->indexed + 1);
    if (const uint16_t place = slot_of(*chunk, id); place != 0) return &chunk->writes[place - 1];
  }
  return nullptr;
}

template class Recent<NamedWrite>;
template class Recent<peer::Attempt>;

}  // namespace gyre
