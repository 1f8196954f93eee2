// Unary calls to one node, and the replacement of its channel.
#include "client/sdk/transport/node_channel.h"

#include <algorithm>
#include <utility>

#include "client/sdk/transport/cork.h"
#include "client/sdk/transport/node_error.h"
#include "client/sdk/transport/wire.h"
#include "gyre/client.h"
#include "proto/channel.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;
using Clock = std::chrono::steady_clock;

constexpr int kReconnectFirstMs = 50;
constexpr int kReconnectMaxMs = 1000;
// How many connect timeouts one attempt of gRPC to connect may take: more than one, so that a probe of a
// silent node ends by its own deadline, which tells it from one that was refused. After that gRPC
// reports a failure at once, so a call that begins later hears UNAVAILABLE: true as well, as nothing was
// sent.
constexpr int kTimeoutsPerConnect = 4;
// What a stream may have sent before it was read. Fixed, for gRPC's way of finding one by itself sends a ping
// and a window update for nearly every message.
constexpr int kLookaheadBytes = 1 << 20;
constexpr milliseconds kResolveIntervalMin{1000};
constexpr milliseconds kDropInterval{1000};

std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, milliseconds connect_timeout,
                                           const std::shared_ptr<grpc::ChannelCredentials>& credentials) {
  return ChannelTo(address, credentials,
                   {.receive_bytes_max = kMessageBytesMax,
                    .send_bytes_max = kMessageBytesMax,
                    .window_bytes = kLookaheadBytes,
                    .connect_ms = static_cast<int>(kTimeoutsPerConnect * connect_timeout.count()),
                    .reconnect_first_ms = kReconnectFirstMs,
                    .reconnect_max_ms = kReconnectMaxMs});
}

}  // namespace

NodeChannel::NodeChannel(std::string address, Credentials credentials, Environment environment)
    : address_(std::move(address)),
      environment_(std::move(environment)),
      credentials_(std::move(credentials)) {}

v1::Kv::Stub& NodeChannel::Stub() {
  if (stub_ != nullptr) return *stub_;
  if (credentials_.handshakes == nullptr) credentials_ = ForOneNode(std::move(credentials_));
  const auto channel = MakeChannel(address_, environment_.connect_timeout, credentials_.channel);
  channel_ = channel;
  channel_made_at_ = Clock::now();
  stub_ = v1::Kv::NewStub(channel);
  return *stub_;
}

v1::Kv::Stub& NodeChannel::BeginStream() {
  const absl::MutexLock lock(&mutex_);
  has_stream_ = true;
  return Stub();
}

void NodeChannel::EndStream() {
  const absl::MutexLock lock(&mutex_);
  has_stream_ = false;
}

template <typename WireReply, typename WireRequest, typename Start>
void NodeChannel::Ask(WireRequest request, milliseconds timeout, const std::stop_token& stop, Start start,
                      std::function<void(const grpc::Status&, const grpc::ClientContext&, WireReply&)> done) {
  struct Unary {
    std::shared_ptr<v1::Kv::Stub> stub;
    grpc::ClientContext context;
    WireRequest request;
    WireReply reply;
    std::optional<std::stop_callback<std::function<void()>>> on_stop;
  };
  auto ask = std::make_shared<Unary>();
  ask->request = std::move(request);
  ask->context.set_deadline(std::chrono::system_clock::now() + timeout);
  ask->on_stop.emplace(stop, [weak = std::weak_ptr(ask)] {
    if (const std::shared_ptr<Unary> alive = weak.lock()) alive->context.TryCancel();
  });
  environment_.running->Enter();
  {
    const absl::MutexLock lock(&mutex_);
    Stub();
    ask->stub = stub_;
    if (asks_.size() == asks_.capacity()) std::erase_if(asks_, [](const auto& old) { return old.expired(); });
    asks_.push_back(std::shared_ptr<grpc::ClientContext>(ask, &ask->context));
    if (closed_) ask->context.TryCancel();
  }
  start(*ask->stub, &ask->context, &ask->request, &ask->reply,
        [self = shared_from_this(), ask, done = std::move(done)](const grpc::Status& status) mutable {
          if (status.ok()) {
            const absl::MutexLock lock(&self->mutex_);
            NoteAccepted(self->credentials_);
          }
          {
            const Cork cork;
            done(status, ask->context, ask->reply);
          }
          const std::shared_ptr<Running> running = self->environment_.running;
          done = nullptr;
          ask = nullptr;
          self = nullptr;
          running->Leave();
        });
}

void NodeChannel::AskTopology(std::function<void(const grpc::Status&, const v1::Topology&)> done,
                              std::string known_digest) {
  RenewChannel();
  v1::TopologyRequest request;
  request.set_brief(true);
  request.set_known_digest(std::move(known_digest));
  Ask<v1::TopologyReply>(
      std::move(request), environment_.connect_timeout, /*stop=*/{},
      [](v1::Kv::Stub& stub, auto... call) { stub.async()->Topology(std::move(call)...); },
      [done = std::move(done)](const grpc::Status& status, const grpc::ClientContext&,
                               v1::TopologyReply& reply) { done(status, reply.topology()); });
}

void NodeChannel::Ping(std::function<void()> answered) {
  v1::TopologyRequest request;
  request.set_ping(true);
  Ask<v1::TopologyReply>(
      std::move(request), environment_.connect_timeout, /*stop=*/{},
      [](v1::Kv::Stub& stub, auto... call) { stub.async()->Topology(std::move(call)...); },
      [answered = std::move(answered)](const grpc::Status& status, const grpc::ClientContext&,
                                       v1::TopologyReply&) {
        if (status.ok()) answered();
      });
}

void NodeChannel::AskChanges(const ChangesRequest& request,
                             std::function<void(const absl::Status&, v1::ChangesReply&)> done) {
  if (question_failed_.exchange(false)) RenewChannel();  // which reads files
  v1::ChangesRequest wire;
  ToWire(request, wire);
  Ask<v1::ChangesReply>(
      std::move(wire), request.timeout, request.stop,
      [](v1::Kv::Stub& stub, auto... call) { stub.async()->Changes(std::move(call)...); },
      [this, done = std::move(done)](const grpc::Status& status, const grpc::ClientContext& context,
                                     v1::ChangesReply& reply) {
        if (status.ok()) return done(absl::OkStatus(), reply);
        if (status.error_code() != grpc::StatusCode::CANCELLED) question_failed_ = true;
        done(FailureOfQuestion(status, context), reply);
      });
}

absl::Status NodeChannel::FailureOfQuestion(const grpc::Status& status, const grpc::ClientContext& context) {
  absl::Status error = ErrorOfUnaryCall(status, context);
  switch (status.error_code()) {
    case grpc::StatusCode::INVALID_ARGUMENT:
    case grpc::StatusCode::RESOURCE_EXHAUSTED:
      return error;
    case grpc::StatusCode::UNAVAILABLE:
      if (ReasonOf(error) == Reason::kRelayFailed) return error;
      [[fallthrough]];
    default:
      return WhyNotReached(status);
  }
}

absl::Status NodeChannel::WhyNotReached(const grpc::Status& status) {
  const absl::MutexLock lock(&mutex_);
  return NotReached(address_, credentials_, status);
}

// Without a session the next connection may have another certificate; those that are open stay.
void NodeChannel::RenewChannel() {
  ResolveAgain();
  Credentials known;
  {
    const absl::MutexLock lock(&mutex_);
    if (!credentials_.tls || has_stream_) return;
    known = credentials_;
  }
  absl::StatusOr<Credentials> now = MakeCredentials(known.tls);
  if (!now.ok() || now->certificate == known.certificate) return;
  {
    const absl::MutexLock lock(&mutex_);
    if (closed_ || credentials_.certificate != known.certificate) return;
    now->accepted = credentials_.accepted;
    credentials_ = *std::move(now);
    // ResolveAgain may have replaced it only just now.
    if (stub_ != nullptr) replaced_stubs_.push_back(std::move(stub_));
  }
  DropReplacedLater();
}

// A pod comes back under its name, at another IP address. But a channel keeps an address for 30 seconds, and
// looks up a missing name less and less often. So one that has lost its connection is replaced, as above.
void NodeChannel::ResolveAgain() {
  if (address_.starts_with('[') || address_.find_first_not_of("0123456789.:") == std::string::npos) return;
  absl::ReleasableMutexLock lock(&mutex_);
  const TimePoint made_at = channel_made_at_;
  if (stub_ == nullptr || has_stream_ || Clock::now() - made_at < kResolveIntervalMin) return;
  const std::shared_ptr<grpc::Channel> channel = channel_.lock();
  lock.Release();
  const grpc_connectivity_state state = channel->GetState(/*try_to_connect=*/false);
  if (state == GRPC_CHANNEL_READY || state == GRPC_CHANNEL_CONNECTING) return;
  absl::ReleasableMutexLock again(&mutex_);
  if (closed_ || stub_ == nullptr || has_stream_ || channel_made_at_ != made_at) return;
  replaced_stubs_.push_back(std::move(stub_));
  again.Release();
  DropReplacedLater();
}

void NodeChannel::DropReplacedLater() {
  environment_.timer->RunAt(Clock::now() + kDropInterval, [weak = weak_from_this()](Wake wake) {
    if (wake == Wake::kStopped) return;
    if (const std::shared_ptr<NodeChannel> self = weak.lock()) self->DropReplaced();
  });
}

// A channel tries to connect for as long as it exists, and logs each failed handshake. But gRPC must not
// destroy one on its own threads, nor while a call on it ends. So the timer does that, and later.
void NodeChannel::DropReplaced() {
  absl::ReleasableMutexLock lock(&mutex_);
  const auto unused =
      std::ranges::partition(replaced_stubs_, [](const auto& stub) { return stub.use_count() > 1; });
  std::vector<std::shared_ptr<v1::Kv::Stub>> gone(unused.begin(), unused.end());
  replaced_stubs_.erase(unused.begin(), unused.end());
  const bool some_are_in_use = !replaced_stubs_.empty();
  lock.Release();
  environment_.timer->RunAt(Clock::now() + kDropInterval, [gone = std::move(gone)](Wake) {});
  if (some_are_in_use) DropReplacedLater();
}

void NodeChannel::Close() {
  std::vector<std::shared_ptr<grpc::ClientContext>> asks;
  {
    const absl::MutexLock lock(&mutex_);
    closed_ = true;
    asks.reserve(asks_.size());
    for (const auto& weak : asks_) asks.push_back(weak.lock());
  }
  for (const auto& ask : asks) {
    if (ask != nullptr) ask->TryCancel();
  }
}

}  // namespace sdk_v1
}  // namespace gyre
