// The state of this node's disk, and its round trip.
#include "server/core/heartbeat/self_check.h"

namespace gyre {
namespace {

// By then the timestamps that were reserved on disk have run out, so the node can coordinate no write.
constexpr Duration kStalledAfter = Seconds(1);
constexpr Duration kPausedAfter = Millis(1200);  // Rounds and heartbeats are a second apart.

}  // namespace

peer::Condition SelfCheck::Run(Instant now, const Replica& replica, Duration round_trip) {
  // After a pause of the whole process, the disk's answer may be the next input. The peers' last heartbeats
  // have waited, too, so they say nothing about the links.
  if (now - std::exchange(ran_at_, now) > kPausedAfter) {
    waiting_since_.reset();
    resumed_at_ = now;
  }
  return {CheckDisk(now, replica), now - resumed_at_ > kPausedAfter ? round_trip : Duration()};
}

peer::Condition::Disk SelfCheck::CheckDisk(Instant now, const Replica& replica) {
  using enum peer::Condition::Disk;
  if (!waiting_since_ && replica.awaits_disk()) waiting_since_ = now;
  stalled_ = stalled_ || (waiting_since_ && now - *waiting_since_ >= kStalledAfter);
  if (stalled_) return kStalled;
  if (!replica.disk().room_for_deletes().ok()) return kRefusesDeletes;
  return replica.disk().room().ok() ? kWorking : kRefusesPuts;
}

}  // namespace gyre
