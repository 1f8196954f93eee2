// The one way in for calls of clients, whether they come one by one or on a session.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "server/entry/admission.h"
#include "server/entry/calls.h"
#include "server/entry/pause_meter.h"
#include "server/entry/rpc_counters.h"
#include "server/entry/shares.h"
#include "server/lane/cluster_state.h"
#include "server/security/permissions.h"

namespace gyre {

inline constexpr int64_t kTimeoutMsMax = int64_t{10} * 60 * 1000;

// How long the node works on a call: a little less than its client waits, so that the answer still arrives
// in time. 0 or less stands for 5 s, and a longer time is cut to `timeout_ms_max`.
Duration ServerTimeout(int64_t client_timeout_ms, int64_t timeout_ms_max = kTimeoutMsMax);

// Thread-safe.
class Entry {
 public:
  struct Caller {
    uint64_t waiter = 0;             // its number in Calls
    const Rights* rights = nullptr;  // nullptr: it may do everything
    Admission::Account& account;
    std::string name = {};  // from its certificate; empty without TLS
    bool is_admin = false;
    std::function<AuditRecord()> identify = [] { return AuditRecord(); };  // fills in caller and address
  };
  using Request = Shares::Request;
  // Tells the waiter what each request costs, before any is answered. The waiter gives that back by
  // Shares::Answered. Returns the place of the first request, after which the others follow; nullopt if
  // the waiter takes no more answers, and then nothing is submitted.
  using Expect = absl::FunctionRef<std::optional<uint32_t>(std::span<const Shares::Charge> charges)>;

  // All of these must outlive this.
  Entry(Clock& clock, const ClusterState& state, Admission& admission, Calls& calls, RpcCounters& counters)
      : clock_(clock), state_(state), admission_(admission), calls_(calls), counters_(counters) {}

  // The waiter is told one result for each request, perhaps before this returns. A call that the caller has
  // no right to make ends with PERMISSION_DENIED. REQUIRES: the waiter's lock is not held.
  void Submit(const Caller& caller, std::vector<Request> requests, Expect expect);

  // Refuses calls that have waited too long for memory. To be called some times a second.
  void Tick();

  // The part of its timeout that a call which is read now may have spent in the sockets of this paused node.
  // It is zero for a call that does no harm when it begins late.
  Duration TimeLostInPauses(const Call& call, Instant now) const;

  Shares& shares() { return shares_; }
  PauseMeter& pauses() { return pauses_; }

  // How far the node's stop has got.
  enum class Stage : uint8_t {
    kServing,
    kStopping,  // clients are told to go elsewhere, but still served
    kRefusing,  // new calls get UNAVAILABLE, and have no effect
    kClosed,    // sessions take no more calls, and end when they have answered the rest
  };
  Stage stage() const { return stage_; }
  // Tells the waiters. REQUIRES: no waiter's lock is held.
  void Reach(Stage stage);

 private:
  void CheckAndAudit(const Caller& caller, std::span<Request> requests);
  absl::Status DeductPauses(Request& request, Instant now) const;

  Clock& clock_;
  const ClusterState& state_;
  Admission& admission_;
  Calls& calls_;
  RpcCounters& counters_;
  Shares shares_{clock_, state_, admission_, calls_};
  PauseMeter pauses_;
  std::atomic<Stage> stage_ = Stage::kServing;
};

}  // namespace gyre
