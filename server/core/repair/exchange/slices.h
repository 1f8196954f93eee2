// How anti-entropy splits a range of tokens, down to the leaves of the Merkle tree. Pure functions.
#pragma once

#include <algorithm>
#include <vector>

#include "server/core/message/message.h"

namespace gyre {

// The tokens of (begin, end] as a count, the whole ring as its largest value.
inline uint64_t WidthOf(const peer::Slice& slice) {
  const uint64_t width = slice.end.value - slice.begin.value;
  return width == 0 ? UINT64_MAX : width;
}

inline bool IsLeaf(const peer::Slice& slice) {
  // Rows lie in the order of tokens, so those on both sides of the last token are no leaf together.
  const bool wraps = slice.end < slice.begin && slice.begin != kLastToken;
  return WidthOf(slice) <= uint64_t{1} << peer::Slice::kLeafBits && !wraps;
}

// At most 17. It cuts at the edges of the tree's nodes, so that their sums can be compared as they are.
inline std::vector<peer::Slice> PartsOf(const peer::Slice& slice) {
  constexpr int kFanoutBits = 4;
  uint64_t left = WidthOf(slice);
  int bits = peer::Slice::kLeafBits;
  while (bits + kFanoutBits < 64 && left > uint64_t{1} << (bits + kFanoutBits)) bits += kFanoutBits;
  const uint64_t step = uint64_t{1} << bits;
  std::vector<peer::Slice> parts;
  for (uint64_t begin = slice.begin.value; left > 0;) {
    const uint64_t take = std::min(left, step - ((begin + 1) & (step - 1)));  // up to the node's last token
    parts.push_back({slice.keyspace, Token{begin}, Token{begin + take}});
    begin += take;
    left -= take;
  }
  parts.back().end = slice.end;  // the whole ring is one token wider than WidthOf can say
  return parts;
}

}  // namespace gyre
