// Passes attempts and polls to the peers that Discovery chooses.
#include "client/sdk/transport/grpc_connection.h"

#include <thread>
#include <utility>

#include "client/sdk/base/callbacks.h"
#include "client/sdk/base/timer.h"
#include "client/sdk/transport/discovery.h"
#include "proto/poller_nudge.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;
using Clock = std::chrono::steady_clock;
using ChangesDone = std::function<void(absl::StatusOr<ChangesReply>)>;

constexpr milliseconds kEndBound{1000};  // waited for gRPC to let go of streams

class GrpcConnection final : public Connection, public std::enable_shared_from_this<GrpcConnection> {
 public:
  explicit GrpcConnection(const GrpcConnectionOptions& options)
      : observer_(options.observer), discovery_(std::make_shared<Discovery>(options, timer_, running_)) {}

  // A nudge may still be under way.
  ~GrpcConnection() override {
    if (running_->Wait(milliseconds(0))) return;
    std::thread([nudge = std::move(nudge_), running = running_] {
      running->Wait(Discovery::kLateEndMax);
    }).detach();
  }

  void Shutdown() override {
    discovery_->Shutdown();
    timer_->Stop();
    // On one of gRPC's own threads the wait would be for itself.
    if (!Cork::Active()) running_->Wait(kEndBound);
  }

  // Until Shutdown, it keeps gRPC's poller awake, which a watch needs as much as a session does. It also
  // tells the observer of the nodes' health, which changes with time as well as by events.
  void RepeatChores() {
    timer_->RunAt(Clock::now() + PollerNudge::kEvery, [weak = weak_from_this()](Wake wake) {
      const std::shared_ptr<GrpcConnection> self = weak.lock();
      if (self == nullptr || wake == Wake::kStopped) return;
      self->running_->Enter();
      self->nudge_->Nudge([running = self->running_] { running->Leave(); });
      if (self->observer_ != nullptr) self->ReportHealth();
      self->RepeatChores();
    });
  }

  std::optional<PeerId> Pick(const Request& request, std::span<const PeerId> avoid) override {
    return discovery_->Pick(request, avoid);
  }
  void Send(PeerId peer, std::shared_ptr<Exchange> exchange, SendOptions options) override {
    discovery_->PeerOf(peer)->Send(std::static_pointer_cast<ExchangeWithHistory>(std::move(exchange)),
                                   options);
  }

  void AskChanges(const ChangesRequest& request, const ChangesDone& done) override {
    if (request.node == 0)
      return AskForSources(request, {}, absl::UnavailableError("no node is known"), done);
    const PollRouter::Paths paths = discovery_->PathsTo(request.node);
    if (paths.relays.empty()) return done(absl::UnavailableError("no node is known"));
    polls_->Ask(request, paths, done);
  }
  void AskRules(PeerId id, const std::string& keyspace,
                const std::function<void(absl::StatusOr<KeyspaceRules>)>& done) override {
    discovery_->Probe(id, [weak = std::weak_ptr(discovery_), id, keyspace, done](
                              const absl::Status& status, const v1::Topology& topology) {
      if (status.ok()) return done(RulesIn(topology, keyspace));
      if (const std::shared_ptr<Discovery> discovery = weak.lock()) discovery->OnTrouble(id, 1);
      done(status);
    });
  }

  std::string AddressOf(PeerId peer) override { return discovery_->PeerOf(peer)->address(); }
  TimePoint Now() override { return Clock::now(); }
  void RunAt(TimePoint time, std::function<void(Wake)> task) override {
    timer_->RunAt(time, [task = std::move(task)](Wake wake) {
      const Cork cork;
      task(wake);
    });
  }
  uint64_t Random() override { return discovery_->Random(); }

  bool IsLinearizable(const std::string& keyspace) override { return discovery_->IsLinearizable(keyspace); }
  uint64_t Stamp() override { return discovery_->clocks().StampAt(Now()); }
  void CorrectStamp(uint64_t stamp_ms) override { discovery_->clocks().CorrectStamp(stamp_ms, Now()); }
  milliseconds ClockDrift() override {
    const milliseconds drift = discovery_->clocks().drift();
    return drift == milliseconds(0) ? Connection::ClockDrift() : drift;
  }
  uint64_t NodeTimeAt(TimePoint time) override { return discovery_->clocks().NodeTimeAt(time); }
  uint64_t FirstClusterId() override { return discovery_->FirstClusterId(); }
  std::string Region() override { return discovery_->Region(); }

 private:
  void ReportHealth() {
    for (const auto& [peer, reason] : discovery_->health().TakeChanges(Clock::now())) {
      const std::string address = AddressOf(peer);
      CallProgram(std::bind_front(&Observer::OnNode, observer_.get()), NodeEvent{address, reason});
    }
  }
  // Asks one node after the other. `failure`: of the last of those that were `tried`.
  void AskForSources(const ChangesRequest& request, std::vector<PeerId> tried, const absl::Status& failure,
                     const ChangesDone& done);

  const std::shared_ptr<Observer> observer_;
  const std::shared_ptr<Timer> timer_ = std::make_shared<Timer>();
  const std::shared_ptr<Running> running_ = std::make_shared<Running>();
  std::unique_ptr<PollerNudge> nudge_ = std::make_unique<PollerNudge>();  // used on the timer's thread
  const std::shared_ptr<Discovery> discovery_;
  const std::shared_ptr<PollRouter> polls_ = std::make_shared<PollRouter>();
};

// A watcher asks this at its start, and while a source fails. It then needs the sources' addresses, too.
void GrpcConnection::AskForSources(const ChangesRequest& request, std::vector<PeerId> tried,
                                   const absl::Status& failure, const ChangesDone& done) {
  const Discovery::Informant informant = discovery_->ForSources(tried);
  const std::shared_ptr<Peer>& peer = informant.peer;
  if (peer == nullptr) return done(failure);
  tried.push_back(peer->id());
  const auto answered = [weak = weak_from_this(), request, tried = std::move(tried),
                         done](absl::StatusOr<ChangesReply> reply) {
    const std::shared_ptr<GrpcConnection> self = weak.lock();
    if (self == nullptr || request.stop.stop_requested()) return done(std::move(reply));
    // A watch must follow the same cluster as its gets.
    const uint64_t cluster = reply.ok() && reply->sources ? reply->sources->first_cluster_id : 0;
    if (cluster != 0 && cluster != self->FirstClusterId()) {
      self->discovery_->Refresh(tried.back());
      reply = absl::UnavailableError("node " + self->AddressOf(tried.back()) + " belongs to another cluster");
    }
    if (!PollRouter::IsUnreached(reply.status())) return done(std::move(reply));
    self->AskForSources(request, tried, reply.status(), done);
  };
  if (!informant.needs_probe) return peer->AskChanges(request, answered);
  discovery_->Probe(peer->id(), [peer, request, answered](const absl::Status& status, const v1::Topology&) {
    status.ok() ? peer->AskChanges(request, answered) : answered(status);
  });
}

}  // namespace

std::shared_ptr<Connection> MakeGrpcConnection(const GrpcConnectionOptions& options) {
  auto connection = std::make_shared<GrpcConnection>(options);
  connection->RepeatChores();
  return connection;
}

}  // namespace sdk_v1
}  // namespace gyre
