// Which rows a node that fetches could not get, because its sources cannot read them.
//
// C refills from A and B, and A cannot read one leaf. C must not wait for A's rebuild, because that waits for
// C. So C does without A's leaf, if it has that leaf from B. Otherwise it does wait: A's rebuild may rescue
// the last copy of a row, and a full replica without that row would take it for deleted.
#pragma once

#include <cstdint>
#include <map>
#include <tuple>
#include <vector>

#include "ring/ring.h"
#include "server/core/layout/key_span.h"

namespace gyre {

class UnreadSpans {
 public:
  using Range = std::tuple<uint32_t, uint64_t, uint64_t>;  // keyspace, and the tokens (begin, end]

  // This node has all rows of the full replica `source` in `range`, except those in `unread`.
  void Note(const Range& range, NodeId source, std::vector<KeySpan> unread);
  void Forget(NodeId source);

  // Whether each key of the range could be read on some source.
  bool Covered(const Range& range) const;
  // The sources that could not read a part of the range; sorted.
  std::vector<NodeId> Damaged(const Range& range) const;

 private:
  std::map<Range, std::map<NodeId, std::vector<KeySpan>>> unread_;  // sorted and disjoint
};

}  // namespace gyre
