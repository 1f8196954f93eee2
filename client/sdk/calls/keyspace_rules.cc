// Client::RulesOf. It asks each time, because a keyspace may have been replaced since the last topology.
#include <absl/synchronization/mutex.h>
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "client/sdk/base/callbacks.h"
#include "client/sdk/calls/handle.h"
#include "client/sdk/calls/retry.h"
#include "gyre/client.h"
#include "ring/rules.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr size_t kAskedForRulesMax = 8;  // nodes in one round

// The attempts of one call. One that is overdue may still succeed while a later one is waited for, so neither
// a hung nor a distant node makes a short call fail.
class RulesAttempts : public std::enable_shared_from_this<RulesAttempts> {
 public:
  // Returns a final answer to any attempt so far, or else the error of this one.
  absl::StatusOr<KeyspaceRules> Ask(Connection& connection, PeerId peer, const std::string& keyspace,
                                    TimePoint overdue_at) {
    const auto record = [self = shared_from_this(), attempt = Begin()](absl::StatusOr<KeyspaceRules> rules) {
      self->Record(attempt, std::move(rules));
    };
    connection.AskRules(peer, keyspace, record);
    connection.RunAt(overdue_at, [record, address = connection.AddressOf(peer)](Wake) {
      record(absl::DeadlineExceededError("node " + address + " did not answer in time"));
    });
    return AwaitResult();
  }

  // Waits until `time`, unless a final answer arrives first.
  std::optional<absl::StatusOr<KeyspaceRules>> Pause(Connection& connection, TimePoint time) {
    connection.RunAt(time, [self = shared_from_this(), attempt = Begin()](Wake wake) {
      self->Record(attempt, wake == Wake::kStopped
                                ? absl::CancelledError("the client's connection was shut down")
                                : absl::DeadlineExceededError("the pause is over"));
    });
    absl::StatusOr<KeyspaceRules> result = AwaitResult();
    if (absl::IsDeadlineExceeded(result.status())) return std::nullopt;
    return result;
  }

 private:
  absl::StatusOr<KeyspaceRules> AwaitResult() {
    const absl::MutexLock lock(&mutex_);
    mutex_.Await(absl::Condition(&ended_));
    return result_;
  }

  int Begin() {
    const absl::MutexLock lock(&mutex_);
    ended_ = final_;
    return ++attempts_;
  }

  void Record(int attempt, absl::StatusOr<KeyspaceRules> rules) {
    const absl::MutexLock lock(&mutex_);
    const bool is_final =
        rules.ok() || RetryPlan(CallKind::kRead).After(Fate::kNotSent, rules.status()) == NextStep::kFinish;
    if (final_ || (!is_final && (ended_ || attempt != attempts_))) return;
    result_ = std::move(rules);
    ended_ = true;
    final_ = is_final;
  }

  absl::Mutex mutex_;
  int attempts_ ABSL_GUARDED_BY(mutex_) = 0;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;  // whether the newest attempt has a result
  bool final_ ABSL_GUARDED_BY(mutex_) = false;  // whether that result ends the call
  absl::StatusOr<KeyspaceRules> result_ ABSL_GUARDED_BY(mutex_);
};

absl::StatusOr<KeyspaceRules> AskAnyForRules(TimePoint::duration timeout, Connection& connection,
                                             const std::string& keyspace) {
  const TimePoint deadline = connection.Now() + timeout;
  const auto attempts = std::make_shared<RulesAttempts>();
  const Request like_a_scan = ScanRequest{.keyspace = keyspace};  // Any node will do.
  RetryPlan plan(CallKind::kRead);
  std::vector<PeerId> tried;
  while (connection.Now() < deadline) {
    const std::optional<PeerId> peer =
        tried.size() < kAskedForRulesMax ? connection.Pick(like_a_scan, tried) : std::nullopt;
    if (peer) {
      absl::StatusOr<KeyspaceRules> rules =
          attempts->Ask(connection, *peer, keyspace, std::min(deadline, connection.Now() + timeout / 4));
      if (rules.ok() || plan.After(Fate::kNotSent, rules.status()) == NextStep::kFinish) return rules;
      tried.push_back(*peer);
      continue;
    }
    if (std::exchange(tried, {}).empty())
      return absl::UnavailableError("there is no node to ask: give at least one endpoint");
    if (plan.AfterRound() == NextStep::kFinish) return plan.Final();
    const TimePoint again = std::min(deadline, connection.Now() + plan.Delay(connection.Random()));
    if (auto answer = attempts->Pause(connection, again)) return *std::move(answer);
  }
  return plan.AtDeadline();
}

}  // namespace

absl::StatusOr<KeyspaceRules> Client::RulesOf(const std::string& keyspace,
                                              std::optional<std::chrono::milliseconds> timeout) {
  std::string name = keyspace.empty() ? keyspace_ : keyspace;
  if (name.empty()) name = "default";
  const std::chrono::milliseconds allowed = timeout.value_or(timeout_);
  absl::Status status = MayBlock();
  status.Update(InItsProcess(handle_->forks));
  status.Update(rules::CheckKeyspace(name, {}, /*ttl_ms=*/0));
  status.Update(CheckTimeout(allowed));
  if (!status.ok()) return status;
  return AskAnyForRules(allowed, *handle_->connection, name);
}

}  // namespace sdk_v1
}  // namespace gyre
