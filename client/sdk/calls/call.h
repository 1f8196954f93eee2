// One call from its first attempt to its answer: the retry loop above a Connection. Internal to the SDK.
#pragma once

#include <absl/status/statusor.h>
#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <vector>

#include "client/sdk/calls/retry.h"
#include "client/sdk/calls/tracker.h"
#include "client/sdk/transport/failover/attempt_history.h"
#include "client/sdk/transport/failover/call_faults.h"

namespace gyre {
inline namespace sdk_v1 {

// 16 random bytes.
std::string NewWriteId(Connection& connection);

// The payload of a status that names the nodes which were asked, joined by commas.
inline constexpr char kAskedPayload[] = "gyre/asked";
inline constexpr char kVersionPayload[] = "gyre/version";             // decimal
inline constexpr char kLateAttemptsPayload[] = "gyre/late-attempts";  // the two numbers of LateAttempts

// Threads: attempts follow one another, so no two threads are ever inside one Call.
class Call : public ExchangeWithHistory, public std::enable_shared_from_this<Call> {
 public:
  struct Settings {
    CallKind kind = CallKind::kRead;
    std::chrono::milliseconds timeout{0};
    std::optional<PeerId> not_first;  // of the first round: this node is asked already
    std::shared_ptr<Tracker> tracker;
    bool races = false;               // with another for one answer: whoever started both calls TellEnd
    uint64_t timestamp_floor_ms = 0;  // See InternalWrite.
  };
  // A write that has no write id is given one here.
  Call(std::shared_ptr<Connection> connection, Request request, Settings settings);

  // Makes the first attempt. To be called once.
  void Start();

  const Request& request() const override { return request_; }
  void Done(AttemptResult result) override;

  // The node that is, or was last, asked. Any thread.
  PeerId peer() const { return peer_.load(std::memory_order_relaxed); }
  // Tells the observer the result of the program's call, which began at `begun`. REQUIRES: no attempt is
  // outstanding.
  void TellEnd(const absl::Status& status, TimePoint begun) const;

 protected:
  // Called exactly once.
  virtual void Finish(absl::StatusOr<Reply> reply) = 0;

 private:
  // Nodes tried in one round; also bounds how deep refused attempts nest.
  static constexpr size_t kRoundMax = 8;
  static constexpr size_t kAskedMax = 8;
  static constexpr uint8_t kRetriesAfterFaultsMax = 2;  // enough for all of three replicas

  bool IsExactWrite() const;
  bool MayRepeatWrite();
  bool WasLostByForwarder(const AttemptResult& result);
  bool IsAlmostOver() const;
  bool MayRetryAfterFault(const absl::Status& status);
  void JudgeNodes(bool served);
  void Resend(const absl::Status& status, uint64_t needed_ms);
  void Attempt(PeerId peer);
  void AttemptElsewhere();
  void Later(NextStep next);
  void End(absl::Status status);
  void Conclude(absl::StatusOr<Reply> reply);
  void Tell(void (Observer::*method)(const CallEvent&), const absl::Status& status, TimePoint begun) const;

  const std::shared_ptr<Connection> connection_;
  Request request_;
  const Settings settings_;
  Tracker::Ticket ticket_;
  RetryPlan plan_;
  bool stamp_is_given_ = false;  // by the program, so it cannot be corrected
  // Its stamp is of now, although an earlier run of the program may have sent it long ago.
  bool resumed_without_stamp_ = false;
  // Of the first attempt that may have had an effect. nullopt: an earlier run of the program made that.
  std::optional<TimePoint> first_attempt_;
  TimePoint deadline_;
  uint32_t attempts_ = 0;
  uint8_t retries_after_faults_ = 0;
  CallFaults faults_;
  TimePoint attempt_begun_;
  std::string slow_request_;  // of the last attempt
  std::atomic<PeerId> peer_{0};
  std::vector<PeerId> asked_;  // the last kAskedMax
  std::vector<PeerId> tried_;  // in this round
};

}  // namespace sdk_v1
}  // namespace gyre
