// The outcomes of the writes that this node has decided recently.
//
// A row lists only its last 64 writes, so a busy key forgets a write within milliseconds. But if the reply is
// lost, the retry usually reaches the same coordinator, which can then answer it from this table.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "ring/token.h"
#include "storage/format/register_codec.h"

namespace gyre {

// The table has a fixed size, and a later write may take the place of an earlier one.
class DecidedWrites {
 public:
  struct Write {
    Token row;
    WriteId id;
    WriteOutcome outcome;
    std::optional<uint64_t> expires_ms;  // of the version that it made
  };

  void Add(std::string_view row_key, const WriteId& id, const WriteOutcome& outcome,
           std::optional<uint64_t> expires_ms) {
    writes_.resize(kPlaces);
    writes_[id.low % kPlaces] = {TokenOf(row_key), id, outcome, expires_ms};
  }

  // nullptr when it is not known, or not any more.
  const Write* Find(std::string_view row_key, const WriteId& id) const {
    if (writes_.empty()) return nullptr;
    const Write& write = writes_[id.low % kPlaces];
    return write.id == id && write.row == TokenOf(row_key) ? &write : nullptr;
  }

 private:
  static constexpr size_t kPlaces = 1 << 16;  // 4 MiB
  std::vector<Write> writes_;
};

}  // namespace gyre
