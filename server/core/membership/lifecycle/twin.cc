// Decides when another process of this node has ended.
#include "server/core/membership/lifecycle/twin.h"

namespace gyre {

bool Twin::Heard(Instant now, uint64_t generation, uint64_t heartbeat) {
  const Beat beat = {generation, heartbeat};
  if (!newest_ || beat > *newest_) {
    newest_ = beat;
    rose_at_ = now;
  }
  return now - rose_at_ >= kGoneAfter;
}

}  // namespace gyre
