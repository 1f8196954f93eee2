// The steps of a read and of a write.
#include "client/http/calls.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "client/gateway/strings.h"
#include "client/http/response.h"

namespace gyre::http {
namespace {

using gateway::Join;
using std::chrono::milliseconds;
using Respond = std::function<void(HttpResponse)>;

// The SDK lets a node accept a write with a context this long after its timeout (FailoverPolicy's margin).
constexpr milliseconds kContextGrace{4000};

absl::Status NeedsLinearizable(const KeyCall& call) {
  return absl::InvalidArgumentError(
      Join("If-Match, If-None-Match and counters need a linearizable keyspace, and '", call.keyspace,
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
                               .timeout = call.timeout.value_or(env.default_timeout),
                               .settled = true};
  env.client.AsyncScan(
      options, call.cursor, [call, respond = std::move(respond)](const absl::StatusOr<ScanPage>& page) {
        respond(page.ok() ? ResponseToList(call, *page) : ResponseToFailure(call, page.status()));
      });
}

// Its steps follow one another, on any threads. Only Expire runs beside them.
class Write : public std::enable_shared_from_this<Write> {
 public:
  Write(CallEnv& env, KeyCall call, HttpRequest request, Respond respond)
      : env_(env),
        call_(std::move(call)),
        turn_key_(Join(call_.keyspace, "/", call_.key)),
        deadline_(env.now() + call_.timeout.value_or(env.default_timeout)),
        request_(std::move(request)),
        respond_(std::move(respond)) {}

  void Begin() {
    switch (env_.order.Enter(turn_key_, this, [self = shared_from_this()] { self->OnTurn(); })) {
      case WriteOrder::Entry::kFirst:
        return OnTurn();
      case WriteOrder::Entry::kQueued:
        return ExpireAtDeadline("earlier writes of this key are still under way");
      case WriteOrder::Entry::kFull:
        return respond_(
            Refusal(429, absl::ResourceExhaustedError(
                             Join(WriteOrder::kWaitingMax,
                                  " writes of this key are waiting for their turn; send fewer at a time"))));
    }
  }

 private:
  enum class Stage : uint8_t { kWaiting, kExpired, kStarted };

  milliseconds time_left() const { return std::chrono::ceil<milliseconds>(deadline_ - env_.now()); }

  void ExpireAtDeadline(const char* why) {
    env_.after(time_left(), [weak = weak_from_this(), why] {
      if (const std::shared_ptr<Write> self = weak.lock()) self->Expire(why);
    });
  }

  // The server counts the request's memory only until the response.
  void Expire(const char* why) {
    Stage expected = Stage::kWaiting;
    if (!stage_.compare_exchange_strong(expected, Stage::kExpired)) return;
    env_.order.Withdraw(turn_key_, this);
    std::string().swap(request_.body);  // The write may still wait for a worker.
    respond_(NotStarted(why));
  }

  static HttpResponse NotStarted(std::string_view why) {
    return Refusal(503, absl::UnavailableError(Join("the write was not started within its timeout, because ",
                                                    why, "; nothing was changed. Send it again")));
  }

  void OnTurn() {
    has_turn_ = true;
    if (stage_ == Stage::kExpired) return LeaveTurn({});
    if (const std::optional<bool> linearizable = env_.kinds.IsKnownLinearizable(call_.keyspace))
      return Start(*linearizable);
    ExpireAtDeadline("no node has answered");
    AskForKind();
  }

  void AskForKind() {
    env_.run_blocking([self = shared_from_this()] {
      const milliseconds left = self->time_left();
      self->Start(left.count() > 0
                      ? self->env_.kinds.AskIfLinearizable(self->env_.client, self->call_.keyspace, left)
                      : absl::UnavailableError("no node has answered in time; nothing was changed"));
    });
  }

  void Start(const absl::StatusOr<bool>& linearizable) {
    Stage stage = Stage::kWaiting;
    if (!stage_.compare_exchange_strong(stage, Stage::kStarted)) return LeaveTurn({});
    if (!linearizable.ok()) {
      const absl::Status& why = linearizable.status();
      return End(absl::IsDeadlineExceeded(why) ? Refusal(503, why) : ResponseToFailure(call_, why));
    }
    if (request_.CallerHasLeft()) {
      ++env_.abandoned_writes;
      return End(Refusal(
          400, absl::CancelledError("the client closed the connection before its write was started, "
                                    "so nothing was changed. Keep it open until the response arrives")));
    }
    const milliseconds left = time_left();
    if (left.count() <= 0) return End(NotStarted("earlier writes of this key took that long"));
    if (!*linearizable && (call_.has_condition() || call_.operation == Operation::kAdd))
      return Fail(NeedsLinearizable(call_));
    Send(*linearizable, left);
  }

  void Send(bool linearizable, milliseconds left) {
    Client& client = env_.client;
    // The coordinator's clock may be ahead of the estimate.
    const uint64_t not_after_ms =
        linearizable ? client.ClusterTimeMs() + static_cast<uint64_t>((left + client.ClockDrift()).count())
                     : 0;
    const auto done = [self = shared_from_this(), linearizable](const auto& result) {
      if (!result.ok()) return self->Fail(result.status());
      if (linearizable != (result->version != 0)) self->env_.kinds.Forget(self->call_.keyspace);
      self->End(ResponseToWrite(self->call_, *result));
    };
    if (call_.operation == Operation::kAdd) {
      LeaveTurn({});
      return client.AsyncAdd(call_.key, call_.delta,
                             {.keyspace = call_.keyspace,
                              .ttl = call_.ttl,
                              .timeout = left,
                              .lowest = call_.lowest,
                              .highest = call_.highest},
                             done);
    }
    if (call_.operation == Operation::kDelete) {
      return client.AsyncDelete(call_.key,
                                {.keyspace = call_.keyspace,
                                 .w = call_.replicas,
                                 .context = call_.context,
                                 .timeout = left,
                                 .if_version = call_.if_match,
                                 .not_after_ms = not_after_ms},
                                done);
    }
    client.AsyncPut(call_.key, request_.body,
                    {.keyspace = call_.keyspace,
                     .w = call_.replicas,
                     .context = call_.context,
                     .ttl = call_.ttl,
                     .timeout = left,
                     .if_absent = call_.if_absent,
                     .if_version = call_.if_match,
                     .not_after_ms = not_after_ms},
                    done);
  }

  void Fail(const absl::Status& status) {
    // The keyspace may have changed its kind, or the SDK may just have corrected the cluster's time.
    const bool rests_on_old_facts = absl::IsInvalidArgument(status) || ReasonOf(status) == Reason::kTooLate;
    if (rests_on_old_facts && time_left().count() > 0 && !std::exchange(was_repeated_, true)) {
      env_.kinds.Forget(call_.keyspace);
      stage_ = Stage::kWaiting;
      ExpireAtDeadline("no node has answered");
      return AskForKind();
    }
    HttpResponse response = ResponseToFailure(call_, status);
    // Once for the margin in `not_after_ms`, once for the estimate of the time, and once for a slow clock.
    const milliseconds hold = std::max(time_left(), milliseconds(0)) + 3 * env_.client.ClockDrift() +
                              (call_.context ? kContextGrace : milliseconds(0));
    const bool is_unknown = response.status == 504;
    End(std::move(response), is_unknown ? hold : milliseconds(0));
  }

  // The turn ends first, so that the client's next write does not find the key taken.
  void End(HttpResponse response, milliseconds hold = {}) {
    LeaveTurn(hold);
    respond_(std::move(response));
  }

  void LeaveTurn(milliseconds hold) {
    if (!std::exchange(has_turn_, false)) return;
    const auto leave = [&env = env_](const std::string& key) {
      // As a task, because a queue of abandoned writes would otherwise be worked off recursively.
      if (std::function<void()> next = env.order.Leave(key)) env.after({}, std::move(next));
    };
    if (hold.count() == 0) return leave(turn_key_);
    env_.after(hold, [leave, key = turn_key_] { leave(key); });
  }

  CallEnv& env_;
  const KeyCall call_;
  const std::string turn_key_;
  const std::chrono::steady_clock::time_point deadline_;
  std::atomic<Stage> stage_ = Stage::kWaiting;
  // Whoever takes the stage out of kWaiting may use these two.
  HttpRequest request_;
  const Respond respond_;
  bool has_turn_ = false;
  bool was_repeated_ = false;
};

}  // namespace

void StartCall(CallEnv& env, KeyCall call, HttpRequest request, Respond respond) {
  if (call.operation == Operation::kGet) return StartGet(env, std::move(call), std::move(respond));
  if (call.operation == Operation::kList) return StartList(env, call, std::move(respond));
  std::make_shared<Write>(env, std::move(call), std::move(request), std::move(respond))->Begin();
}

}  // namespace gyre::http
