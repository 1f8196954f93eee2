// The network of a calm cluster.
#include "tests/sim/world/calm_cluster.h"

namespace gyre::sim {
namespace {

constexpr Duration kCalmDelay(500);

}  // namespace

CalmCluster::CalmCluster(const Layout& first, uint64_t seed, bool tracing) : world_(seed, tracing) {
  for (size_t i = 0; i < first.members.size(); ++i) {
    MakeNode(first.members[i].region);
    SimControl::Form(node(i), first);
  }
  // Spread over a second, or all would send their regular messages at the same moment.
  for (size_t i = 0; i < size(); ++i) {
    Start(i);
    Run(Duration(Seconds(1).count() / static_cast<int64_t>(size())));
  }
}

void CalmCluster::MakeNode(const std::string& region) {
  SimNode::Host& host = *this;
  SimControl::Host& control_host = *this;
  const size_t index = size();
  nodes_.push_back(
      std::make_unique<SimNode>(world_, host, calm_, NodeId{index + 1}, static_cast<int>(index) + 1));
  node(index).SetLimits({});
  node(index).SetRegion(region);
  node(index).Heal();
  controls_.push_back(std::make_unique<SimControl>(world_, control_host, node(index)));
  by_address_[SimControl::AddressOf(node(index))] = index;
}

size_t CalmCluster::AddNode(const std::string& region) {
  MakeNode(region);
  Start(size() - 1);
  return size() - 1;
}

void CalmCluster::Start(size_t index) {
  std::vector<std::string> seeds;
  for (size_t i = 0; i < std::min<size_t>(size(), 3); ++i) seeds.push_back(SimControl::AddressOf(node(i)));
  if (control(index).Start(seeds)) Link(index, node(index).life());
}

// As soon as it knows that it is a member.
void CalmCluster::Link(size_t index, uint64_t life) {
  if (!node(index).alive() || node(index).life() != life) return;
  const Layouts& layouts = control(index).layouts();
  if (layouts.view == nullptr || !layouts.HasMember(node(index).id()))
    return world_.In(Millis(50), [this, index, life] { Link(index, life); });
  for (const size_t other : linked_) {
    if (Parted(index, other)) continue;
    node(index).Push(PeerUp{node(other).id()});
    node(other).Push(PeerUp{node(index).id()});
  }
  linked_.insert(index);
}

void CalmCluster::Kill(size_t index) {
  control(index).Stop();
  node(index).Crash();
  CutOff(index);
}

void CalmCluster::CutOff(size_t index) {
  linked_.erase(index);
  for (const size_t other : linked_) {
    node(other).Push(PeerDown{node(index).id()});
    node(index).Push(PeerDown{node(other).id()});
  }
}

void CalmCluster::Partition(std::set<size_t> side) {
  side.swap(side_);
  for (const size_t a : linked_) {
    for (const size_t b : linked_) {
      if (Parted(a, b) == (side.contains(a) != side.contains(b))) continue;
      node(a).Push(Parted(a, b) ? Input(PeerDown{node(b).id()}) : Input(PeerUp{node(b).id()}));
    }
  }
}

void CalmCluster::CutOffRegion(const std::string& region) {
  std::set<size_t> side;
  for (size_t index = 0; index < size(); ++index) {
    if (node(index).region() == region) side.insert(index);
  }
  Partition(std::move(side));
}

void CalmCluster::ReplaceDisk(size_t index) {
  Kill(index);
  node(index).LoseDisk();
  Start(index);
}

void CalmCluster::Send(size_t index, Call call, std::function<void(const CallResult&)> done,
                       Duration timeout) {
  calls_[++last_ticket_] = std::move(done);
  node(index).Push(ClientCall{{last_ticket_}, std::move(call), node(index).Steady() + timeout});
}

void CalmCluster::Replied(SimNode&, std::vector<Outbox::Reply> replies) {
  for (const Outbox::Reply& reply : replies) {
    world_.Observe(static_cast<uint64_t>(world_.now().time_since_epoch().count()));
    if (reply.result.status.ok()) world_.Add(Count::kOk);
    if (const auto call = calls_.extract(reply.ticket.value)) call.mapped()(reply.result);
  }
}

CallResult CalmCluster::Ask(size_t index, Call call) {
  const auto reply = std::make_shared<std::optional<CallResult>>();
  Send(index, std::move(call), [reply](const CallResult& result) { *reply = result; });
  world_.Await([&] { return reply->has_value(); }, Seconds(3), Millis(1));
  return reply->value_or(CallResult{.status = absl::InternalError("the node did not answer")});
}

absl::Status CalmCluster::Change(size_t index, LayoutChange::What what) {
  const auto answer = std::make_shared<std::optional<absl::Status>>();
  control(index).Change(std::move(what), Seconds(5),
                        [answer](const absl::Status& status) { *answer = status; });
  world_.Await([&] { return answer->has_value(); }, Seconds(6), Millis(1));
  return answer->value_or(absl::InternalError("the node did not answer"));
}

void CalmCluster::Sent(SimNode& from, NodeId to, LayoutMark layout, std::vector<Message> batch) {
  if (Parted(from.id().value - 1, to.value - 1)) return;
  if (on_frame && !on_frame(from.id().value - 1, to.value - 1, batch)) return;
  if (loses) std::erase_if(batch, std::bind_front(loses, from.id().value - 1, to.value - 1));
  const Duration delay = kCalmDelay + inbound(to.value - 1).Carry(world_.now(), batch) +
                         sites_.Carry(world_.now(), from.region(), node(to.value - 1).region(), batch);
  Instant arrival = world_.now() + delay;
  if (delays) {
    Instant& last = last_arrival_[{from.id().value - 1, to.value - 1}];
    arrival = last = std::max(last, arrival + delays(from.id().value - 1, to.value - 1));
  }
  world_.At(arrival, [this, sender = from.id(), to, layout, sent = std::move(batch)]() mutable {
    for (Message& message : sent) node(to.value - 1).Push(FromPeer{sender, layout, std::move(message)});
  });
}

void CalmCluster::Told(SimNode& from, const std::string& to_address, control::Message message) {
  const size_t to = by_address_.at(to_address);
  if (Parted(from.id().value - 1, to)) return;
  if (on_control && !on_control(from.id().value - 1, to, message)) return;
  world_.In(kCalmDelay + sites_.Distance(from.region(), node(to).region()),
            [this, to, sent = std::move(message)]() mutable { control(to).Receive(std::move(sent)); });
}

}  // namespace gyre::sim
