// Which of the waiting calls go next.
#include "client/sdk/transport/send_queue.h"

#include <algorithm>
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

bool SendQueue::Ready() { return (HasNext(small_) || LargeMayGo()) && Room() > 0; }

void SendQueue::NoteTimedOut(const std::vector<Outstanding::Entry>& calls, TimePoint now) {
  if (!calls.empty()) limited_until_ = now + kLimitLasts;
  size_t waiting = outstanding_.sent_calls();
  for (const Outstanding::Entry& call : calls) {
    if (call.stream != 0) window_.NoteTimedOut(++waiting);
  }
}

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
  if (now >= limited_until_) window_.LiftLimit();
  const bool small = HasNext(small_);
  large_was_last_ = LargeMayGo() && !(small && large_was_last_);  // in turn
  Queue& queue = large_was_last_ ? large_ : small_;
  // With more than a node can do, the first in the line would always be the one that is too late when it is
  // answered, and all work in vain. So the last go first for as long as the first has little time left.
  const Outstanding::Entry& oldest = *outstanding_.Find(queue.front());
  const bool last_first = now - oldest.added_at > 2 * (oldest.last - now);
  std::vector<Outstanding::Id> batch;
  size_t bytes = 0;
  const size_t calls_max = std::min(kBatchRequestsMax, Room());
  while (HasNext(queue) && batch.size() < calls_max) {
    while (last_first && outstanding_.Find(queue.back()) == nullptr) queue.pop_back();
    const Outstanding::Id id = last_first ? queue.back() : queue.front();
    Outstanding::Entry& call = *outstanding_.Find(id);
    if (!batch.empty() && bytes + call.bytes > kBatchBytesMax) break;
    bytes += call.bytes;
    call.sequence = window_.NoteSent();
    batch.push_back(id);
    last_first ? queue.pop_back() : queue.pop_front();
  }
  return batch;
}

}  // namespace sdk_v1
}  // namespace gyre
