// Signs of life from the receiving end of each link.
#include "server/rpc/peer/link_beats.h"

#include "server/rpc/base/channel.h"

namespace gyre {

LinkBeats::LinkBeats() : thread_([this] { Loop(); }) {}

LinkBeats::~LinkBeats() {
  {
    const absl::MutexLock lock(&mutex_);
    stopping_ = true;
  }
  thread_.join();
}

void LinkBeats::Add(Link& link) {
  const absl::MutexLock lock(&mutex_);
  links_.insert(&link);
}

void LinkBeats::Remove(Link& link) {
  const absl::MutexLock lock(&mutex_);
  links_.erase(&link);
}

void LinkBeats::Loop() {
  const absl::MutexLock lock(&mutex_);
  while (!mutex_.AwaitWithTimeout(absl::Condition(&stopping_), absl::Milliseconds(kKeepaliveMs / 3))) {
    for (Link* const link : links_) link->Beat();
  }
}

}  // namespace gyre
