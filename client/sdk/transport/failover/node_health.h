// One record of each node's health, and the rank by which a call chooses its node.
//
// An attempt goes to the node with the best rank that its call has not tried yet. The best comes first:
//
//   rank          a node has it                                              until
//   kHealthy      if nothing below applies
//   kRefilling    if the cluster says so, except for linearizable calls      a topology says otherwise
//   kSuspect      if the cluster says so                                     the same
//   kDown         if the cluster says so                                     the same
//   kEjected      for reads or for writes, after it has failed one, or       it serves such a call
//                 answered slowly
//   kStalled      after a hang, once its session is open again               20 times the hang's length
//   kUnconnected  without a session, for a call that gave up on a connection its session opens
//   kUnreachable  after a broken session or a failed probe                   its session opens, or for 1 s
//                 after a hang, while it has no session                      as for kStalled
//
// If several rows apply, the last one counts. Each further failed probe doubles the pause of 1 s. No pause,
// also after a hang, exceeds 8 s. A node that is no replica of the key forwards the call.
//
// Among nodes of equal rank, the key's replicas come first. A linearizable call takes the first of those in
// the preference list. For any other call, cluster/routing.h prefers the replica that fills the batches.
//
// Reads and writes are ejected separately, because a node with a full disk still serves reads. It also
// answers probes, so only a call can show that it has recovered. After 1 s, the ejection is therefore ignored
// for one first attempt of a get or put, the *trial*. If that fails or is slow, the interval doubles, up to
// 8 s. Source: Envoy's outlier detection. Envoy waits for several errors, which would take too long at one
// call a second. Here one is enough, because a wrong ejection only changes the order of the nodes.
#pragma once

#include <absl/synchronization/mutex.h>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "client/sdk/transport/failover/retry_safety.h"
#include "ring/ring.h"

namespace gyre {
inline namespace sdk_v1 {

enum class Rank : uint8_t {
  kHealthy,
  kRefilling,
  kSuspect,
  kDown,
  kEjected,
  kStalled,
  kUnconnected,
  kUnreachable
};

enum class Access : uint8_t { kRead, kWrite };
inline Access AccessOf(const Request& request) {
  return IsWriteRequest(request) ? Access::kWrite : Access::kRead;
}

// What a rank depends on, besides the node.
struct CallTraits {
  Access access = Access::kRead;
  bool is_linearizable = false;
  bool may_be_trial = false;
  bool needs_session = false;
};

// Only the events below change a record. It reads no clock. Thread-safe, and it calls nothing while it holds
// its lock, so it may be called under any other.
class NodeHealth {
 public:
  static constexpr size_t kNodesMax = 2 * Ring::kMembersMax;  // Every PeerId is lower.
  static constexpr std::chrono::seconds kPauseFirst{1};
  static constexpr std::chrono::seconds kPauseMax{8};
  // A node keeps its interval for this long after its readmission, so one that fails on and off gets fewer
  // trials. An ejection also ends if no call has made the trial that has been due for this long.
  static constexpr std::chrono::seconds kMemory{60};

  // Without proof, the whole cluster may be at fault. So the last two eject at most a third of the members,
  // but one of two. Beyond that, they replace the oldest such ejection, if that has lasted for kPauseFirst.
  enum class Evidence : uint8_t { kServedElsewhere, kFailedAlone, kSlow };

  // `opinions` has the members that the cluster does not call healthy.
  void OnTopology(size_t members, const std::map<PeerId, Rank>& opinions);
  void OnSession(PeerId node, bool is_open);
  // `failures` counts the failed probes in a row, and is at least 1.
  void OnUnreachable(PeerId node, int failures, TimePoint now);
  void OnHang(PeerId node, TimePoint::duration silence, TimePoint now);
  void Eject(PeerId node, Access access, Evidence evidence, TimePoint now);
  void Readmit(PeerId node, Access access, TimePoint now);
  // For each attempt that is sent. Returns whether it is the node's trial.
  bool OnAttempt(PeerId node, Access access, TimePoint now);

  // Takes no lock for a healthy node.
  Rank RankOf(PeerId node, const CallTraits& call, TimePoint now) const;
  bool IsEjected(PeerId node, Access access, TimePoint now) const;
  bool has_several_members() const { return members_ >= 2; }
  // The nodes whose NodeEvent::avoided_for has changed since the last call, with its new value.
  std::vector<std::pair<PeerId, std::string_view>> TakeChanges(TimePoint now);

 private:
  struct Ejection {
    bool is_active = false;
    Evidence evidence = Evidence::kServedElsewhere;
    TimePoint::duration interval = kPauseFirst;
    TimePoint time = TimePoint::min();  // When the next trial is due, or when the node was readmitted.
    TimePoint begun_at;

    TimePoint ends_at() const { return is_active ? time + kMemory : TimePoint(); }
  };
  struct Record {
    Rank opinion = Rank::kHealthy;
    bool has_session = false;
    TimePoint unreachable_until;
    TimePoint stalled_until;
    std::array<Ejection, 2> ejections;  // by Access
    std::string_view reported;

    Ejection& ejection(Access access) { return ejections[static_cast<size_t>(access)]; }
  };

  // Applies `change` to the node's record under the lock.
  void Change(PeerId node, const auto& change);
  void Publish(PeerId node, const Record& record);
  bool MakeRoomForUnproven(Access access, TimePoint now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  static std::string_view ReasonOf(const Record& record, TimePoint now);

  // By PeerId: from when on the node is healthy, unless another event comes.
  std::vector<std::atomic<TimePoint>> healthy_from_ = std::vector<std::atomic<TimePoint>>(kNodesMax);
  std::atomic<size_t> members_ = 0;
  mutable absl::Mutex mutex_;
  mutable std::map<PeerId, Record> records_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace sdk_v1
}  // namespace gyre
