// The steps of a read and of a write.
#include "client/http/calls.h"

#include <absl/hash/hash.h>
#include <memory>
#include <tuple>
#include <utility>

#include "client/calls/internal_write.h"
#include "client/gateway/strings.h"
#include "client/http/response.h"

namespace gyre::http {
namespace {

using gateway::Join;
using gateway::WriteOrder;
using std::chrono::milliseconds;
using Respond = std::function<void(HttpResponse)>;

absl::Status NeedsLinearizable(const KeyCall& call) {
  return absl::InvalidArgumentError(
      Join("If-Match and If-None-Match need a linearizable keyspace, and '", call.keyspace,
           "' is not one. To create one: gyre keyspace create NAME --conflict linearizable"));
}

void StartGet(CallEnv& env, KeyCall call, Respond respond) {
  const GetOptions options = {.keyspace = call.keyspace,
                              .r = call.replicas,
                              .context = call.context,
                              .timeout = call.timeout.value_or(env.default_timeout)};
  std::string key = call.key;
  env.client.AsyncGet(
      std::move(key), options,
      [call = std::move(call), respond = std::move(respond)](absl::StatusOr<GetResult> found) {
        if (!found.ok()) return respond(ResponseToFailure(call, found.status()));
        if (call.has_condition() && found->found() && found->version() == 0)
          return respond(Refusal(400, NeedsLinearizable(call)));
        respond(ResponseToGet(call, *std::move(found)));
      });
}

void StartList(CallEnv& env, const KeyCall& call, Respond respond) {
  const ScanOptions options = {.keyspace = call.keyspace,
                               .prefix = call.prefix,
                               .page_rows = call.limit,
                               .keys_only = call.keys_only,
                               .r = call.replicas,
                               .timeout = call.timeout.value_or(env.default_timeout)};
  env.client.AsyncScan(
      options, call.cursor, [call, respond = std::move(respond)](const absl::StatusOr<ScanPage>& page) {
        respond(page.ok() ? ResponseToList(call, *page) : ResponseToFailure(call, page.status()));
      });
}

// Equal adds are different requests, so they get no hash of the request.
WriteOrder::Write IdentityOf(const KeyCall& call, const HttpRequest& request) {
  const auto hash = [](const auto&... parts) {
    return absl::Hash<decltype(std::tie(parts...))>()(std::tie(parts...));
  };
  const uint64_t key = hash(call.keyspace, call.key);
  return {.key = key,
          .request = call.operation == Operation::kAdd ? 0
                                                       : hash(key, call.operation, request.body, call.context,
                                                              call.if_match, call.if_absent),
          .caller = request.caller};
}

// Its steps follow one another, on any threads.
class Write : public std::enable_shared_from_this<Write> {
 public:
  Write(CallEnv& env, KeyCall call, HttpRequest request, Respond respond)
      : env_(env),
        call_(std::move(call)),
        timeout_(call_.timeout.value_or(env.default_timeout)),
        deadline_(env.now() + timeout_),
        identity_(IdentityOf(call_, request)),
        value_(std::move(request.body)),
        respond_(std::move(respond)) {}

  // A write that starts just before its deadline would end with an unknown outcome.
  void Begin() {
    env_.order.Begin(identity_, deadline_ - timeout_ / 4,
                     [self = shared_from_this()](const WriteOrder::Turn& turn) { self->OnTurn(turn); });
  }

 private:
  void OnTurn(const WriteOrder::Turn& turn) {
    switch (turn.verdict) {
      case WriteOrder::Verdict::kSend:
        return Send(turn);
      case WriteOrder::Verdict::kCallerHasLeft:
        return respond_(Refusal(400, absl::CancelledError(gateway::kCallerHasLeft)));
      case WriteOrder::Verdict::kWaitedTooLong:
        return Fail(absl::UnavailableError(
            "an abandoned or unanswered write of this key is still under way, so this one was not started. "
            "Send it again"));
      case WriteOrder::Verdict::kTooMany:
        return Fail(absl::ResourceExhaustedError(
            Join(WriteOrder::kWritesMax, " writes of this key are under way; send fewer at a time")));
    }
  }

  void Send(const WriteOrder::Turn& turn) {
    const milliseconds left = std::chrono::ceil<milliseconds>(deadline_ - env_.now());
    if (left.count() <= 0) {
      env_.order.End(turn, WriteOrder::Outcome::kRefused);
      return Fail(
          absl::UnavailableError("the gateway could not start the write within its timeout. Send it again"));
    }
    const auto done = [self = shared_from_this(), turn](const auto& result) {
      self->EndTurn(turn, result.status());
      result.ok() ? self->respond_(ResponseToWrite(self->call_, *result)) : self->Fail(result.status());
    };
    const InternalWrite write = {.timestamp_floor_ms = turn.floor_ms};
    if (call_.operation == Operation::kAdd) {
      return write.StartAdd(env_.client, call_.key, call_.delta,
                            {.keyspace = call_.keyspace,
                             .ttl = call_.ttl,
                             .timeout = left,
                             .lowest = call_.lowest,
                             .highest = call_.highest},
                            done);
    }
    if (call_.operation == Operation::kDelete) {
      return write.StartDelete(env_.client, call_.key,
                               {.keyspace = call_.keyspace,
                                .w = call_.replicas,
                                .context = call_.context,
                                .timeout = left,
                                .if_version = call_.if_match},
                               done);
    }
    write.Start(env_.client, call_.key, std::move(value_),
                {.keyspace = call_.keyspace,
                 .w = call_.replicas,
                 .context = call_.context,
                 .ttl = call_.ttl,
                 .timeout = left,
                 .if_absent = call_.if_absent,
                 .if_version = call_.if_match,
                 .keep_expiry = call_.keep_expiry},
                done);
  }

  void EndTurn(const WriteOrder::Turn& turn, const absl::Status& status) {
    using enum WriteOrder::Outcome;
    env_.order.End(turn,
                   status.ok()              ? kApplied
                   : OutcomeUnknown(status) ? kUnknown
                                            : kRefused,
                   LateAttemptsOf(status));
  }

  void Fail(const absl::Status& status) {
    respond_(ResponseToFailure(call_, status, env_.order.IsInDoubt(identity_)));
  }

  CallEnv& env_;
  const KeyCall call_;
  const milliseconds timeout_;
  const std::chrono::steady_clock::time_point deadline_;
  const WriteOrder::Write identity_;
  std::string value_;
  const Respond respond_;
};

}  // namespace

void StartCall(CallEnv& env, KeyCall call, HttpRequest request, Respond respond) {
  if (call.operation == Operation::kGet) return StartGet(env, std::move(call), std::move(respond));
  if (call.operation == Operation::kList) return StartList(env, call, std::move(respond));
  std::make_shared<Write>(env, std::move(call), std::move(request), std::move(respond))->Begin();
}

}  // namespace gyre::http
