// Issues the ids of a job's requests.
#pragma once

#include "server/core/base/request_id.h"

namespace gyre {

// The ids rise. Not thread-safe.
class OpSequence {
 public:
  explicit OpSequence(OpId first) : next_(first) {}
  OpId Next() { return next_++; }

 private:
  OpId next_;
};

}  // namespace gyre
