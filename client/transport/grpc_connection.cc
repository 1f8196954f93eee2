// The nodes, the routing to them, and when the topology is asked for again.
#include "client/transport/grpc_connection.h"

#include <algorithm>
#include <atomic>
#include <cassert>
#include <map>
#include <mutex>
#include <random>
#include <set>
#include <thread>
#include <unistd.h>
#include <utility>

#include "client/base/timer.h"
#include "client/transport/cluster_map.h"
#include "client/transport/lineage.h"
#include "client/transport/peer.h"
#include "client/transport/poll_router.h"
#include "client/transport/routing.h"
#include "proto/poller_nudge.h"
#include "ring/rendezvous.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;
using Clock = std::chrono::steady_clock;
using ChangesDone = std::function<void(absl::StatusOr<ChangesReply>)>;

constexpr milliseconds kEndBound{1000};  // waited for gRPC to let go of streams
constexpr milliseconds kEndBoundLate{60000};
constexpr milliseconds kRefreshPause{250};   // between two refreshes
constexpr milliseconds kUnwellAgeMax{3000};  // of a topology that shows a node that is not up, or fetches
constexpr milliseconds kAvoidFirst{1000};    // a node that failed, doubled with each further failure
constexpr milliseconds kAvoidMax{8000};
constexpr int kPausePerStall = 20;  // so long a node is left alone for each moment that it kept calls waiting
constexpr size_t kAsked = 4;        // nodes asked for a topology before giving up until the next cause
// If nodes show only older layouts for so long, the whole cluster was set back to an earlier copy.
constexpr milliseconds kBehindMax{30'000};
constexpr size_t kPeersMax = 2 * Ring::kMembersMax;

const std::string& KeyspaceNameOf(const Request& request) {
  return std::visit([](const auto& r) -> const std::string& { return r.keyspace; }, request);
}

std::string_view KeyOf(const Request& request) {
  return std::visit(
      [](const auto& r) -> std::string_view {
        if constexpr (requires { r.key; }) {
          return r.key;
        } else {  // what names its partition; a page of none may be read by any node
          return r.prefix.empty() && r.range ? r.range->from : r.prefix;
        }
      },
      request);
}

uint64_t WallMs() {
  return static_cast<uint64_t>(std::chrono::system_clock::now().time_since_epoch() / milliseconds(1));
}

// The rank of a node for FavourAtHome.
uint64_t RankHere(const std::string& address) {
  static const uint64_t here = [] {
    char name[256] = {};
    gethostname(name, sizeof name - 1);  // where it fails: as of a machine without a name
    return TokenOf(name).value;
  }();
  return PlaceInRound(TokenOf(address).value, here);
}

class GrpcConnection final : public Connection,
                             public PeerHost,
                             public std::enable_shared_from_this<GrpcConnection> {
 public:
  explicit GrpcConnection(GrpcConnectionOptions options)
      : options_(std::move(options)),
        timer_(std::make_shared<Timer>()),
        running_(std::make_shared<Running>()) {
    std::random_device device;
    std::seed_seq seed{device(), device(), device(), device(), device(), device(), device(), device()};
    random_.seed(seed);
  }

  ~GrpcConnection() override {
    // Channels must not die on gRPC's own threads, and only an idle connection is certain of that. Where it
    // is not idle, a thread of its own waits.
    if (running_->Wait(milliseconds(0))) return;
    std::thread([peers = std::move(peers_), nudge = std::move(nudge_), running = running_] {
      running->Wait(kEndBoundLate);
    }).detach();
  }

  void Shutdown() override {
    std::vector<std::shared_ptr<Peer>> peers;
    {
      const std::lock_guard lock(mutex_);
      ended_ = true;
      peers = peers_;
    }
    for (const std::shared_ptr<Peer>& peer : peers) peer->Shutdown();
    timer_->Stop();
    // On one of gRPC's own threads the wait would be for itself.
    if (!Cork::Active()) running_->Wait(kEndBound);
  }

  // Until Shutdown. A watch needs it as much as a session does.
  void KeepPollerAwake() {
    timer_->RunAt(Clock::now() + PollerNudge::kEvery, [weak = weak_from_this()](Wake wake) {
      const std::shared_ptr<GrpcConnection> self = weak.lock();
      if (self == nullptr || wake == Wake::kStopped) return;
      self->running_->Enter();
      self->nudge_->Nudge([running = self->running_] { running->Leave(); });
      self->KeepPollerAwake();
    });
  }

  void AddEndpoints() {
    const std::lock_guard lock(mutex_);
    for (const std::string& endpoint : options_.endpoints) {
      if (const std::optional<PeerId> id = Intern(endpoint)) endpoints_.push_back(*id);
    }
  }

  std::optional<PeerId> Pick(const Request& request, std::span<const PeerId> avoid) override {
    std::optional<PeerId> peer;
    bool stale = false;
    {
      const std::lock_guard lock(mutex_);
      const TimePoint now = Clock::now();
      if (routing_) {
        const bool gathers = AsksSeveral(request);
        const size_t in_flight = in_flight_->load(std::memory_order_relaxed);
        const bool first_coordinates = linearizable_.contains(KeyspaceNameOf(request));
        const auto score = [&](PeerId id) {
          if (first_coordinates) return Alike(id);
          const Load load = peers_[id]->load(now);
          return gathers ? Favour(id, load, in_flight, now) : FavourAtHome(ranks_[id], load, in_flight);
        };
        const Routing& routing = serving_ && !first_coordinates ? *serving_ : *routing_;
        peer = routing.Pick(KeyspaceNameOf(request), KeyOf(request), now, avoid_until_, avoid, score);
        stale = now - topology_at_ > (all_up_ && !serving_ ? options_.topology_age_max : kUnwellAgeMax);
      }
      // Behind a forwarded port no member can be reached, and a call gives up before it has tried them all.
      if (!peer || avoid.size() == kAsked) {
        const std::optional<PeerId> endpoint = PickAny(endpoints_, now, avoid_until_, avoid);
        if (endpoint && (!peer || now >= avoid_until_[*endpoint])) peer = endpoint;
      }
    }
    if (stale) Refresh(std::nullopt);
    return peer;
  }

  void Send(PeerId peer, std::shared_ptr<Exchange> exchange, SendOptions options) override {
    PeerOf(peer)->Send(exchange, options);
  }

  void AskChanges(const ChangesRequest& request, const ChangesDone& done) override;
  void AskRules(PeerId id, const std::string& keyspace,
                const std::function<void(absl::StatusOr<KeyspaceRules>)>& done) override {
    PeerOf(id)->AskTopology([weak = weak_from_this(), id, keyspace, done](const grpc::Status& status,
                                                                          const v1::Topology& topology) {
      const std::shared_ptr<GrpcConnection> self = weak.lock();
      if (self == nullptr) return done(absl::CancelledError("the client was destroyed"));
      if (status.ok() && self->OnTopology(id, topology)) return done(RulesIn(topology, keyspace));
      self->Avoid(id, kAvoidFirst);
      done(self->PeerOf(id)->WhyNotReached(status));
    });
  }

  std::string AddressOf(PeerId peer) override { return PeerOf(peer)->address(); }
  TimePoint Now() override { return Clock::now(); }
  void RunAt(TimePoint time, std::function<void(Wake)> task) override {
    timer_->RunAt(time, [task = std::move(task)](Wake wake) {
      const Cork cork;
      task(wake);
    });
  }
  uint64_t Random() override {
    const std::lock_guard lock(random_mutex_);
    return random_();
  }

  bool IsLinearizable(const std::string& keyspace) override {
    const std::lock_guard lock(mutex_);
    return linearizable_.contains(keyspace);
  }
  uint64_t Stamp() override { return WallMs() + stamp_offset_ms_.load(std::memory_order_relaxed); }
  void CorrectStamp(uint64_t stamp_ms) override { stamp_offset_ms_ = stamp_ms - WallMs(); }
  milliseconds ClockDrift() override {
    const std::lock_guard lock(mutex_);
    return drift_ == milliseconds(0) ? Connection::ClockDrift() : drift_;
  }

  uint64_t NodeTimeAt(TimePoint time) override {
    const std::lock_guard lock(mutex_);
    return node_epoch_ ? static_cast<uint64_t>((time - *node_epoch_) / milliseconds(1)) : 0;
  }

  uint64_t FirstClusterId() override {
    const std::lock_guard lock(mutex_);
    return lineage_.first_cluster_id();
  }

  void Vet(PeerId peer, const v1::Topology& topology, std::function<void(const v1::Topology&)> then) override;
  bool OnTopology(PeerId peer, const v1::Topology& topology) override;
  std::string LayoutDigest() override {
    const std::lock_guard lock(mutex_);
    return layout_digest_;
  }

  void OnEpoch(PeerId peer, uint64_t layout_epoch) override {
    // Without a topology there is nothing to be older; 0 means that the reply did not say.
    const uint64_t known = epoch_.load(std::memory_order_relaxed);
    if (known != 0 && layout_epoch > known) Refresh(peer);
  }
  void OnWell(PeerId peer) override {
    const std::lock_guard lock(mutex_);
    avoid_until_[peer] = stalled_until_[peer];  // that it can be reached does not make it faster
  }
  void OnTrouble(PeerId peer, int failures) override {
    Avoid(peer, std::min(kAvoidMax, kAvoidFirst * (1 << std::min(failures - 1, 4))));
  }
  void OnStall(PeerId peer, TimePoint::duration silence) override {
    const TimePoint::duration pause = std::min<TimePoint::duration>(kAvoidMax, kPausePerStall * silence);
    {
      const std::lock_guard lock(mutex_);
      stalled_until_[peer] = Clock::now() + pause;
    }
    Avoid(peer, pause);
  }

 private:
  void Avoid(PeerId peer, TimePoint::duration pause) {
    {
      const std::lock_guard lock(mutex_);
      avoid_until_[peer] = std::max(Clock::now() + pause, stalled_until_[peer]);
      if (!routing_) return;  // the call that met the trouble asks the next endpoint by itself
    }
    Refresh(std::nullopt);
  }

  std::shared_ptr<Peer> PeerOf(PeerId id) {
    const std::lock_guard lock(mutex_);
    assert(id < peers_.size());
    return peers_[id];
  }

  // REQUIRES: mutex_ is held. Whether it is a get that several replicas answer.
  bool AsksSeveral(const Request& request) const {
    const auto* const get = std::get_if<GetRequest>(&request);
    if (get == nullptr) return false;
    return get->r ? *get->r != Replicas::One() && *get->r != Replicas::Count(1)
                  : !read_by_one_.contains(get->keyspace);
  }

  // REQUIRES: mutex_ is held. nullopt when there are too many, and after Shutdown.
  std::optional<PeerId> Intern(const std::string& address) {
    if (const auto known = ids_.find(address); known != ids_.end()) return known->second;
    if (ended_ || peers_.size() >= kPeersMax) return std::nullopt;
    const PeerId id = static_cast<PeerId>(peers_.size());
    peers_.push_back(std::make_shared<Peer>(id, address,
                                            Peer::Environment{.host = weak_from_this(),
                                                              .timer = timer_,
                                                              .running = running_,
                                                              .in_flight = in_flight_,
                                                              .pace = pace_,
                                                              .congestion = congestion_,
                                                              .connect_timeout = options_.connect_timeout,
                                                              .credentials = options_.credentials}));
    avoid_until_.push_back(TimePoint());
    stalled_until_.push_back(TimePoint());
    origins_.emplace_back();
    ranks_.push_back(RankHere(address));
    ids_.emplace(address, id);
    return id;
  }

  std::vector<std::shared_ptr<Peer>> WitnessesAgainst(PeerId stranger) const;  // REQUIRES: mutex_ is held
  bool MayReplaceCluster(PeerId stranger) const;                               // REQUIRES: mutex_ is held
  bool ReplacesCluster(PeerId stranger) const;                                 // REQUIRES: mutex_ is held
  void Follow(const v1::Topology& topology);                                   // REQUIRES: mutex_ is held
  // Asks for a topology, `first` first; soon if one was asked for only just now.
  void Refresh(std::optional<PeerId> first);
  void RefreshLater(TimePoint time);
  // Asks the last of `asked`, and if that fails the one before it.
  void AskNext(std::vector<std::shared_ptr<Peer>> asked);
  void RefreshDone();
  void LookForSuccessor();
  // Asks one node after the other. `failure`: of the last of those that were `tried`.
  void AskForSources(const ChangesRequest& request, std::vector<PeerId> tried, const absl::Status& failure,
                     const ChangesDone& done);

  const GrpcConnectionOptions options_;
  const std::shared_ptr<Timer> timer_;
  const std::shared_ptr<Running> running_;
  std::unique_ptr<PollerNudge> nudge_ = std::make_unique<PollerNudge>();  // used on the timer's thread
  const Outstanding::Count in_flight_ = std::make_shared<std::atomic<size_t>>(0);
  const std::shared_ptr<Pace> pace_ = std::make_shared<Pace>();
  const std::shared_ptr<Congestion> congestion_ = std::make_shared<Congestion>();
  const std::shared_ptr<PollRouter> polls_ = std::make_shared<PollRouter>();
  std::atomic<uint64_t> epoch_{0};            // of routing_; 0: none
  std::atomic<uint64_t> stamp_offset_ms_{0};  // modulo 2^64

  std::mutex mutex_;                          // guards what follows
  std::vector<std::shared_ptr<Peer>> peers_;  // by PeerId
  std::vector<TimePoint> avoid_until_;        // by PeerId
  std::vector<TimePoint> stalled_until_;      // by PeerId; never later than that
  std::vector<uint64_t> ranks_;               // by PeerId
  std::vector<Lineage::Origin> origins_;      // by PeerId: of the last topology that it told
  std::map<std::string, PeerId> ids_;         // by address
  std::vector<PeerId> endpoints_;
  std::optional<PeerId> last_reached_;  // The node whose topology came last.
  Lineage lineage_;
  uint64_t unopposed_ = 0;  // Another cluster, for which Vet has found no node of this one alive. 0: none.
  std::optional<TimePoint> behind_since_;  // Since then every topology was older than routing_.
  std::optional<Routing> routing_;
  std::string layout_digest_;          // of routing_
  std::optional<Routing> serving_;     // as in ClusterMap
  std::set<std::string> read_by_one_;  // keyspaces of which one replica answers a get
  std::set<std::string> linearizable_;
  std::vector<PeerId> members_;         // of routing_
  std::map<uint64_t, PeerId> by_node_;  // the same, by their ids
  std::vector<PeerId> absent_;          // where those of them that are not up may be
  size_t next_absent_ = 0;
  milliseconds drift_{0};  // the highest that a node has told
  // 1970 by the clock of the node that answered last. A slow answer makes it later, and so times earlier.
  std::optional<TimePoint> node_epoch_;
  TimePoint topology_at_;
  bool all_up_ = true;
  bool ended_ = false;
  bool refreshing_ = false;
  bool refresh_planned_ = false;
  TimePoint refresh_after_;

  std::mutex random_mutex_;
  std::mt19937_64 random_;  // guarded by random_mutex_
};

// A member's old address may pass to a node of another cluster, which must not get this client's writes. But
// a new client would use whatever the endpoints lead to. So this one does, too, once its own cluster is gone.
bool GrpcConnection::MayReplaceCluster(PeerId stranger) const {
  return std::ranges::count(endpoints_, stranger) > 0 && std::ranges::none_of(peers_, [&](const auto& each) {
           const Lineage::Origin& origin = origins_[each->id()];
           return origin.cluster != 0 && !lineage_.IsStranger(origin) && each->HasSession();
         });
}

bool GrpcConnection::ReplacesCluster(PeerId stranger) const {
  return origins_[stranger].cluster == unopposed_ && !ended_ && MayReplaceCluster(stranger);
}

// Other endpoints count too, because behind forwarded ports no member can be reached.
std::vector<std::shared_ptr<Peer>> GrpcConnection::WitnessesAgainst(PeerId stranger) const {
  std::vector<std::shared_ptr<Peer>> witnesses;
  std::vector<PeerId> taken = {stranger};
  for (const std::vector<PeerId>* const group : {&members_, &endpoints_}) {
    for (size_t i = 0; i < kAsked; ++i) {
      const std::optional<PeerId> id = PickAny(*group, Clock::now(), avoid_until_, taken);
      if (!id) break;
      taken.push_back(*id);
      witnesses.push_back(peers_[*id]);
    }
  }
  return witnesses;
}

// A cluster may be well although this client has no session with it. So some of its nodes are probed at once.
void GrpcConnection::Vet(PeerId peer, const v1::Topology& topology,
                         std::function<void(const v1::Topology&)> then) {
  std::vector<std::shared_ptr<Peer>> witnesses;
  {
    const std::lock_guard lock(mutex_);
    if (lineage_.IsStranger(Lineage::OriginOf(topology)) && MayReplaceCluster(peer)) {
      witnesses = WitnessesAgainst(peer);
      if (witnesses.empty()) unopposed_ = topology.cluster_id();
    }
  }
  if (witnesses.empty()) return then(topology);
  struct Round {
    v1::Topology topology;
    std::function<void(const v1::Topology&)> then;
    size_t awaited = 0;  // guarded by mutex_; 0 once it is decided
  };
  const auto round = std::make_shared<Round>(Round{topology, std::move(then), witnesses.size()});
  for (const std::shared_ptr<Peer>& witness : witnesses) {
    witness->AskUnvetted(
        [self = shared_from_this(), round](const grpc::Status& status, const v1::Topology& told) {
          {
            const std::lock_guard lock(self->mutex_);
            if (round->awaited == 0) return;
            const Lineage::Origin origin = Lineage::OriginOf(told);
            const bool is_ours = status.ok() && origin.cluster != 0 && !self->lineage_.IsStranger(origin) &&
                                 !self->lineage_.Disowns(origin);
            round->awaited = is_ours ? 0 : round->awaited - 1;
            if (round->awaited > 0) return;
            self->unopposed_ = is_ours ? 0 : round->topology.cluster_id();
          }
          round->then(round->topology);
        });
  }
}

bool GrpcConnection::OnTopology(PeerId peer, const v1::Topology& topology) {
  const Lineage::Origin origin = Lineage::OriginOf(topology);
  std::vector<std::shared_ptr<Peer>> disowned;
  {
    const std::lock_guard lock(mutex_);
    origins_[peer] = origin;
    if (lineage_.Disowns(origin)) return false;
    const bool replaced = lineage_.IsStranger(origin);
    if (replaced && !ReplacesCluster(peer)) return false;
    if (replaced) {
      drift_ = milliseconds(0);
      stamp_offset_ms_ = 0;
    }
    if (origin.cluster != 0) {
      last_reached_ = peer;
      unopposed_ = 0;
    }
    drift_ = std::max(drift_, milliseconds(topology.clock_drift_ms()));
    if (topology.now_ms() != 0) node_epoch_ = Clock::now() - milliseconds(topology.now_ms());
    if (topology.nodes().empty()) return true;  // this client has that layout already
    if (origin.cluster == 0) return true;       // not formed: there is nothing to place keys by
    const bool behind = routing_ && topology.layout_epoch() < routing_->epoch();
    if (behind && !replaced && !lineage_.IsSucceededBy(origin)) {
      if (!behind_since_) behind_since_ = Clock::now();
      if (Clock::now() - *behind_since_ < kBehindMax) return true;
    }
    behind_since_.reset();
    Follow(topology);
    for (PeerId id = 0; id < peers_.size(); ++id) {
      // A kept node told the former id when it was probed, and is a member still.
      if (lineage_.Disowns(origins_[id]) && std::ranges::count(members_, id) == 0)
        disowned.push_back(peers_[id]);
    }
  }
  for (const std::shared_ptr<Peer>& each : disowned) each->EndSession();
  return true;
}

void GrpcConnection::Follow(const v1::Topology& topology) {
  ClusterMap map =
      MapOf(topology, [this](const std::string& address) { return Intern(address).value_or(kNoPeer); });
  absl::StatusOr<Routing> routing = Routing::Build(std::move(map.routing));
  if (!routing.ok()) return;  // no ring to route by: any endpoint will do
  lineage_.Follow(topology);
  routing_ = *std::move(routing);
  serving_.reset();
  if (map.serving) {
    absl::StatusOr<Routing> serving = Routing::Build(*std::move(map.serving));
    if (serving.ok()) serving_ = *std::move(serving);
  }
  read_by_one_ = std::move(map.read_by_one);
  linearizable_ = std::move(map.linearizable);
  members_ = std::move(map.members);
  by_node_ = std::move(map.by_node);
  // The first one is asked for the next topology. All clients together would overload a single member.
  std::ranges::shuffle(members_, std::minstd_rand(static_cast<uint32_t>(Random())));
  congestion_->SetMembers(members_.size());
  layout_digest_ = topology.layout_digest();
  absent_ = std::move(map.absent);
  all_up_ = map.all_up;
  for (const PeerId endpoint : endpoints_) {  // nodes that have restarted know no address of an absent member
    if (!all_up_ && std::ranges::count(members_, endpoint) == 0) absent_.push_back(endpoint);
  }
  topology_at_ = Clock::now();
  epoch_.store(routing_->epoch(), std::memory_order_relaxed);
}

void GrpcConnection::AskChanges(const ChangesRequest& request, const ChangesDone& done) {
  if (request.node == 0) return AskForSources(request, {}, absl::UnavailableError("no node is known"), done);
  PollRouter::Paths paths;
  bool stale = false;
  {
    const std::lock_guard lock(mutex_);
    if (const auto known = by_node_.find(request.node); known != by_node_.end())
      paths.direct = peers_[known->second];
    if (last_reached_) paths.relays.push_back(peers_[*last_reached_]);
    for (const PeerId endpoint : endpoints_) paths.relays.push_back(peers_[endpoint]);
    stale = Clock::now() - topology_at_ > options_.topology_age_max;
  }
  if (paths.relays.empty()) return done(absl::UnavailableError("no node is known"));
  if (stale) Refresh(std::nullopt);
  polls_->Ask(request, paths, done);
}

// A watcher asks this at its start, and while a source fails. It then needs the sources' addresses, too.
void GrpcConnection::AskForSources(const ChangesRequest& request, std::vector<PeerId> tried,
                                   const absl::Status& failure, const ChangesDone& done) {
  std::shared_ptr<Peer> peer;
  bool has_addresses = false;
  {
    const std::lock_guard lock(mutex_);
    const TimePoint now = Clock::now();
    std::optional<PeerId> id =
        tried.size() < kAsked ? PickAny(members_, now, avoid_until_, tried) : std::nullopt;
    if (!id) id = PickAny(endpoints_, now, avoid_until_, tried);
    if (tried.empty() && last_reached_ && now >= avoid_until_[*last_reached_]) id = last_reached_;
    if (id && !ended_) peer = peers_[*id];
    has_addresses = routing_ && now - topology_at_ <= kUnwellAgeMax && id == last_reached_;
  }
  if (peer == nullptr) return done(failure);
  tried.push_back(peer->id());
  const auto answered = [weak = weak_from_this(), request, tried = std::move(tried),
                         done](absl::StatusOr<ChangesReply> reply) {
    const std::shared_ptr<GrpcConnection> self = weak.lock();
    if (self == nullptr || request.stop.stop_requested()) return done(std::move(reply));
    // A watch must follow the same cluster as its gets.
    const uint64_t cluster = reply.ok() && reply->sources ? reply->sources->first_cluster_id : 0;
    if (cluster != 0 && cluster != self->FirstClusterId()) {
      self->Refresh(tried.back());
      reply = absl::UnavailableError("node " + self->AddressOf(tried.back()) + " belongs to another cluster");
    }
    if (!PollRouter::IsUnreached(reply.status())) return done(std::move(reply));
    self->AskForSources(request, tried, reply.status(), done);
  };
  if (has_addresses) return peer->AskChanges(request, answered);
  peer->AskTopology([weak = weak_from_this(), peer, request, answered](const grpc::Status& status,
                                                                       const v1::Topology& topology) {
    const std::shared_ptr<GrpcConnection> self = weak.lock();
    if (self == nullptr) return answered(absl::CancelledError("the client was destroyed"));
    if (!status.ok() || !self->OnTopology(peer->id(), topology)) return answered(peer->WhyNotReached(status));
    peer->AskChanges(request, answered);
  });
}

void GrpcConnection::Refresh(std::optional<PeerId> first) {
  std::vector<std::shared_ptr<Peer>> asked;
  TimePoint later;
  {
    const std::lock_guard lock(mutex_);
    const TimePoint now = Clock::now();
    if (ended_ || refreshing_ || refresh_planned_) return;
    if (now < refresh_after_) {
      refresh_planned_ = true;
      later = refresh_after_;
    } else {
      refreshing_ = true;
      std::vector<PeerId> tried;
      const auto add = [&](std::optional<PeerId> peer) {
        if (peer) tried.push_back(*peer);
      };
      add(first);
      while (tried.size() < kAsked) {
        const size_t before = tried.size();
        add(PickAny(members_, now, avoid_until_, tried));
        if (tried.size() == before) add(PickAny(endpoints_, now, avoid_until_, tried));
        if (tried.size() == before) break;
      }
      add(PickAny(endpoints_, now, avoid_until_, tried));  // All members may be gone, or out of reach.
      for (auto peer = tried.rbegin(); peer != tried.rend(); ++peer) asked.push_back(peers_[*peer]);
    }
  }
  if (later != TimePoint()) return RefreshLater(later);
  AskNext(std::move(asked));
  LookForSuccessor();
}

void GrpcConnection::RefreshLater(TimePoint time) {
  timer_->RunAt(time, [weak = weak_from_this()](Wake wake) {
    const std::shared_ptr<GrpcConnection> self = weak.lock();
    if (self == nullptr || wake == Wake::kStopped) return;
    {
      const std::lock_guard lock(self->mutex_);
      self->refresh_planned_ = false;
    }
    self->Refresh(std::nullopt);
  });
}

void GrpcConnection::AskNext(std::vector<std::shared_ptr<Peer>> asked) {
  if (asked.empty()) return RefreshDone();
  const std::shared_ptr<Peer> peer = std::move(asked.back());
  asked.pop_back();
  peer->AskTopology([weak = weak_from_this(), id = peer->id(), asked = std::move(asked)](
                        const grpc::Status& status, const v1::Topology& topology) {
    const std::shared_ptr<GrpcConnection> self = weak.lock();
    if (self == nullptr) return;
    if (!status.ok() || !self->OnTopology(id, topology)) return self->AskNext(asked);
    self->RefreshDone();
  });
}

// The side that a take-over left behind never hears of it: to that side the kept nodes are just down. So each
// refresh also asks one member that is said not to be up. Its answer counts only if it has taken over.
void GrpcConnection::LookForSuccessor() {
  std::shared_ptr<Peer> peer;
  {
    const std::lock_guard lock(mutex_);
    if (absent_.empty()) return;
    peer = peers_[absent_[next_absent_++ % absent_.size()]];
  }
  peer->AskTopology([weak = weak_from_this(), id = peer->id()](const grpc::Status& status,
                                                               const v1::Topology& topology) {
    const std::shared_ptr<GrpcConnection> self = weak.lock();
    if (self == nullptr || !status.ok()) return;
    if (const std::lock_guard lock(self->mutex_); !self->lineage_.IsSucceededBy(Lineage::OriginOf(topology)))
      return;
    self->OnTopology(id, topology);
  });
}

void GrpcConnection::RefreshDone() {
  const std::lock_guard lock(mutex_);
  refreshing_ = false;
  topology_at_ = Clock::now();  // also after a failure: the next is asked for in a while, or for a cause
  refresh_after_ = topology_at_ + kRefreshPause;
}

}  // namespace

std::shared_ptr<Connection> MakeGrpcConnection(GrpcConnectionOptions options) {
  auto connection = std::make_shared<GrpcConnection>(std::move(options));
  connection->AddEndpoints();  // nodes point back to it, so it must be shared first
  connection->KeepPollerAwake();
  return connection;
}

}  // namespace sdk_v1
}  // namespace gyre
