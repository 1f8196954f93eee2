// A node's probe, session, queue and deadlines.
#include "client/sdk/transport/peer.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "client/sdk/transport/wire.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;
using Clock = std::chrono::steady_clock;

// How often calls that wait for an overdue probe look for another session.
constexpr milliseconds kQueuedCheckInterval{10};

void Fail(std::vector<Outstanding::Entry>& entries, const absl::Status& status) {
  for (Outstanding::Entry& entry : entries) {
    const Fate fate = entry.stream == 0 ? Fate::kNotSent : Fate::kLost;
    entry.exchange->Done({.fate = fate, .status = status, .reply = {}});
  }
}

}  // namespace

Peer::Peer(PeerId id, std::string address, Environment environment)
    : id_(id),
      address_(std::move(address)),
      environment_(std::move(environment)),
      channel_(std::make_shared<NodeChannel>(
          address_, environment_.credentials,
          NodeChannel::Environment{environment_.timer, environment_.running, environment_.connect_timeout})),
      outstanding_(environment_.in_flight) {}

absl::Status Peer::Admit(size_t bytes, TimePoint now) const {
  if (session_.is_closed()) return absl::CancelledError("the client was destroyed");
  if (outstanding_.size() >= kOutstandingMax || outstanding_.bytes() + bytes > kOutstandingBytesMax) {
    return absl::ResourceExhaustedError("too many calls wait for node " + address_ +
                                        ": let some finish before making more");
  }
  return session_.CheckBackoff(now);
}

void Peer::Send(const std::shared_ptr<ExchangeWithHistory>& exchange, Connection::SendOptions options) {
  const size_t bytes = WireBytes(exchange->request());
  std::unique_lock lock(mutex_);
  const TimePoint now = Clock::now();
  exchange->history().is_trial =
      environment_.statistics->health.OnAttempt(id_, AccessOf(exchange->request()), now);
  if (absl::Status refusal = Admit(bytes, now); !refusal.ok()) {
    lock.unlock();
    return exchange->Done({.fate = Fate::kNotSent, .status = std::move(refusal), .reply = {}});
  }
  if (outstanding_.size() == 0) heard_at_ = now;
  const Outstanding::Id id = outstanding_.Add({.exchange = exchange,
                                               .options = options,
                                               .added_at = now,
                                               .patience = options.deadline - now,
                                               .last = now + options.time_allowed,
                                               .stream = 0,
                                               .sent_at = {},
                                               .bytes = bytes,
                                               .history = &exchange->history(),
                                               .is_write = AccessOf(exchange->request()) == Access::kWrite});
  policy_.Queued(options.deadline);
  const TimePoint due = now + environment_.congestion->HoldFor(exchange->request(), *environment_.in_flight,
                                                               options.time_allowed);
  std::optional<TimePoint> flush_at;
  if (queue_.empty() || due < held_until_) {
    if (due > now) flush_at = due;
    held_until_ = flush_at.value_or(TimePoint());
  }
  queue_.Add(id);
  const bool probe = session_.BeginProbe(now);
  const TimePoint move_at = session_.MoveAt(options.time_allowed);
  options.deadline < tick_at_ ? UnlockAndPlanTick(lock) : lock.unlock();

  if (flush_at) FlushAt(*flush_at);
  if (probe) return Probe();
  if (move_at != TimePoint::max()) return CheckQueuedAt(move_at);
  if (!Cork::Defer(shared_from_this())) Flush();
}

// Asked only when the call is written, because a client's first call is queued before it has a topology.
WriteConditions Peer::ConditionsOf(const Outstanding::Entry& entry, TimePoint now) const {
  const Request& request = entry.exchange->request();
  const auto* const put = std::get_if<PutRequest>(&request);
  const auto* const del = std::get_if<DeleteRequest>(&request);
  if (put == nullptr && del == nullptr) return {};
  WriteConditions conditions = keyspaces_->Of(put != nullptr ? put->keyspace : del->keyspace);
  conditions.cluster_ms = environment_.clocks->TimestampAt(now, entry.history->needed_ms);
  conditions.stamp_ms = environment_.clocks->StampAt(now);
  return conditions;
}

void Peer::Flush() {
  std::unique_lock lock(mutex_);
  const TimePoint now = Clock::now();
  if (!session_.is_open() || now < held_until_ || !queue_.Ready() || !stream_->BeginWrite()) return;
  const std::shared_ptr<SessionStream> stream = stream_;
  const std::vector<Outstanding::Id> ids = queue_.Take(now);
  std::vector<SessionStream::Item> batch;
  batch.reserve(ids.size());
  for (const Outstanding::Id id : ids) {
    Outstanding::Entry& entry = *outstanding_.Find(id);
    const TimestampBounds bounds = policy_.Send(entry, stream->number(), ConditionsOf(entry, now), now);
    // Rounded up, so that the node is never told 0, which means something else.
    batch.push_back({id, entry.exchange, std::chrono::ceil<milliseconds>(entry.last - now), bounds});
  }
  // The node was not silent: it had nothing to answer.
  if (held_until_ != TimePoint() && batch.size() == outstanding_.size()) heard_at_ = now;
  UnlockAndPlanTick(lock);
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
  std::vector<Outstanding::Entry> shed;
  bool more = false;
  {
    std::unique_lock lock(mutex_);
    const TimePoint now = Clock::now();
    if (replies.replies_size() > 0) environment_.pace->Add(now - heard_at_.load());
    if (replies.notice() == v1::SessionReplies::CLOSED) closed_stream_ = streams_;
    heard_at_ = now;
    session_.StreamAnswered();
    for (v1::SessionReply& reply : *replies.mutable_replies()) {
      epoch = std::max(epoch, LayoutEpochOf(reply));
      // Late answers, of calls that have expired, find nothing.
      Outstanding::Entry entry = outstanding_.Take(reply.id());
      if (entry.exchange == nullptr) continue;
      policy_.Answered(entry, /*succeeded=*/reply.code() == 0, now);
      queue_.NoteAnswered(entry);
      environment_.congestion->NoteAnswered(entry.exchange->request(), now - entry.sent_at);
      answered.emplace_back(std::move(entry.exchange), &reply);
    }
    policy_.BatchAnswered(now);
    shed = queue_.Shed(now);  // the node answers, so it is busy: another would be no better
    more = !queue_.empty();
    UnlockAndPlanTick(lock);
  }
  if (more) Cork::Defer(shared_from_this());  // there is room in the window again
  if (const std::shared_ptr<PeerHost> host = environment_.host.lock()) {
    if (replies.notice() != v1::SessionReplies::NONE) host->OnTrouble(id_, 1);
    host->OnEpoch(id_, epoch);
    for (const auto& [exchange, reply] : answered) {
      if (reply->forwarded()) host->OnForwarded(exchange->request());
    }
  }
  for (auto& [exchange, reply] : answered) exchange->Done(FromWire(*reply));
  if (shed.empty()) return;
  Fail(shed, absl::ResourceExhaustedError(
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
    channel_->EndStream();
    session_.StreamBroken();
    ReportSession();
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
  Cork::Defer(shared_from_this());  // A newer stream may have waited for this room.
  if (closed) {
    for (Outstanding::Entry& entry : lost) entry.stream = 0;
    return Fail(lost,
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
  Fail(lost, absl::UnavailableError("the session with node " + address_ + " ended before it answered" +
                                    (why.error_message().empty() ? "" : ": " + why.error_message())));
}

void Peer::AskTopology(std::function<void(const grpc::Status&, const v1::Topology&)> done,
                       std::string known_digest) {
  channel_->AskTopology(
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

void Peer::AskChanges(const ChangesRequest& request, std::function<void(absl::StatusOr<ChangesReply>)> done) {
  channel_->AskChanges(request, [id = id_, weak_host = environment_.host, done = std::move(done)](
                                    const absl::Status& status, v1::ChangesReply& reply) {
    if (!status.ok()) return done(status);
    if (const std::shared_ptr<PeerHost> host = weak_host.lock()) {
      host->OnEpoch(id, reply.layout_epoch());
      const absl::Status fits =
          reply.has_sources() ? host->OnSources(id, reply.sources().region()) : absl::OkStatus();
      if (!fits.ok()) return done(fits);
    }
    done(FromWire(reply));
  });
}

void Peer::SetKeyspaces(std::shared_ptr<const KeyspaceKinds> keyspaces) {
  const std::lock_guard lock(mutex_);
  keyspaces_ = std::move(keyspaces);
}

bool Peer::HasSession() {
  const std::lock_guard lock(mutex_);
  return session_.is_open();
}

bool Peer::IsProbing() {
  const std::lock_guard lock(mutex_);
  return session_.is_probing();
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
  const TimePoint now = Clock::now();
  CheckQueuedAt(now);
  const std::shared_ptr<PeerHost> host = environment_.host.lock();
  AskTopology([this, now](const grpc::Status& status,
                          const v1::Topology& topology) { OnProbed(status, topology, now); },
              host == nullptr ? "" : host->LayoutDigest());
}

void Peer::OnProbed(const grpc::Status& status, const v1::Topology& topology, TimePoint asked_at) {
  const std::shared_ptr<PeerHost> host = environment_.host.lock();
  absl::Status failure = status.ok() ? absl::OkStatus() : channel_->WhyNotReached(status);
  if (failure.ok() && host != nullptr) failure = host->OnTopology(id_, topology);
  if (failure.ok()) return Open(asked_at);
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
  Fail(unsent, failure);
}

void Peer::Open(TimePoint asked_at) {
  std::shared_ptr<SessionStream> stream;
  v1::Kv::Stub* stub = nullptr;
  {
    std::unique_lock lock(mutex_);
    const TimePoint now = Clock::now();
    policy_.ProbeAnswered(now, now - asked_at);
    if (session_.ProbeSucceeded()) {
      stream = stream_ =
          std::make_shared<SessionStream>(shared_from_this(), environment_.running, ++streams_);
      stub = &channel_->BeginStream();
    }
    ReportSession();
    UnlockAndPlanTick(lock);
  }
  if (stream != nullptr) {
    stream->Start(*stub);  // without the lock, as gRPC may react at once
    const std::lock_guard lock(mutex_);
    if (stream_ == stream) session_.StreamStarted();  // unless it has broken already
    ReportSession();
  }
  Flush();
}

void Peer::CheckQueuedAt(TimePoint time) {
  {
    const std::lock_guard lock(mutex_);
    if (time >= check_queued_at_) return;
    check_queued_at_ = time;
  }
  RunAt(time, &Peer::CheckQueued);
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
  Fail(moved, NoAnswerInTime());
}

void Peer::EndSession() {
  std::shared_ptr<SessionStream> stream;
  {
    const std::lock_guard lock(mutex_);
    stream = stream_;
  }
  if (stream != nullptr) stream->Cancel();
}

void Peer::RunAt(TimePoint time, void (Peer::*step)(TimePoint)) {
  environment_.timer->RunAt(time, [weak = weak_from_this(), time, step](Wake wake) {
    if (wake == Wake::kStopped) return;  // Shutdown answers what is outstanding.
    if (const std::shared_ptr<Peer> self = weak.lock()) (*self.*step)(time);
  });
}

void Peer::UnlockAndPlanTick(HeldLock& lock) {
  const TimePoint time = policy_.next_tick();
  const bool is_earlier = time < tick_at_;
  if (is_earlier) tick_at_ = time;
  lock.unlock();
  if (is_earlier) RunAt(time, &Peer::Tick);
}

void Peer::Tick(TimePoint scheduled) {
  const Cork cork;
  std::unique_lock lock(mutex_);
  if (scheduled != tick_at_) return;  // An earlier tick has replaced this one.
  tick_at_ = TimePoint::max();
  const TimePoint now = Clock::now();
  const TimePoint heard_at = heard_at_;
  FailoverPolicy::Decision decision = policy_.Tick(now, heard_at);
  queue_.NoteTimedOut(decision.timed_out, now);
  const bool hung = decision.action == HangDetector::Action::kFailOver;
  if (hung) session_.Suspend();
  // A node that has answered nothing since a call was sent is more than slow, even if it answers pings. But a
  // call that had too little time only makes the session wait for a probe, and other calls do not suffer.
  bool silent = false;
  bool is_proven = hung;
  for (const Outstanding::Entry& entry : decision.timed_out) {
    if (stream_ == nullptr || entry.stream != stream_->number() || heard_at > entry.sent_at) continue;
    silent = true;
    is_proven |= !entry.history->is_excused;
  }
  const bool keep_stream = outstanding_.sent_bytes() > 0 || !is_proven;
  const std::shared_ptr<SessionStream> useless =
      silent && session_.CallUnanswered(now, keep_stream) ? stream_ : nullptr;
  if (hung || silent) ReportSession();
  const bool probe = (hung || (silent && !queue_.empty())) && session_.BeginProbe(now);
  const bool has_room = queue_.Ready();
  UnlockAndPlanTick(lock);

  if (has_room) Cork::Defer(shared_from_this());
  if (const std::shared_ptr<PeerHost> host = environment_.host.lock()) {
    if (is_proven) host->OnStall(id_, now - heard_at);
    SendPings(*host, decision);
  }
  if (useless != nullptr) useless->Cancel();
  if (probe) Probe();
  if (!decision.timed_out.empty()) Fail(decision.timed_out, NoAnswerInTime());
  if (!decision.failed_over.empty()) Fail(decision.failed_over, NoAnswerInTime());
}

void Peer::SendPings(PeerHost& host, const FailoverPolicy::Decision& decision) {
  if (decision.action == HangDetector::Action::kPingNode) {
    channel_->Ping([self = shared_from_this()] {
      std::unique_lock lock(self->mutex_);
      self->policy_.PingAnswered(Clock::now());
      self->UnlockAndPlanTick(lock);
    });
  } else if (decision.action == HangDetector::Action::kPingOthers) {
    host.PingOthers(id_, [self = shared_from_this(), episode = decision.episode] {
      std::unique_lock lock(self->mutex_);
      self->policy_.OtherNodeAnswered(Clock::now(), episode);
      self->UnlockAndPlanTick(lock);
    });
  }
}

absl::Status Peer::NoAnswerInTime() const {
  return absl::DeadlineExceededError("node " + address_ + " did not answer in time");
}

void Peer::Shutdown() {
  std::vector<Outstanding::Entry> left;
  std::shared_ptr<SessionStream> stream;
  {
    const std::lock_guard lock(mutex_);
    session_.Close();
    queue_.Clear();
    left = outstanding_.TakeIf([](const Outstanding::Entry&) { return true; });
    stream = stream_;
  }
  if (stream != nullptr) stream->Cancel();
  channel_->Close();
  Fail(left, absl::CancelledError("the client was destroyed"));
}

}  // namespace sdk_v1
}  // namespace gyre
