// The steps of a read and of a write.
#include "client/gateways/http/calls.h"

#include <absl/hash/hash.h>
#include <memory>
#include <tuple>
#include <utility>

#include "client/gateways/base/strings.h"
#include "client/gateways/http/response.h"
#include "client/sdk/calls/internal_write.h"

namespace gyre::http {
namespace {

using gateway::Join;
using gateway::WriteOrder;
using std::chrono::milliseconds;
using Respond = std::function<void(HttpResponse)>;

void StartGet(CallEnv& env, KeyCall call, Respond respond) {
  const GetOptions options = {.keyspace = call.keyspace,
                              .r = call.r,
                              .strict = call.strict,
                              .context = call.context,
                              .timeout = call.timeout.value_or(env.default_timeout)};
  std::string key = call.key;
  env.client.AsyncGet(
      std::move(key), options,
      [call = std::move(call), respond = std::move(respond)](absl::StatusOr<GetResult> found) {
        respond(found.ok() ? ResponseToGet(call, *std::move(found))
                           : ResponseToFailure(call, found.status()));
      });
}

void StartList(CallEnv& env, const KeyCall& call, Respond respond) {
  const milliseconds timeout = call.timeout.value_or(env.default_timeout);
  const auto done = [call, respond = std::move(respond)](const absl::StatusOr<ScanPage>& page) {
    respond(page.ok() ? ResponseToList(call, *page) : ResponseToFailure(call, page.status()));
  };
  if (call.from.empty() && call.to.empty() && !call.reverse) {
    return env.client.AsyncScan({.keyspace = call.keyspace,
                                 .prefix = call.prefix,
                                 .page_rows = call.limit,
                                 .keys_only = call.keys_only,
                                 .r = call.r,
                                 .timeout = timeout},
                                call.cursor, done);
  }
  env.client.AsyncRange({.keyspace = call.keyspace,
                         .prefix = call.prefix,
                         .from = call.from,
                         .to = call.to,
                         .limit = call.limit,
                         .reverse = call.reverse,
                         .keys_only = call.keys_only,
                         .r = call.r,
                         .timeout = timeout},
                        call.cursor, done);
}

std::optional<uint64_t> FirstCondition(const KeyCall& call) {
  return call.preconditions.empty() ? std::nullopt : std::optional(call.preconditions.FirstGuess());
}

// Equal adds are different requests, so they get no hash of the request.
WriteOrder::Write IdentityOf(const KeyCall& call, const HttpRequest& request) {
  const auto hash = [](const auto&... parts) {
    return absl::Hash<decltype(std::tie(parts...))>()(std::tie(parts...));
  };
  const uint64_t key = hash(call.keyspace, call.key);
  return {.key = key,
          .request = call.operation == Operation::kAdd
                         ? 0
                         : hash(key, call.operation, request.body, call.context, FirstCondition(call)),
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
        if_version_(FirstCondition(call_)),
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
    const auto done = [self = shared_from_this(), turn](auto result) {
      if (self->ShouldGuessAgain(result.status())) return self->GuessAgain(turn);
      self->EndTurn(turn, result.status());
      result.ok() ? self->respond_(ResponseToWrite(self->call_, *std::move(result)))
                  : self->Fail(result.status());
    };
    const InternalWrite write = {.timestamp_floor_ms = turn.floor_ms};
    if (call_.operation == Operation::kTouch) {
      return write.StartTouch(env_.client, call_.key, call_.ttl.value_or(milliseconds(0)),
                              {.keyspace = call_.keyspace, .timeout = left}, done);
    }
    if (call_.operation == Operation::kAdd) {
      return write.StartAdd(env_.client, call_.key, call_.delta,
                            {.keyspace = call_.keyspace,
                             .ttl = call_.ttl,
                             .timeout = left,
                             .lowest = call_.lowest,
                             .highest = call_.highest,
                             .write_id = call_.write_id,
                             .first_sent_at_ms = call_.first_sent_at_ms},
                            done);
    }
    if (call_.operation == Operation::kDelete) {
      return write.StartDelete(env_.client, call_.key,
                               {.keyspace = call_.keyspace,
                                .w = call_.w,
                                .strict = call_.strict,
                                .context = call_.context,
                                .timeout = left,
                                .if_version = if_version_},
                               done);
    }
    write.Start(env_.client, call_.key,
                call_.preconditions.HoldOnlyForFirstGuess() ? std::move(value_) : std::string(value_),
                {.keyspace = call_.keyspace,
                 .w = call_.w,
                 .strict = call_.strict,
                 .context = call_.context,
                 .ttl = call_.ttl,
                 .timeout = left,
                 .if_version = if_version_,
                 .keep_expiry = call_.keep_expiry},
                done);
  }

  bool ShouldGuessAgain(const absl::Status& status) {
    if (call_.preconditions.HoldOnlyForFirstGuess()) return false;
    if_version_ = VersionFound(status);
    return if_version_ && call_.preconditions.Hold(*if_version_);
  }

  // A caller that has left may have written the version that the guess has found, through another gateway.
  void GuessAgain(const WriteOrder::Turn& turn) {
    if (env_.now() < deadline_ - timeout_ / 4 && !identity_.caller.HasLeft()) return Send(turn);
    env_.order.End(turn, WriteOrder::Outcome::kRefused);
    Fail(absl::UnavailableError("the key kept changing, so the write was not applied. Send it again"));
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
  std::optional<uint64_t> if_version_;
  const Respond respond_;
};

}  // namespace

HttpResponse ResponseToUnstarted(CallEnv& env, const KeyCall& call, const HttpRequest& request,
                                 const absl::Status& why) {
  return ResponseToFailure(call, why, env.order.IsInDoubt(IdentityOf(call, request)));
}

void StartCall(CallEnv& env, KeyCall call, HttpRequest request, Respond respond) {
  if (call.operation == Operation::kGet) return StartGet(env, std::move(call), std::move(respond));
  if (call.operation == Operation::kList) return StartList(env, call, std::move(respond));
  std::make_shared<Write>(env, std::move(call), std::move(request), std::move(respond))->Begin();
}

}  // namespace gyre::http
