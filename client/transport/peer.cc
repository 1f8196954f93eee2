// A node's probe, session, queue and deadlines.
#include "client/transport/peer.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "client/transport/node_error.h"
#include "client/transport/wire.h"
#include "gyre/client.h"
#include "proto/channel.h"
#include "ring/features.h"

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
// How often calls that wait for an overdue probe look for another session.
constexpr milliseconds kQueuedCheckInterval{10};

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

bool IsSentWrite(const Outstanding::Entry& entry) {
  const Request& request = entry.exchange->request();
  return entry.stream != 0 &&
         (std::holds_alternative<PutRequest>(request) || std::holds_alternative<DeleteRequest>(request));
}

void Fail(std::vector<Outstanding::Entry>& entries, Fate unsent_fate, const absl::Status& status) {
  for (Outstanding::Entry& entry : entries) {
    const Fate fate = entry.stream == 0 ? unsent_fate : Fate::kLost;
    entry.exchange->Done({.fate = fate, .status = status, .reply = {}});
  }
}

}  // namespace

Peer::Peer(PeerId id, std::string address, Environment environment)
    : id_(id),
      address_(std::move(address)),
      environment_(std::move(environment)),
      credentials_(environment_.credentials),
      outstanding_(environment_.in_flight) {}

v1::Kv::Stub& Peer::Stub() {
  if (stub_ != nullptr) return *stub_;
  if (credentials_.handshakes == nullptr) credentials_ = ForOneNode(std::move(credentials_));
  const auto channel = MakeChannel(address_, environment_.connect_timeout, credentials_.channel);
  channel_ = channel;
  channel_made_at_ = Clock::now();
  stub_ = v1::Kv::NewStub(channel);
  return *stub_;
}

absl::Status Peer::Admit(size_t bytes, TimePoint now) const {
  if (session_.is_closed()) return absl::CancelledError("the client was destroyed");
  if (outstanding_.size() >= kOutstandingMax || outstanding_.bytes() + bytes > kOutstandingBytesMax) {
    return absl::ResourceExhaustedError("too many calls wait for node " + address_ +
                                        ": let some finish before making more");
  }
  return session_.CheckBackoff(now);
}

void Peer::Send(const std::shared_ptr<Exchange>& exchange, Connection::SendOptions options) {
  const size_t bytes = WireBytes(exchange->request());
  absl::Status refusal;
  bool probe = false;
  bool sweep = false;
  std::optional<TimePoint> flush_at;
  TimePoint move_at;
  {
    const std::lock_guard lock(mutex_);
    const TimePoint now = Clock::now();
    refusal = Admit(bytes, now);
    if (refusal.ok()) {
      if (outstanding_.size() == 0) heard_at_ = now;
      const Outstanding::Id id = outstanding_.Add({.exchange = exchange,
                                                   .options = options,
                                                   .added_at = now,
                                                   .patience = options.deadline - now,
                                                   .last = now + options.time_allowed,
                                                   .stream = 0,
                                                   .sent_at = {},
                                                   .bytes = bytes});
      const TimePoint due = now + environment_.congestion->HoldFor(
                                      exchange->request(), *environment_.in_flight, options.time_allowed);
      if (queue_.empty() || due < held_until_) {
        if (due > now) flush_at = due;
        held_until_ = flush_at.value_or(TimePoint());
      }
      queue_.Add(id);
      probe = session_.BeginProbe(now);
      move_at = session_.MoveAt(options.time_allowed);
      sweep = options.deadline < sweep_at_;
      if (sweep) sweep_at_ = options.deadline;
    }
  }
  if (!refusal.ok())
    return exchange->Done({.fate = Fate::kNotSent, .status = std::move(refusal), .reply = {}});
  if (flush_at) FlushAt(*flush_at);
  if (sweep) SweepAt(options.deadline);
  if (probe) return Probe();
  if (move_at != TimePoint::max()) return CheckQueuedAt(move_at);
  if (!Cork::Defer(shared_from_this())) Flush();
}

void Peer::Flush() {
  std::shared_ptr<SessionStream> stream;
  std::vector<SessionStream::Item> batch;
  {
    const std::lock_guard lock(mutex_);
    const TimePoint now = Clock::now();
    if (!session_.is_open() || now < held_until_ || !queue_.Ready() || !stream_->BeginWrite()) return;
    stream = stream_;
    for (const Outstanding::Id id : queue_.Take(now)) {
      Outstanding::Entry& entry = *outstanding_.Find(id);
      outstanding_.NoteSent(entry, stream->number(), now);
      // Rounded up, so that the node is never told 0, which means something else.
      batch.push_back({id, entry.exchange, std::chrono::ceil<milliseconds>(entry.last - now)});
    }
    // The node was not silent: it had nothing to answer.
    if (held_until_ != TimePoint() && batch.size() == outstanding_.size()) heard_at_ = now;
  }
  stream->Write(batch);
}

void Peer::FlushAt(TimePoint time) {
  environment_.timer->RunAt(time, [weak = weak_from_this()](Wake wake) {
    if (wake == Wake::kStopped) return;
    if (const std::shared_ptr<Peer> self = weak.lock()) self->Flush();
  });
}

void Peer::OnReplies(v1::SessionReplies& replies) {
  const Cork cork;
  std::vector<std::pair<std::shared_ptr<Exchange>, v1::SessionReply*>> answered;
  answered.reserve(static_cast<size_t>(replies.replies_size()));
  uint64_t epoch = 0;
  Load before;
  std::vector<Outstanding::Entry> shed;
  bool more = false;
  {
    const std::lock_guard lock(mutex_);
    const TimePoint now = Clock::now();
    before = load(now);
    if (replies.replies_size() > 0) environment_.pace->Add(before.silent);
    if (replies.notice() == v1::SessionReplies::CLOSED) closed_stream_ = streams_;
    heard_at_ = now;
    session_.StreamAnswered();
    for (v1::SessionReply& reply : *replies.mutable_replies()) {
      epoch = std::max(epoch, LayoutEpochOf(reply));
      // Late answers, of calls that have expired, find nothing.
      Outstanding::Entry entry = outstanding_.Take(reply.id());
      if (entry.exchange == nullptr) continue;
      patience_.NoteAnswered(entry);
      environment_.congestion->NoteAnswered(entry.exchange->request(), now - entry.sent_at);
      answered.emplace_back(std::move(entry.exchange), &reply);
    }
    shed = queue_.Shed(now);  // the node answers, so it is busy: another would be no better
    more = !queue_.empty();
  }
  if (more) Cork::Defer(shared_from_this());  // there is room in the window again
  if (const std::shared_ptr<PeerHost> host = environment_.host.lock()) {
    if (replies.notice() != v1::SessionReplies::NONE) host->OnTrouble(id_, 1);
    host->OnEpoch(id_, epoch);
    if (before.stalls()) host->OnStall(id_, before.silent);
  }
  for (auto& [exchange, reply] : answered) exchange->Done(FromWire(*reply));
  if (shed.empty()) return;
  Fail(shed, Fate::kNotSent,
       absl::ResourceExhaustedError(
           "the call spent half of its timeout queued behind other large calls for node " + address_ +
           ", and was not sent: make fewer at a time, or raise the timeout"));
}

void Peer::OnBroken(uint64_t stream) {
  const Cork cork;
  bool probe = false;
  {
    const std::lock_guard lock(mutex_);
    if (stream_ == nullptr || stream_->number() != stream) return;
    stream_ = nullptr;
    session_.StreamBroken();
    if (session_.is_closed()) return;
    // What is still queued was not sent: it waits for the next session.
    probe = !queue_.empty() && session_.BeginProbe(Clock::now());
  }
  if (const std::shared_ptr<PeerHost> host = environment_.host.lock()) host->OnTrouble(id_, 1);
  if (probe) Probe();
}

void Peer::OnEnded(uint64_t stream, const grpc::Status& why) {
  const Cork cork;
  std::vector<Outstanding::Entry> lost;
  bool closed = false;
  {
    const std::lock_guard lock(mutex_);
    lost = outstanding_.TakeIf([&](const Outstanding::Entry& entry) { return entry.stream == stream; });
    closed = closed_stream_ == stream;
  }
  if (closed) {
    for (Outstanding::Entry& entry : lost) entry.stream = 0;
    return Fail(lost, Fate::kNotSent,
                absl::UnavailableError("node " + address_ + " has stopped, and did not begin the call"));
  }
  // Where the node said why it read no further, what it said that of had no effect.
  for (Outstanding::Entry& entry : lost) {
    if (!RefusedAsTooLong(entry.exchange->request(), why.error_message())) continue;
    std::exchange(entry.exchange, nullptr)
        ->Done({.fate = Fate::kAnswered,
                .status = absl::ResourceExhaustedError(
                    "node " + address_ + " refused the request as too long: " + why.error_message()),
                .reply = {}});
  }
  std::erase_if(lost, [](const Outstanding::Entry& entry) { return entry.exchange == nullptr; });
  Fail(lost, Fate::kLost,
       absl::UnavailableError("the session with node " + address_ + " ended before it answered" +
                              (why.error_message().empty() ? "" : ": " + why.error_message())));
}

template <typename WireReply, typename WireRequest, typename Start>
void Peer::Ask(WireRequest request, milliseconds timeout, const std::stop_token& stop, Start start,
               std::function<void(const grpc::Status&, const grpc::ClientContext&, WireReply&)> done) {
  struct Unary {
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
  v1::Kv::Stub* stub = nullptr;
  {
    const std::lock_guard lock(mutex_);
    stub = &Stub();
    std::erase_if(asks_, [](const auto& old) { return old.expired(); });
    asks_.push_back(std::shared_ptr<grpc::ClientContext>(ask, &ask->context));
    if (session_.is_closed()) ask->context.TryCancel();
  }
  start(*stub, &ask->context, &ask->request, &ask->reply,
        [self = shared_from_this(), ask, done = std::move(done)](const grpc::Status& status) mutable {
          if (status.ok()) {
            const std::lock_guard lock(self->mutex_);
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

void Peer::AskTopology(std::function<void(const grpc::Status&, const v1::Topology&)> done,
                       std::string known_digest) {
  AskUnvetted(
      [self = shared_from_this(), done = std::move(done)](const grpc::Status& status,
                                                          const v1::Topology& topology) {
        const std::shared_ptr<PeerHost> host = self->environment_.host.lock();
        if (!status.ok() || host == nullptr) return done(status, topology);
        // `done` may rely on this peer being alive.
        host->Vet(self->id_, topology,
                  [self, done](const v1::Topology& vetted) { done(grpc::Status::OK, vetted); });
      },
      std::move(known_digest));
}

void Peer::AskUnvetted(std::function<void(const grpc::Status&, const v1::Topology&)> done,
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

void Peer::AskChanges(const ChangesRequest& request, std::function<void(absl::StatusOr<ChangesReply>)> done) {
  if (question_failed_.exchange(false)) RenewChannel();  // which reads files
  v1::ChangesRequest wire;
  ToWire(request, wire);
  Ask<v1::ChangesReply>(
      std::move(wire), request.timeout, request.stop,
      [](v1::Kv::Stub& stub, auto... call) { stub.async()->Changes(std::move(call)...); },
      [this, done = std::move(done)](const grpc::Status& status, const grpc::ClientContext& context,
                                     v1::ChangesReply& reply) {
        if (!status.ok()) {
          if (status.error_code() != grpc::StatusCode::CANCELLED) question_failed_ = true;
          return done(FailureOfQuestion(status, context));
        }
        if (const std::shared_ptr<PeerHost> host = environment_.host.lock()) {
          host->OnEpoch(id_, reply.layout_epoch());
          const absl::Status fits =
              reply.has_sources() ? host->OnSources(id_, reply.sources().region()) : absl::OkStatus();
          if (!fits.ok()) return done(fits);
        }
        done(FromWire(reply));
      });
}

absl::Status Peer::FailureOfQuestion(const grpc::Status& status, const grpc::ClientContext& context) {
  absl::Status error = ErrorOfUnaryCall(status, context);
  switch (status.error_code()) {
    case grpc::StatusCode::UNIMPLEMENTED:
      return absl::FailedPreconditionError(
          WhyHeldBack(feature::kWatching, "node " + address_, "an older one"));
    case grpc::StatusCode::INVALID_ARGUMENT:
    case grpc::StatusCode::RESOURCE_EXHAUSTED:
      return error;
    case grpc::StatusCode::UNAVAILABLE:
      if (ReasonOf(error) == Reason::kRelayFailed || older_nodes::RelayFailed(status.error_message()))
        return WithReason(error, Reason::kRelayFailed);
      if (older_nodes::CannotRelay(status.error_message()))
        return absl::UnavailableError(
            WhyHeldBack(feature::kRelayedWatch, "node " + address_, "an older one"));
      [[fallthrough]];
    default:
      return WhyNotReached(status);
  }
}

absl::Status Peer::WhyNotReached(const grpc::Status& status) {
  const std::lock_guard lock(mutex_);
  return NotReached(address_, credentials_, status);
}

bool Peer::HasSession() {
  const std::lock_guard lock(mutex_);
  return session_.is_open();
}

bool Peer::IsProbing() {
  const std::lock_guard lock(mutex_);
  return session_.is_probing();
}

// Without a session the next connection may have another certificate; those that are open stay. gRPC must not
// destroy a channel on its own threads, nor while a call on it ends: so one that was replaced waits for the
// next to be, and dies on the timer's thread.
void Peer::RenewChannel() {
  ResolveAgain();
  Credentials known;
  {
    const std::lock_guard lock(mutex_);
    if (!credentials_.tls || stream_ != nullptr) return;
    known = credentials_;
  }
  absl::StatusOr<Credentials> now = MakeCredentials(known.tls);
  if (!now.ok() || now->certificate == known.certificate) return;
  std::shared_ptr<v1::Kv::Stub> gone;
  {
    const std::lock_guard lock(mutex_);
    if (session_.is_closed() || credentials_.certificate != known.certificate) return;
    now->accepted = credentials_.accepted;
    credentials_ = *std::move(now);
    // ResolveAgain may have replaced it only just now.
    if (stub_ != nullptr) gone = std::exchange(replaced_stub_, std::move(stub_));
  }
  if (gone != nullptr) environment_.timer->RunAt(Clock::now(), [gone = std::move(gone)](Wake) {});
}

// A pod comes back under its name, at another IP address. But a channel keeps an address for 30 seconds, and
// looks up a missing name less and less often. So one that has lost its connection is replaced, as above.
void Peer::ResolveAgain() {
  if (address_.starts_with('[') || address_.find_first_not_of("0123456789.:") == std::string::npos) return;
  std::unique_lock lock(mutex_);
  const TimePoint made_at = channel_made_at_;
  if (stub_ == nullptr || stream_ != nullptr || Clock::now() - made_at < kResolveIntervalMin) return;
  const std::shared_ptr<grpc::Channel> channel = channel_.lock();
  lock.unlock();
  const grpc_connectivity_state state = channel->GetState(/*try_to_connect=*/false);
  if (state == GRPC_CHANNEL_READY || state == GRPC_CHANNEL_CONNECTING) return;
  lock.lock();
  if (session_.is_closed() || stub_ == nullptr || stream_ != nullptr || channel_made_at_ != made_at) return;
  // A long poll could outlast two replacements, and would then destroy its channel on gRPC's thread.
  if (!std::ranges::all_of(asks_, [](const auto& ask) { return ask.expired(); })) return;
  std::shared_ptr<v1::Kv::Stub> gone = std::exchange(replaced_stub_, std::move(stub_));
  lock.unlock();
  if (gone != nullptr) environment_.timer->RunAt(Clock::now(), [gone = std::move(gone)](Wake) {});
}

void Peer::Connect() {
  {
    const std::lock_guard lock(mutex_);
    const TimePoint now = Clock::now();
    if (!session_.CheckBackoff(now).ok() || !session_.BeginProbe(now)) return;
  }
  Probe();
}

void Peer::Probe() {
  CheckQueuedAt(Clock::now());
  const std::shared_ptr<PeerHost> host = environment_.host.lock();
  AskTopology(
      [this](const grpc::Status& status, const v1::Topology& topology) { OnProbed(status, topology); },
      host == nullptr ? "" : host->LayoutDigest());
}

void Peer::OnProbed(const grpc::Status& status, const v1::Topology& topology) {
  const std::shared_ptr<PeerHost> host = environment_.host.lock();
  absl::Status failure = status.ok() ? absl::OkStatus() : WhyNotReached(status);
  if (failure.ok() && host != nullptr) failure = host->OnTopology(id_, topology);
  if (failure.ok()) {
    if (host != nullptr) host->OnWell(id_);
    return Open();
  }
  std::vector<Outstanding::Entry> unsent;
  int failures = 0;
  {
    const std::lock_guard lock(mutex_);
    if (session_.is_closed()) return;
    // The address of this object differs between clients and between nodes, which is random enough.
    failures = session_.ProbeFailed(Clock::now(), failure, reinterpret_cast<uintptr_t>(this) >> 6);
    queue_.Clear();
    unsent = outstanding_.TakeIf([](const Outstanding::Entry& entry) { return entry.stream == 0; });
  }
  if (host != nullptr) host->OnTrouble(id_, failures);
  Fail(unsent, Fate::kNotSent, failure);
}

void Peer::Open() {
  std::shared_ptr<SessionStream> stream;
  v1::Kv::Stub* stub = nullptr;
  {
    const std::lock_guard lock(mutex_);
    if (session_.ProbeSucceeded()) {
      stream = stream_ =
          std::make_shared<SessionStream>(shared_from_this(), environment_.running, ++streams_);
      stub = &Stub();
    }
  }
  if (stream != nullptr) {
    stream->Start(*stub);  // without the lock, as gRPC may react at once
    const std::lock_guard lock(mutex_);
    if (stream_ == stream) session_.StreamStarted();  // unless it has broken already
  }
  Flush();
}

void Peer::CheckQueuedAt(TimePoint time) {
  {
    const std::lock_guard lock(mutex_);
    if (time >= check_queued_at_) return;
    check_queued_at_ = time;
  }
  environment_.timer->RunAt(time, [weak = weak_from_this(), time](Wake wake) {
    if (wake == Wake::kStopped) return;
    if (const std::shared_ptr<Peer> self = weak.lock()) self->CheckQueued(time);
  });
}

// Calls that wait for an overdue probe move on only once another session works, because all nodes may be
// equally distant. The probe continues without them.
void Peer::CheckQueued(TimePoint scheduled) {
  const Cork cork;
  const std::shared_ptr<PeerHost> host = environment_.host.lock();
  if (host == nullptr) return;
  const bool can_move = host->HasWorkingSession();
  const TimePoint now = Clock::now();
  std::vector<Outstanding::Entry> moved;
  bool connect_others = false;
  TimePoint next = TimePoint::max();
  {
    const std::lock_guard lock(mutex_);
    if (scheduled != check_queued_at_) return;  // An earlier check has replaced this one.
    check_queued_at_ = TimePoint::max();
    moved = outstanding_.TakeIf([&](const Outstanding::Entry& entry) {
      if (entry.stream != 0) return false;
      const TimePoint move_at = session_.MoveAt(entry.options.time_allowed);
      if (can_move && now >= move_at) return true;
      connect_others |= now >= session_.ConnectOthersAt(entry.options.time_allowed);
      next = std::min(next, std::max(move_at, now + kQueuedCheckInterval));
      return false;
    });
  }
  CheckQueuedAt(next);
  if (connect_others) host->ConnectToSeveral();
  if (moved.empty()) return;
  host->OnTrouble(id_, 1);
  Fail(moved, Fate::kNotSent, absl::DeadlineExceededError("node " + address_ + " did not answer in time"));
}

void Peer::EndSession() {
  std::shared_ptr<SessionStream> stream;
  {
    const std::lock_guard lock(mutex_);
    stream = stream_;
  }
  if (stream != nullptr) stream->Cancel();
}

void Peer::SweepAt(TimePoint time) {
  environment_.timer->RunAt(time, [weak = weak_from_this()](Wake wake) {
    if (wake == Wake::kStopped) return;  // Shutdown answers what is outstanding
    if (const std::shared_ptr<Peer> self = weak.lock()) self->Sweep();
  });
}

void Peer::Sweep() {
  const Cork cork;
  const TimePoint now = Clock::now();
  std::vector<Outstanding::Entry> late;
  TimePoint next;
  bool silent = false;
  bool probe = false;
  std::shared_ptr<SessionStream> hung;
  {
    const std::lock_guard lock(mutex_);
    late = outstanding_.TakeIf([&](Outstanding::Entry& entry) {
      return entry.options.deadline <= now && !patience_.Grant(entry, heard_at_, now);
    });
    next = sweep_at_ = outstanding_.NextDeadline();
    // A node that has answered nothing since a call was sent is more than slow.
    silent = std::any_of(late.begin(), late.end(), [&](const Outstanding::Entry& entry) {
      return stream_ != nullptr && entry.stream == stream_->number() && heard_at_.load() <= entry.sent_at;
    });
    // A write that has timed out could still undo a later one. Cancelling discards it if gRPC still buffers
    // it.
    const bool keep_stream = outstanding_.sent_bytes() > 0 && std::ranges::none_of(late, IsSentWrite);
    if (silent && session_.CallUnanswered(now, keep_stream)) hung = stream_;
    probe = silent && !queue_.empty() && session_.BeginProbe(now);
  }
  if (next != TimePoint::max()) SweepAt(next);
  if (const std::shared_ptr<PeerHost> host = environment_.host.lock(); silent && host != nullptr)
    host->OnStall(id_, now - heard_at_.load());
  if (hung != nullptr) hung->Cancel();
  if (probe) Probe();
  Fail(late, Fate::kNotSent, absl::DeadlineExceededError("node " + address_ + " did not answer in time"));
}

void Peer::Shutdown() {
  std::vector<Outstanding::Entry> left;
  std::vector<std::shared_ptr<grpc::ClientContext>> asks;
  std::shared_ptr<SessionStream> stream;
  {
    const std::lock_guard lock(mutex_);
    session_.Close();
    queue_.Clear();
    left = outstanding_.TakeIf([](const Outstanding::Entry&) { return true; });
    stream = stream_;
    for (const auto& weak : asks_) asks.push_back(weak.lock());
  }
  if (stream != nullptr) stream->Cancel();
  for (const auto& ask : asks) {
    if (ask != nullptr) ask->TryCancel();
  }
  Fail(left, Fate::kNotSent, absl::CancelledError("the client was destroyed"));
}

}  // namespace sdk_v1
}  // namespace gyre
