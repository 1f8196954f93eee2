// Which of the waiting calls go next.
#include "client/transport/send_queue.h"

#include <cassert>

namespace gyre {
inline namespace sdk_v1 {

void SendQueue::Add(Outstanding::Id id) {
  (outstanding_.Find(id)->bytes <= kSmallBytes ? small_ : large_).push_back(id);
}

void SendQueue::Clear() {
  small_.clear();
  large_.clear();
}

bool SendQueue::HasNext(Queue& queue) {
  while (!queue.empty() && outstanding_.Find(queue.front()) == nullptr) queue.pop_front();
  return !queue.empty();
}

bool SendQueue::Ready() { return HasNext(small_) || LargeMayGo(); }

std::vector<Outstanding::Entry> SendQueue::Shed(TimePoint now) {
  std::vector<Outstanding::Entry> shed;
  while (HasNext(large_)) {
    const Outstanding::Entry& oldest = *outstanding_.Find(large_.front());
    if (now - oldest.added_at <= oldest.last - now) break;
    shed.push_back(outstanding_.Take(large_.front()));
    large_.pop_front();
  }
  return shed;
}

std::vector<Outstanding::Id> SendQueue::Take(TimePoint now) {
  assert(Ready());
  const bool small = HasNext(small_);
  large_was_last_ = LargeMayGo() && !(small && large_was_last_);  // in turn
  Queue& queue = large_was_last_ ? large_ : small_;
  // With more than a node can do, the first in the line would always be the one that is too late when it is
  // answered, and all work in vain. So the last go first for as long as the first has little time left.
  const Outstanding::Entry& oldest = *outstanding_.Find(queue.front());
  const bool last_first = now - oldest.added_at > 2 * (oldest.last - now);
  std::vector<Outstanding::Id> batch;
  size_t bytes = 0;
  while (HasNext(queue) && batch.size() < kBatchRequestsMax) {
    while (last_first && outstanding_.Find(queue.back()) == nullptr) queue.pop_back();
    const Outstanding::Id id = last_first ? queue.back() : queue.front();
    const size_t more = outstanding_.Find(id)->bytes;
    if (!batch.empty() && bytes + more > kBatchBytesMax) break;
    bytes += more;
    batch.push_back(id);
    last_first ? queue.pop_back() : queue.pop_front();
  }
  return batch;
}

}  // namespace sdk_v1
}  // namespace gyre
