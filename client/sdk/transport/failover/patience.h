// How long a node gets for the calls that it has. Internal to the SDK.
#pragma once

#include <algorithm>

#include "client/sdk/transport/failover/outstanding.h"

namespace gyre {
inline namespace sdk_v1 {

// To ask another node in place of a busy one would make all of them busier: each attempt of a put writes the
// whole value again. So who answers others gets more time, up to the end of the call. But a call that was
// passed over, while later ones of its kind were answered, is not late for the load. Not thread-safe; no
// clock.
class Patience {
 public:
  void NoteAnswered(const Outstanding::Entry& entry) {
    TimePoint& latest = answered_[Kind(entry)];
    latest = std::max(latest, entry.sent_at);
  }

  // Whether an attempt whose time is up gets more: then its deadline is a new one. `heard_at`: when the node
  // answered anybody last.
  bool Grant(Outstanding::Entry& entry, TimePoint heard_at, TimePoint now) const {
    if (entry.stream != 0 && answered_[Kind(entry)] > entry.sent_at + entry.patience) return false;
    const TimePoint until = std::min(entry.last, heard_at + entry.patience);
    if (until <= now) return false;
    entry.options.deadline = until;
    return true;
  }

 private:
  static size_t Kind(const Outstanding::Entry& entry) {
    return IsWriteRequest(entry.exchange->request()) ? 1 : 0;
  }

  TimePoint answered_[2];  // of reads and writes, when the latest that was answered had been sent
};

}  // namespace sdk_v1
}  // namespace gyre
