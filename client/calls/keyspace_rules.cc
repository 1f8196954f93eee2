// Client::RulesOf. It asks each time, because a keyspace may have been replaced since the last topology.
#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "client/base/callbacks.h"
#include "client/calls/handle.h"
#include "client/calls/retry.h"
#include "gyre/client.h"
#include "ring/rules.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr size_t kAskedForRulesMax = 8;  // nodes in one round

// The connection's own timeout may be longer than the call's.
absl::StatusOr<KeyspaceRules> AskRulesUntil(TimePoint deadline, Connection& connection, PeerId peer,
                                            const std::string& keyspace) {
  return WaitFor<absl::StatusOr<KeyspaceRules>>([&](const auto& done) {
    const auto first_only =
        [done, answered = std::make_shared<std::atomic<bool>>()](absl::StatusOr<KeyspaceRules> rules) {
          if (!answered->exchange(true)) done(std::move(rules));
        };
    connection.AskRules(peer, keyspace, first_only);
    connection.RunAt(deadline, [first_only, address = connection.AddressOf(peer)](Wake) {
      first_only(absl::DeadlineExceededError("node " + address + " did not answer in time"));
    });
  });
}

absl::StatusOr<KeyspaceRules> AskAnyForRules(TimePoint deadline, Connection& connection,
                                             const std::string& keyspace) {
  const Request like_a_scan = ScanRequest{.keyspace = keyspace};  // Any node will do.
  RetryPlan plan(CallKind::kRead);
  std::vector<PeerId> tried;
  while (connection.Now() < deadline) {
    const std::optional<PeerId> peer =
        tried.size() < kAskedForRulesMax ? connection.Pick(like_a_scan, tried) : std::nullopt;
    if (peer) {
      absl::StatusOr<KeyspaceRules> rules = AskRulesUntil(deadline, connection, *peer, keyspace);
      if (rules.ok() || plan.After(Fate::kNotSent, rules.status()) == NextStep::kFinish) return rules;
      tried.push_back(*peer);
      continue;
    }
    if (std::exchange(tried, {}).empty())
      return absl::UnavailableError("there is no node to ask: give at least one endpoint");
    if (plan.AfterRound() == NextStep::kFinish) return plan.Final();
    const TimePoint again = std::min(deadline, connection.Now() + plan.Delay(connection.Random()));
    if (WaitFor<Wake>([&](const auto& done) { connection.RunAt(again, done); }) == Wake::kStopped)
      return absl::CancelledError("the client's connection was shut down");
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
  if (allowed.count() <= 0 || allowed > std::chrono::hours(1))
    status.Update(absl::InvalidArgumentError("timeout must be positive and at most an hour"));
  if (!status.ok()) return status;
  return AskAnyForRules(handle_->connection->Now() + allowed, *handle_->connection, name);
}

}  // namespace sdk_v1
}  // namespace gyre
