// The ranges that a rebalance gave this node after all their replicas had been given up.
//
// A full replica refuses an old value that it lacks, because it would have the value unless somebody had
// deleted it. That is no proof where it has fetched from nobody. An earlier replica may still offer the last
// copy there.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/core/layout/key_span.h"

namespace gyre {

struct Orphans {
  KeySpans spans;
  // Once the cut of all is above this, the earlier replicas have handed over, and deletes in these ranges may
  // be forgotten. The ranges are then like any others.
  Timestamp until_cut;
};

std::string EncodeOrphans(const Orphans& orphans);
// DATA_LOSS for anything that EncodeOrphans does not write.
absl::StatusOr<Orphans> DecodeOrphans(std::string_view bytes);

}  // namespace gyre
