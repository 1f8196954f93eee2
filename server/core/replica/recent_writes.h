// The puts that this node stored lately, so that a retry of one whose value has been replaced since does not
// bring it back. In memory: what it forgets is a second put.
#pragma once

#include <cstdint>
#include <vector>

#include "storage/causal/record.h"

namespace gyre {

// Bounded: a later put takes the place of an earlier one, by chance. It holds most of what was stored in the
// last some seconds, at tens of thousands of puts a second; and retries come within seconds.
//
// Many are added for one that is looked for. So they lie in the order in which they came, and only a small
// table is written here and there: in one of 5 MiB each put would wait for memory.
class RecentWrites {
 public:
  void Add(const NamedWrite& write) {
    if (write.write_id.empty()) return;
    if (writes_.empty()) {
      writes_.resize(kPlaces);
      places_.resize(kPlaces);
    }
    writes_[next_] = write;
    places_[write.write_id.low % kPlaces] = next_;
    next_ = (next_ + 1) % kPlaces;
  }
  // Null when it is not known, or not any more.
  const NamedWrite* Find(const WriteId& id) const {
    if (writes_.empty() || id.empty()) return nullptr;
    const NamedWrite& write = writes_[places_[id.low % kPlaces]];
    return write.write_id == id ? &write : nullptr;
  }

 private:
  static constexpr uint32_t kPlaces = 1 << 17;  // 5.5 MiB

  std::vector<NamedWrite> writes_;  // a ring
  std::vector<uint32_t> places_;    // in it, by id
  uint32_t next_ = 0;
};

}  // namespace gyre
