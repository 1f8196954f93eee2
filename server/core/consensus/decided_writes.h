// The writes that this node had decided lately. A busy row forgets one within milliseconds; a retry whose
// answer was lost mostly comes back to the same coordinator, and is told from here.
#pragma once

#include <string_view>
#include <vector>

#include "ring/token.h"
#include "storage/format/register_codec.h"

namespace gyre {

// Bounded: a later write takes the place of an earlier one, by chance.
class DecidedWrites {
 public:
  void Add(std::string_view row_key, const WriteId& id, const WriteOutcome& outcome) {
    writes_.resize(kPlaces);
    writes_[id.low % kPlaces] = {TokenOf(row_key), id, outcome};
  }

  // nullptr when it is not known, or not any more.
  const WriteOutcome* Find(std::string_view row_key, const WriteId& id) const {
    if (writes_.empty()) return nullptr;
    const Write& write = writes_[id.low % kPlaces];
    return write.id == id && write.row == TokenOf(row_key) ? &write.outcome : nullptr;
  }

 private:
  static constexpr size_t kPlaces = 1 << 16;  // 3 MiB
  struct Write {
    Token row;
    WriteId id;
    WriteOutcome outcome;
  };
  std::vector<Write> writes_;
};

}  // namespace gyre
