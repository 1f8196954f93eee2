// Peer links: one stream to every other member.
#include "server/rpc/peer/peer_links.h"

#include <algorithm>
#include <spdlog/spdlog.h>
#include <utility>

#include "ring/features.h"
#include "server/core/layout/neighbours.h"

namespace gyre {
namespace {

constexpr Duration kRetryFirst = Millis(50);
constexpr Duration kRetryMost = Millis(1000);

Duration RetryAfter(int failures) {
  return std::min(kRetryFirst * (1 << std::min(failures, 10)), kRetryMost);
}

std::string Refusal(const NodeInfoValue& info) {
  return "Node " + ToString(info.id) + " at " + info.peer_address + " runs " + info.facts.version +
         " and gets no link, because only neighbouring releases serve together. Upgrade it to " +
         FirstVersionAt(feature::kServing.since) + ".";
}

}  // namespace

PeerLinks::PeerLinks(NodeId self, Clock& clock, LaneInbox& inbox, PeerLink::World world)
    : self_(self), clock_(clock), started_(clock.Read().steady), inbox_(inbox), world_(world) {}

void PeerLinks::Update(const Layouts& layouts, const ClusterState::Known& known,
                       const std::vector<NodeId>& suspects) {
  const Instant now = clock_.Read().steady;
  absl::MutexLock lock(&mutex_);
  if (stopped_) return;
  cluster_id_ = layouts.view->layout.cluster_id;
  large_ = IsLarge(layouts.view->layout);
  outsider_ = !layouts.MayLink(self_);
  expects_links_ = !outsider_ && std::ranges::any_of(layouts.view->layout.members, [&](const Member& member) {
    return member.id != self_ && !layouts.GaveUp(member.id);
  });
  // Send may hold a link on one of gRPC's threads, where it must not be destroyed.
  std::erase_if(ending_, [](const auto& link) { return link->ended() && link.use_count() == 1; });
  for (const auto& [id, info] : known) {
    if (id == self_ || !layouts.MayLink(id) || info.peer_address.empty()) continue;
    Peer& peer = PeerOf(id);
    if (peer.link != nullptr && peer.address != info.peer_address) peer.link->Cancel();  // it moved
    if (peer.link != nullptr && peer.link->up()) peer.failures = 0;
    if (peer.link != nullptr && peer.link->ended()) {
      ending_.push_back(std::exchange(peer.link, nullptr));
      peer.retry_at = now + RetryAfter(peer.failures++);
    }
    peer.address = info.peer_address;
    const bool too_old = Predates(feature::kServing, info.facts.version);
    if (too_old) End(std::exchange(peer.link, nullptr));
    if (!std::exchange(peer.too_old, too_old) && too_old) spdlog::warn("{}", Refusal(info));
    if (peer.link == nullptr && now >= peer.retry_at && !outsider_ && !too_old) OpenLink(id, peer);
    peer.suspected = std::ranges::binary_search(suspects, id);
    TellLane(id, peer);
    if (!logs_ || outsider_) continue;  // A node outside the layout has no links to judge its peers by.
    if (const Liveness::State before = std::exchange(peer.logged, peer.state); before != peer.state) {
      const bool worse = before == Liveness::State::kUp || peer.state == Liveness::State::kDown;
      // From down to up it passes through suspect, which would read like a second failure.
      if (worse || peer.state == Liveness::State::kUp)
        spdlog::log(worse ? spdlog::level::warn : spdlog::level::info, "{}", Sentence(id, peer));
    }
  }
  absl::erase_if(peers_, [&](auto& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    auto& [id, peer] = entry;
    if (layouts.MayLink(id) && (layouts.HasMember(id) || known.contains(id))) return false;
    End(std::move(peer.link));
    TellLane(id, peer);
    peer.address.clear();
    return peer.incoming == 0;  // its own link to this node is counted until it ends
  });
}

std::string PeerLinks::Sentence(NodeId node, const Peer& peer) {
  const std::string name = "Node " + ToString(node) + " at " + peer.address;
  if (peer.state == Liveness::State::kUp) return name + " is up.";
  if (peer.state == Liveness::State::kDown)
    return name + " is down: there is no connection to it, and no heartbeat from it.";
  return name +
         (peer.suspected ? " is connected, but its heartbeats have stopped" : " is no longer connected") +
         ": it gets no requests until it is back.";
}

PeerLinks::Peer& PeerLinks::PeerOf(NodeId node) {
  const auto [peer, added] = peers_.try_emplace(node);
  if (added) peer->second.since = clock_.Read().steady;
  return peer->second;
}

void PeerLinks::OpenLink(NodeId node, Peer& peer) {
  peer.link = PeerLink::Open(
      {cluster_id_, self_, node, peer.address, large_}, [this, node] { Settle(node); }, world_);
}

void PeerLinks::Incoming(NodeId from, bool open) {
  absl::MutexLock lock(&mutex_);
  if (stopped_) return;
  Peer& peer = PeerOf(from);
  peer.incoming += open ? 1 : -1;
  if (open && !peer.address.empty() && (peer.link == nullptr || peer.link->ended())) {
    End(std::move(peer.link));
    OpenLink(from, peer);
  }
  TellLane(from, peer);
}

void PeerLinks::Settle(NodeId node) {
  absl::MutexLock lock(&mutex_);
  const auto peer = peers_.find(node);
  if (peer != peers_.end()) TellLane(node, peer->second);
}

void PeerLinks::TellLane(NodeId node, Peer& peer) {
  const bool linked = peer.incoming > 0 && peer.link != nullptr && peer.link->up();
  was_linked_ |= linked;
  const bool was_up = peer.state == Liveness::State::kUp;
  if ((linked || (outsider_ && !peer.address.empty())) && !peer.suspected) {
    peer.state = Liveness::State::kUp;
  } else {
    peer.state = linked || !peer.suspected ? Liveness::State::kSuspect : Liveness::State::kDown;
  }
  if ((peer.state == Liveness::State::kUp) != was_up) peer.since = clock_.Read().steady;
  if (peer.state == Liveness::State::kUp || peer.suspected) {
    peer.unlinked_since.reset();
  } else if (!peer.unlinked_since) {
    peer.unlinked_since = clock_.Read().steady;
  }
  const bool up = linked && !peer.suspected;
  if (std::exchange(peer.asked, up) == up) return;
  if (up) {
    inbox_.Push(PeerUp{node});
  } else {
    inbox_.Push(PeerDown{node});
  }
}

void PeerLinks::End(std::shared_ptr<PeerLink> link) {
  if (link == nullptr) return;
  link->Cancel();
  ending_.push_back(std::move(link));
}

void PeerLinks::Send(NodeId to, LayoutMark layout, std::vector<Message> batch) {
  std::shared_ptr<PeerLink> link;
  {
    absl::MutexLock lock(&mutex_);
    const auto peer = peers_.find(to);
    if (peer != peers_.end()) link = peer->second.link;
  }
  if (link == nullptr) {
    world_.counters.peer_messages_dropped.fetch_add(batch.size(), std::memory_order_relaxed);
    return;
  }
  std::vector<Input> refusals;
  for (Message& refusal : link->Send(layout, std::move(batch))) {
    refusals.push_back(FromPeer{to, layout, std::move(refusal)});
  }
  if (!refusals.empty()) inbox_.PushAll(std::move(refusals));
}

Liveness PeerLinks::LivenessOf(NodeId node) const {
  if (node == self_) return {.state = Liveness::State::kUp, .lasting = clock_.Read().steady - started_};
  absl::MutexLock lock(&mutex_);
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return {};
  const Instant now = clock_.Read().steady;
  Liveness liveness = {.state = peer->second.state, .lasting = now - peer->second.since};
  if (const std::optional<Instant> since = peer->second.unlinked_since) liveness.unlinked_for = now - *since;
  if (peer->second.link != nullptr) liveness.disk_stall = peer->second.link->disk_stall();
  return liveness;
}

std::vector<NodeId> PeerLinks::CutFrom(const Layouts& layouts) const {
  std::vector<NodeId> nodes;
  if (layouts.view == nullptr || !layouts.HasMember(self_)) return nodes;
  const Instant now = clock_.Read().steady;
  const absl::MutexLock lock(&mutex_);
  for (const auto& [id, peer] : peers_) {
    if (peer.unlinked_since && now - *peer.unlinked_since >= Liveness::kCutAfter && layouts.HasMember(id))
      nodes.push_back(id);
  }
  std::ranges::sort(nodes);
  return nodes;
}

size_t PeerLinks::Count(Liveness::State state) const {
  absl::MutexLock lock(&mutex_);
  return static_cast<size_t>(std::ranges::count_if(
      peers_, [&](const auto& peer) { return peer.second.state == state && !peer.second.address.empty(); }));
}

size_t PeerLinks::WaitingBytes() const {
  absl::MutexLock lock(&mutex_);
  size_t bytes = 0;
  for (const auto& [id, peer] : peers_) {
    if (peer.link != nullptr) bytes += peer.link->waiting_bytes();
  }
  return bytes;
}

Duration PeerLinks::IsolatedSinceStart() const {
  const absl::MutexLock lock(&mutex_);
  return expects_links_ && !was_linked_ ? clock_.Read().steady - started_ : Duration();
}

void PeerLinks::StopLogging() {
  absl::MutexLock lock(&mutex_);
  logs_ = false;
}

void PeerLinks::Stop() {
  std::vector<std::shared_ptr<PeerLink>> links;
  {
    absl::MutexLock lock(&mutex_);
    stopped_ = true;
    for (auto& [id, peer] : peers_) End(std::move(peer.link));
    peers_.clear();
    links = std::exchange(ending_, {});
  }
  for (const auto& link : links) link->WaitForEnd();
}

}  // namespace gyre
