// The name of one call in the logs of all nodes that work on it.
#pragma once

#include <cstdint>
#include <string>

#include "ring/token.h"

namespace gyre {

// Names an operation of one node in one life of it. Answers carry it back to the asker.
using OpId = uint64_t;

// Who coordinates the call, and its operation there: what each message that it leads to carries anyway.
struct RequestId {
  NodeId node;
  OpId op = 0;
  bool operator==(const RequestId&) const = default;
};
inline std::string ToString(const RequestId& id) { return ToString(id.node) + "-" + ToString(Token{id.op}); }

}  // namespace gyre
