// The retry loop: attempts, waits and the end of a call.
#include "client/sdk/calls/call.h"

#include <algorithm>
#include <cassert>
#include <cstring>
#include <functional>
#include <string>
#include <utility>

#include "client/sdk/base/callbacks.h"
#include "client/sdk/transport/failover/client_statistics.h"
#include "client/sdk/transport/found.h"
#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;

absl::Status WrongFirstSentAt(uint64_t now_ms) {
  return absl::UnknownError(
      "outcome unknown: the time of this write's first attempt (first_sent_at_ms) is too old or too new, so "
      "the nodes cannot tell "
      "whether an earlier attempt took effect. The cluster's time is " +
      std::to_string(now_ms) + " ms; check this machine's clock");
}

std::string_view NameOfKind(const Request& request) {
  struct Names {
    std::string_view operator()(const PutRequest& put) const { return put.delta ? "add" : "put"; }
    std::string_view operator()(const GetRequest&) const { return "get"; }
    std::string_view operator()(const DeleteRequest&) const { return "delete"; }
    std::string_view operator()(const ScanRequest& scan) const { return scan.range ? "range" : "scan"; }
  };
  return std::visit(Names(), request);
}

void IfWrite(auto& request, auto visit) {
  if (auto* put = std::get_if<PutRequest>(&request)) visit(*put);
  if (auto* del = std::get_if<DeleteRequest>(&request)) visit(*del);
}

}  // namespace

std::string NewWriteId(Connection& connection) {
  const uint64_t words[2] = {connection.Random(), connection.Random()};
  std::string id(sizeof(words), '\0');
  std::memcpy(id.data(), words, sizeof(words));
  return id;
}

Call::Call(std::shared_ptr<Connection> connection, Request request, Settings settings)
    : connection_(std::move(connection)),
      request_(std::move(request)),
      settings_(std::move(settings)),
      ticket_(settings_.tracker),
      plan_(settings_.kind) {
  assert(settings_.timeout.count() > 0);
  IfWrite(request_, [&](auto& write) {
    if (write.write_id.empty()) write.write_id = NewWriteId(*connection_);
    stamp_is_given_ = write.stamp_ms != 0;
    resumed_without_stamp_ = write.retry && !stamp_is_given_;
  });
  deadline_ = connection_->Now() + settings_.timeout;
  history().given_floor_ms = settings_.timestamp_floor_ms;
  if (settings_.not_first) tried_.push_back(*settings_.not_first);
}

void Call::Start() { AttemptElsewhere(); }

// Asked after an attempt, for the first one brings the topology.
bool Call::IsExactWrite() const {
  bool exact = IsConditionalWrite(request_);
  IfWrite(request_, [&](const auto& write) { exact = exact || connection_->IsLinearizable(write.keyspace); });
  return exact;
}

// A node that loses the link to a write's coordinator answers UNKNOWN, and has no acknowledgements to report.
bool Call::WasLostByForwarder(const AttemptResult& result) {
  return absl::IsUnknown(result.status) && !AcknowledgementsOf(result.status) && !plan_.may_have_effect() &&
         MayRepeatWrite();
}

// A write that another process has begun is safe to repeat only if the nodes can tell whether they forgot it.
bool Call::MayRepeatWrite() {
  return (first_attempt_ || (stamp_is_given_ && IsExactWrite())) && IsRepeatable(history().safety);
}

bool Call::IsAlmostOver() const { return deadline_ - connection_->Now() < settings_.timeout / 8; }

// For a node's fault that would end the call. Takes from the budget if it returns true. REQUIRES: `tried_`
// includes that node.
bool Call::MayRetryAfterFault(const absl::Status& status) {
  ClientStatistics* const statistics = history().statistics;
  if (statistics == nullptr || retries_after_faults_ == kRetriesAfterFaultsMax) return false;
  const bool is_safe = ReasonOf(status) == Reason::kDiskFull || (absl::IsUnknown(status) && MayRepeatWrite());
  // An error just before the deadline is the node's own timeout, which suggests overload.
  if (!is_safe || IsAlmostOver()) return false;
  if (!connection_->Pick(request_, tried_)) return false;
  // Trials are rare anyway, and would use up the budget of a client that makes few calls.
  return history().is_trial || statistics->budget.Spend(FailoverBudget::kReservedForHangs);
}

void Call::JudgeNodes(bool served) {
  if ((faults_.empty() && !history().is_trial) || history().statistics == nullptr) return;
  NodeHealth& health = history().statistics->health;
  const TimePoint now = connection_->Now();
  if (!served) return faults_.Failed(AccessOf(request_), now, health);
  // Only the preferred node gets trials. Another one proves itself by serving a retry.
  if (!std::holds_alternative<DeleteRequest>(request_) && !history().was_slow)
    health.Readmit(peer_, AccessOf(request_), now);
  faults_.Served(peer_, AccessOf(request_), now, health);
}

// The attempt has missed its timestamp limit, and changed nothing. Its node responds, so it gets the next
// one.
void Call::Resend(const absl::Status& status, uint64_t needed_ms) {
  history().NoteRefused(needed_ms);
  // To programs, Reason::kTooLate means that their own not_after_ms has passed.
  plan_.After(Fate::kAnswered, WithAcknowledgements(absl::UnavailableError(status.message()),
                                                    AcknowledgementsOf(status).value_or(Acknowledgements{})));
  history().refusals == 1 ? Attempt(peer_) : Later(NextStep::kSameNode);
}

void Call::Done(AttemptResult result) {
  slow_request_ = std::move(result.slow_request);
  Tell(&Observer::OnAttempt, result.status, attempt_begun_);
  if (result.fate == Fate::kAnswered && result.status.ok()) return Conclude(std::move(result.reply));
  if (result.refusal && !absl::IsUnavailable(result.status)) {  // the last word on all attempts
    if (absl::IsAborted(result.status) && resumed_without_stamp_) {
      return End(absl::UnknownError(
          "outcome unknown: the condition does not hold now, but an earlier attempt of this put may be the "
          "cause. Read the key; set first_sent_at_ms next time, so that the nodes can tell"));
    }
    if (absl::IsAborted(result.status))
      result.status.SetPayload(kVersionPayload, absl::Cord(std::to_string(result.refusal->version)));
    if (const auto* const found = std::get_if<GetResult>(&result.reply))
      AttachValueFound(*found, result.status);
    return End(std::move(result.status));
  }
  if (result.refusal && ReasonOf(result.status) == Reason::kTooLate)
    return Resend(result.status, result.refusal->stamp_ms);
  if (result.refusal && stamp_is_given_) return End(WrongFirstSentAt(result.refusal->stamp_ms));
  if (result.refusal) connection_->CorrectStamp(result.refusal->stamp_ms);
  if (result.refusal || IsExactWrite()) plan_.Exact();
  if (IsRepeatable(history().safety)) plan_.Repeatable();
  const bool is_fault = IsNodeFault(result);
  if (is_fault) faults_.Add(peer_, history().is_excused);
  if (WasLostByForwarder(result)) {
    result.fate = Fate::kLost;
    // Given half of the time, a forwarder with working links would have found another coordinator.
    if (IsAlmostOver() && deadline_ - attempt_begun_ >= settings_.timeout / 2)
      faults_.Add(peer_, history().is_excused);
  }
  if (result.fate == Fate::kLost) history().NoteLost();
  const NextStep next = plan_.After(result.fate, result.status);
  if (next == NextStep::kSameNode) return Later(next);
  tried_.push_back(peer_);
  if (next == NextStep::kFinish) {
    if (!is_fault || result.fate != Fate::kAnswered || !MayRetryAfterFault(result.status))
      return End(plan_.Final());
    ++retries_after_faults_;
    if (absl::IsUnknown(result.status)) history().NoteLost();
    plan_.GoOnElsewhere();
    return Later(NextStep::kOtherNode);
  }
  // A node that could not be reached costs no wait.
  if (result.fate == Fate::kNotSent) return AttemptElsewhere();
  Later(next);
}

void Call::Attempt(PeerId peer) {
  const TimePoint now = connection_->Now();
  if (now >= deadline_) return End(plan_.AtDeadline());
  IfWrite(request_, [&](auto& write) {
    // Also to the same node: its process may be another by now, and it may forward to any coordinator.
    if (plan_.may_have_effect()) write.retry = true;
    if (!write.retry) first_attempt_ = now;
    if (const uint64_t sent_ms = std::exchange(history().stamp_ms, 0); sent_ms != 0) write.stamp_ms = sent_ms;
    history().may_stamp = !plan_.may_have_effect() && !stamp_is_given_;
    if (history().may_stamp) write.stamp_ms = connection_->Stamp();
  });
  // Any time makes the retry a plain put. Nodes that do not order writes replace only what is older.
  if (auto* const put = std::get_if<PutRequest>(&request_); put != nullptr && put->retry && first_attempt_)
    put->begun_ms = std::max<uint64_t>(std::min(put->stamp_ms, connection_->NodeTimeAt(*first_attempt_)), 1);
  peer_ = peer;
  ++attempts_;
  attempt_begun_ = now;
  if (asked_.size() == kAskedMax) asked_.erase(asked_.begin());
  asked_.push_back(peer);
  // Rounded up, so that the node is never told 0, which means something else.
  const milliseconds left = std::chrono::ceil<milliseconds>(deadline_ - now);
  const milliseconds attempt = RetryPlan::AttemptTimeout(settings_.kind, settings_.timeout);
  connection_->Send(peer, shared_from_this(),
                    {.deadline = std::min(deadline_, now + attempt), .time_allowed = left});
}

void Call::AttemptElsewhere() {
  std::optional<PeerId> peer;
  if (tried_.size() < kRoundMax) peer = connection_->Pick(request_, tried_);
  if (peer) return Attempt(*peer);
  if (tried_.empty())
    return End(absl::UnavailableError("there is no node to ask: give at least one endpoint"));
  tried_.clear();
  if (plan_.AfterRound() == NextStep::kFinish) return End(plan_.Final());
  Later(NextStep::kOtherNode);
}

void Call::Later(NextStep next) {
  const TimePoint after_backoff = connection_->Now() + plan_.Delay(connection_->Random());
  const TimePoint time = std::min(deadline_, std::max(after_backoff, history().retry_at()));
  connection_->RunAt(time, [self = shared_from_this(), next](Wake wake) {
    if (wake == Wake::kStopped) {
      self->plan_.After(Fate::kNotSent, absl::CancelledError("the client was destroyed"));
      return self->End(self->plan_.Final());
    }
    // An attempt that runs out of time would turn a refusal into an unknown outcome.
    const bool keeps_refusal = self->plan_.is_refused_write() && self->IsAlmostOver();
    if (keeps_refusal || self->connection_->Now() >= self->deadline_)
      return self->End(self->plan_.AtDeadline());
    if (next == NextStep::kSameNode) return self->Attempt(self->peer_);
    self->AttemptElsewhere();
  });
}

void Call::End(absl::Status status) {
  assert(!status.ok());
  std::string asked;
  for (const PeerId peer : asked_) {
    if (!asked.empty()) asked += ',';
    asked += connection_->AddressOf(peer);
  }
  if (!asked.empty()) status.SetPayload(kAskedPayload, absl::Cord(asked));
  if (history().limit_ms != 0 && OutcomeUnknown(status)) {
    history().NoteLost();
    const auto left = std::chrono::ceil<milliseconds>(history().floor_at - connection_->Now());
    status.SetPayload(kLateAttemptsPayload,
                      absl::Cord(std::to_string(history().floor_ms) + " " + std::to_string(left.count())));
  }
  Conclude(std::move(status));
}

void Call::Conclude(absl::StatusOr<Reply> reply) {
  // A condition that does not hold is a result, too.
  JudgeNodes(/*served=*/reply.ok() || absl::IsAborted(reply.status()));
  ticket_.End([&] {
    if (!settings_.races) TellEnd(reply.status(), deadline_ - settings_.timeout);
    Finish(std::move(reply));
  });
}

void Call::TellEnd(const absl::Status& status, TimePoint begun) const {
  Tell(&Observer::OnCall, status, begun);
}

void Call::Tell(void (Observer::*method)(const CallEvent&), const absl::Status& status,
                TimePoint begun) const {
  Observer* const observer = settings_.tracker->observer();
  if (observer == nullptr) return;
  const std::string node = attempts_ == 0 ? std::string() : connection_->AddressOf(peer());
  const CallEvent event = {
      .kind = NameOfKind(request_),
      .keyspace = std::visit([](const auto& each) -> std::string_view { return each.keyspace; }, request_),
      .node = node,
      .time = connection_->Now() - begun,
      .status = status,
      .attempts = attempts_,
      .slow_request = slow_request_};
  CallProgram(std::bind_front(method, observer), event);
}

}  // namespace sdk_v1
}  // namespace gyre
