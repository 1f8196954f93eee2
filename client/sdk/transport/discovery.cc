// Which topologies count, and when the next is asked for.
#include "client/sdk/transport/discovery.h"

#include <algorithm>
#include <cassert>
#include <thread>
#include <unistd.h>
#include <utility>

#include "client/sdk/transport/supported_node.h"
#include "ring/regions.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;
using Clock = std::chrono::steady_clock;

constexpr milliseconds kRefreshPause{250};   // between two refreshes
constexpr milliseconds kUnwellAgeMax{3000};  // of a topology that shows a node that is not up, or fetches
// If nodes show only older layouts for so long, the whole cluster was set back to an earlier copy.
constexpr milliseconds kBehindMax{30'000};

std::string NameOfThisMachine() {
  char name[256] = {};
  gethostname(name, sizeof name - 1);  // If it fails, the name stays empty.
  return name;
}

absl::Status Disowned(const std::string& address) {
  return absl::UnavailableError(
      "node " + address +
      " was declared dead by its cluster, or belongs to another one, and is sent no calls: take it out of "
      "the endpoints, and if it was declared dead, stop it for good");
}

}  // namespace

Discovery::Discovery(const GrpcConnectionOptions& options, std::shared_ptr<Timer> timer,
                     std::shared_ptr<Running> running)
    : environment_{.host = {},
                   .timer = std::move(timer),
                   .running = std::move(running),
                   .in_flight = std::make_shared<std::atomic<size_t>>(0),
                   .pace = std::make_shared<Pace>(),
                   .congestion = std::make_shared<Congestion>(),
                   .statistics = std::make_shared<ClientStatistics>(),
                   .clocks = std::make_shared<NodeClocks>(),
                   .connect_timeout = options.connect_timeout,
                   .credentials = options.credentials},
      topology_age_max_(options.topology_age_max),
      book_(NameOfThisMachine()),
      routes_(book_, health(), options.endpoints, std::random_device()()),
      region_(options.region) {
  std::random_device device;
  std::seed_seq seed{device(), device(), device(), device(), device(), device(), device(), device()};
  random_.seed(seed);
}

// Channels must not die on gRPC's own threads, and only an idle connection is certain of that. Where it is
// not idle, a thread of its own waits.
Discovery::~Discovery() {
  if (environment_.running->Wait(milliseconds(0))) return;
  std::thread([peers = std::move(peers_), running = environment_.running] {
    running->Wait(kLateEndMax);
  }).detach();
}

void Discovery::Shutdown() {
  std::vector<std::shared_ptr<Peer>> peers;
  {
    const std::lock_guard lock(mutex_);
    ended_ = true;
    peers = peers_;
  }
  for (const std::shared_ptr<Peer>& peer : peers) peer->Shutdown();
}

const std::shared_ptr<Peer>& Discovery::PeerAt(PeerId id) {
  assert(id < book_.size());
  while (peers_.size() <= id) {
    const auto next = static_cast<PeerId>(peers_.size());
    Peer::Environment environment = environment_;
    environment.host = weak_from_this();
    peers_.push_back(std::make_shared<Peer>(next, book_[next].address, std::move(environment)));
    peers_.back()->SetKeyspaces(keyspaces_);
    if (ended_) peers_.back()->Shutdown();  // It has no calls yet, so it calls nothing back.
  }
  return peers_[id];
}

std::shared_ptr<Peer> Discovery::PeerOf(PeerId id) {
  const std::lock_guard lock(mutex_);
  return PeerAt(id);
}

std::optional<PeerId> Discovery::Pick(const Request& request, std::span<const PeerId> avoid) {
  std::unique_lock lock(mutex_);
  const TimePoint now = Clock::now();
  // A trial must be safe to repeat, which a put is only with the cluster's time. A delete proves too little,
  // because a full disk still accepts it, and a scan may be slow on a healthy node.
  const bool suits_trial = std::holds_alternative<GetRequest>(request) ||
                           (std::holds_alternative<PutRequest>(request) && clocks().NodeTimeAt(now) != 0);
  const CallTraits traits = {.access = AccessOf(request),
                             .may_be_trial = suits_trial && avoid.empty(),
                             .needs_session = !avoid.empty() && PeerAt(avoid.back())->IsProbing()};
  const std::optional<PeerId> peer =
      routes_.ForCall(request, traits, avoid, now, environment_.in_flight->load(std::memory_order_relaxed),
                      [&](PeerId id) { return PeerAt(id)->load(now); });
  const bool stale =
      epoch_ != 0 && now - topology_at_ > (routes_.is_unsettled() ? kUnwellAgeMax : topology_age_max_);
  lock.unlock();
  if (stale) Refresh(std::nullopt);
  return peer;
}

PollRouter::Paths Discovery::PathsTo(uint64_t node) {
  std::unique_lock lock(mutex_);
  const ClusterMap& map = routes_.map();
  PollRouter::Paths paths;
  paths.is_distant = map.distant.contains(node);
  if (const auto near = map.by_node.find(node); near != map.by_node.end())
    paths.direct = PeerAt(near->second);
  for (const PeerId id : routes_.RelaysTo(node)) {
    if (paths.relays.empty() || !IsUnwanted(id)) paths.relays.push_back(PeerAt(id));
  }
  const bool stale = Clock::now() - topology_at_ > topology_age_max_;
  lock.unlock();
  if (stale) Refresh(std::nullopt);
  return paths;
}

Discovery::Informant Discovery::ForSources(std::span<const PeerId> tried) {
  const std::lock_guard lock(mutex_);
  const TimePoint now = Clock::now();
  const std::optional<PeerId> id = routes_.ForSources(tried, now);
  if (!id || ended_) return {};
  return {PeerAt(*id), epoch_ == 0 || now - topology_at_ > kUnwellAgeMax || id != routes_.last_reached()};
}

bool Discovery::IsLinearizable(const std::string& keyspace) {
  const std::lock_guard lock(mutex_);
  return routes_.map().linearizable.contains(keyspace);
}

uint64_t Discovery::FirstClusterId() {
  const std::lock_guard lock(mutex_);
  return lineage_.first_cluster_id();
}

std::string Discovery::Region() {
  const std::lock_guard lock(mutex_);
  return region_.name();
}

uint64_t Discovery::Random() {
  const std::lock_guard lock(random_mutex_);
  return random_();
}

std::string Discovery::LayoutDigest() {
  const std::lock_guard lock(mutex_);
  return layout_digest_;
}

// A session may be older than its cluster. The client then has no layout yet, and no region.
void Discovery::OnEpoch(PeerId peer, uint64_t layout_epoch) {
  if (layout_epoch > epoch_.load(std::memory_order_relaxed)) Refresh(peer);
}

// A poll follows no probe, and a forwarded port may lead to another region by now.
absl::Status Discovery::OnSources(PeerId peer, const std::string& region) {
  if (RegionOrDefault(region) == RegionOrDefault(Region())) return absl::OkStatus();
  Refresh(peer);
  return absl::UnavailableError("node " + PeerOf(peer)->address() + " is no member of this client's region");
}

// Without a layout, the call that met the trouble asks the next endpoint by itself.
void Discovery::OnForwarded(const Request& request) {
  const std::lock_guard lock(mutex_);
  routes_.NoteForwarded(request, Clock::now());
}

void Discovery::OnTrouble(PeerId peer, int failures) {
  health().OnUnreachable(peer, failures, Clock::now());
  if (epoch_ != 0) Refresh(std::nullopt);
}

void Discovery::OnStall(PeerId peer, TimePoint::duration silence) {
  health().OnHang(peer, silence, Clock::now());
  if (epoch_ != 0) Refresh(std::nullopt);
}

bool Discovery::HasWorkingSession() {
  const std::lock_guard lock(mutex_);
  return routes_.WithSession({}, Clock::now()).has_value();
}

void Discovery::ConnectToSeveral() {
  std::vector<std::shared_ptr<Peer>> peers;
  {
    const std::lock_guard lock(mutex_);
    for (const PeerId id : routes_.ForTopology(std::nullopt, Clock::now())) peers.push_back(PeerAt(id));
  }
  for (const std::shared_ptr<Peer>& peer : peers) peer->Connect();
}

void Discovery::PingOthers(PeerId silent, const std::function<void()>& answered) {
  std::vector<std::shared_ptr<Peer>> others;
  std::unique_lock lock(mutex_);
  const TimePoint now = Clock::now();
  const std::optional<PeerId> working = routes_.WithSession({&silent, 1}, now);
  if (working) others.push_back(PeerAt(*working));
  // The working session may have gone silent at the same moment, so one more node is asked.
  for (const PeerId id : routes_.ForTopology(silent, now)) {
    if (working && others.size() > 1) break;
    if (id != silent && id != working && !IsUnwanted(id)) others.push_back(PeerAt(id));
  }
  lock.unlock();
  for (const std::shared_ptr<Peer>& other : others) {
    other->channel().Ping([other, answered] {
      other->Connect();
      answered();
    });
  }
}

// A member's old address may pass to a node of another cluster, which must not get this client's writes. But
// a new client would use whatever the endpoints lead to. So this one does, too, once its own cluster is gone.
bool Discovery::MayReplaceCluster(PeerId stranger) const {
  return routes_.IsEndpoint(stranger) && std::ranges::none_of(peers_, [&](const auto& each) {
           const Lineage::Origin& origin = book_[each->id()].origin;
           return origin.cluster != 0 && !lineage_.IsStranger(origin) && each->HasSession();
         });
}

bool Discovery::ReplacesCluster(PeerId stranger) const {
  return book_[stranger].origin.cluster == unopposed_ && !ended_ && MayReplaceCluster(stranger);
}

// A cluster may be well although this client has no session with it. So some of its nodes are probed at once.
void Discovery::Vet(PeerId peer, const v1::Topology& topology,
                    std::function<void(const v1::Topology&)> then) {
  std::vector<std::shared_ptr<Peer>> witnesses;
  {
    const std::lock_guard lock(mutex_);
    if (lineage_.IsStranger(Lineage::OriginOf(topology)) && MayReplaceCluster(peer)) {
      for (const PeerId id : routes_.WitnessesAgainst(peer, Clock::now())) witnesses.push_back(PeerAt(id));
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
    witness->channel().AskTopology(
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

absl::Status Discovery::OnTopology(PeerId peer, const v1::Topology& topology) {
  const Lineage::Origin origin = Lineage::OriginOf(topology);
  std::unique_lock lock(mutex_);
  book_[peer].origin = origin;
  if (lineage_.Disowns(origin)) return Disowned(book_[peer].address);
  const bool replaced = lineage_.IsStranger(origin);
  if (replaced && !ReplacesCluster(peer)) return Disowned(book_[peer].address);
  if (absl::Status supported = CheckNodeIsSupported(topology, book_[peer].address); !supported.ok())
    return supported;
  if (replaced) {
    clocks().Forget();
    region_.Forget();
  }
  clocks().Learn(topology.now_ms(), milliseconds(topology.clock_drift_ms()), Clock::now());
  if (origin.cluster == 0) return region_.Admits(origin, book_[peer].address);  // It has joined none yet.
  unopposed_ = 0;
  // The nodes are left out if this client has that layout already.
  const bool has_nodes = !topology.nodes().empty() || !topology.distant_nodes().empty();
  std::vector<std::shared_ptr<Peer>> unwanted;
  if (has_nodes && (replaced || !IsOutdated(topology))) unwanted = Follow(topology);
  if (topology.orders_writes() != keyspaces_->orders_writes())
    SetKeyspaces(keyspaces_->WithOrdersWrites(topology.orders_writes()));
  absl::Status admitted = region_.Admits(origin, book_[peer].address);
  routes_.NoteAnswer(peer, admitted.ok());
  lock.unlock();
  for (const std::shared_ptr<Peer>& each : unwanted) each->EndSession();
  return admitted;
}

bool Discovery::IsOutdated(const v1::Topology& topology) {
  if (topology.layout_epoch() >= epoch_ || lineage_.IsSucceededBy(Lineage::OriginOf(topology))) return false;
  if (!behind_since_) behind_since_ = Clock::now();
  return Clock::now() - *behind_since_ < kBehindMax;
}

std::vector<std::shared_ptr<Peer>> Discovery::Follow(const v1::Topology& topology) {
  behind_since_.reset();
  const std::string region = region_.NameIn(topology);
  if (region.empty() || !routes_.Follow(topology, region)) return {};
  lineage_.Follow(topology);
  region_.Follow(topology);
  SetKeyspaces(KeyspaceKinds(topology));
  environment_.congestion->SetMembers(routes_.map().members.size());
  // Across a cut link all near nodes look down. So the first of them that answers has to send its own view.
  layout_digest_ = RegionOrDefault(topology.region()) == region ? topology.layout_digest() : "";
  topology_at_ = Clock::now();
  epoch_ = topology.layout_epoch();
  std::vector<std::shared_ptr<Peer>> unwanted = peers_;
  std::erase_if(unwanted, [&](const auto& each) { return !IsUnwanted(each->id()); });
  return unwanted;
}

void Discovery::SetKeyspaces(KeyspaceKinds keyspaces) {
  keyspaces_ = std::make_shared<const KeyspaceKinds>(std::move(keyspaces));
  for (const std::shared_ptr<Peer>& peer : peers_) peer->SetKeyspaces(keyspaces_);
}

// A node that a take-over has kept sent the former id when it was probed, and is a member still.
bool Discovery::IsUnwanted(PeerId peer) const {
  const AddressBook::Entry& entry = book_[peer];
  if (entry.origin.node.empty() || routes_.IsMember(peer)) return false;
  return lineage_.Disowns(entry.origin) || !region_.Admits(entry.origin, entry.address).ok();
}

void Discovery::Probe(PeerId id, std::function<void(const absl::Status&, const v1::Topology&)> done) {
  PeerOf(id)->AskTopology([weak = weak_from_this(), id, done = std::move(done)](
                              const grpc::Status& status, const v1::Topology& topology) {
    const std::shared_ptr<Discovery> self = weak.lock();
    if (self == nullptr) return done(absl::CancelledError("the client was destroyed"), topology);
    done(status.ok() ? self->OnTopology(id, topology) : self->PeerOf(id)->channel().WhyNotReached(status),
         topology);
  });
}

void Discovery::Refresh(std::optional<PeerId> first) {
  std::unique_lock lock(mutex_);
  if (ended_ || std::exchange(refreshing_, true)) return;
  const TimePoint now = Clock::now();
  const TimePoint earliest = refresh_after_;
  std::vector<PeerId> asked = routes_.ForTopology(first, now);
  lock.unlock();
  if (now < earliest) return RefreshLater(earliest);
  AskInTurn(std::move(asked));
  LookForSuccessor();
}

void Discovery::RefreshLater(TimePoint time) {
  environment_.timer->RunAt(time, [weak = weak_from_this()](Wake wake) {
    const std::shared_ptr<Discovery> self = weak.lock();
    if (self == nullptr || wake == Wake::kStopped) return;
    {
      const std::lock_guard lock(self->mutex_);
      self->refreshing_ = false;
    }
    self->Refresh(std::nullopt);
  });
}

void Discovery::AskInTurn(std::vector<PeerId> asked) {
  if (asked.empty()) {
    const std::lock_guard lock(mutex_);
    refreshing_ = false;
    topology_at_ = Clock::now();  // Also after a failure: the next is asked for in a while, or for a cause.
    refresh_after_ = topology_at_ + kRefreshPause;
    return;
  }
  const PeerId id = asked.front();
  asked.erase(asked.begin());
  Probe(id,
        [weak = weak_from_this(), asked = std::move(asked)](const absl::Status& status, const v1::Topology&) {
          if (const std::shared_ptr<Discovery> self = weak.lock())
            self->AskInTurn(status.ok() ? std::vector<PeerId>() : asked);
        });
}

// The side that a take-over left behind never hears of it: to that side the kept nodes are just down. So each
// refresh also asks one member that is said not to be up. Its answer counts only if it has taken over.
void Discovery::LookForSuccessor() {
  std::shared_ptr<Peer> peer;
  {
    const std::lock_guard lock(mutex_);
    const std::optional<PeerId> absent = routes_.NextAbsent();
    if (!absent) return;
    peer = PeerAt(*absent);
  }
  peer->AskTopology([weak = weak_from_this(), id = peer->id()](const grpc::Status& status,
                                                               const v1::Topology& topology) {
    const std::shared_ptr<Discovery> self = weak.lock();
    if (self == nullptr || !status.ok()) return;
    if (const std::lock_guard lock(self->mutex_); !self->lineage_.IsSucceededBy(Lineage::OriginOf(topology)))
      return;
    self->OnTopology(id, topology).IgnoreError();
  });
}

}  // namespace sdk_v1
}  // namespace gyre
