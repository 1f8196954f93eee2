// A simulated cluster: its network and its faults.
#include "tests/sim/cluster.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "ring/balance/allocator.h"
#include "tests/server/core/describe.h"

namespace gyre::sim {
namespace {

constexpr Duration kNoticeEvery = Millis(40);
constexpr Duration kAnswerSlack = Millis(300);
constexpr Duration kForgetfulRetry = Millis(200);

KeyspaceSpec DrawKeyspace(Random& random, const std::string& name, int nodes, ConflictRule rule) {
  KeyspaceSpec keyspace = {.name = name,
                           .n = static_cast<int>(random.Below(static_cast<uint64_t>(std::min(nodes, 5)))) + 1,
                           .r = {},
                           .w = {},
                           .conflict = rule};
  const auto count = [&] {
    const auto how = static_cast<ReplicaCount::How>(random.Below(4));
    const int64_t count = 1 + static_cast<int64_t>(random.Below(static_cast<uint64_t>(keyspace.n)));
    return ReplicaCount{how, how == ReplicaCount::How::kCount ? count : 0};  // a name has no number beside it
  };
  if (random.Chance(0.5)) keyspace.r = count();
  if (random.Chance(0.5)) keyspace.w = count();
  return keyspace;
}

std::vector<Message> WithoutForwards(const std::vector<Message>& batch) {
  std::vector<Message> rest;
  for (const Message& message : batch) {
    if (!std::holds_alternative<peer::Forward>(message.body)) rest.push_back(message);
  }
  return rest;
}

}  // namespace

// `nodes` becomes the number of all, with those that are no members yet.
Layout Cluster::DrawForStorm(int& nodes, bool losses) {
  Random& random = world_.random();
  constexpr int kUsualSizes[] = {3, 3, 4, 5, 5, 6, 2, 1};
  if (nodes == 0) nodes = kUsualSizes[random.Below(std::size(kUsualSizes))];
  if (losses && nodes == 1) nodes = 3;  // one of them stays
  const int first = nodes;
  if (random.Chance(0.4)) weather_.layout_change = random.Between(Seconds(1), Seconds(3));
  if (first > 1) DrawLosses(losses);
  // A lasting loss ends most changes of members, so the seeds without one make up for it.
  const bool more_changes = !loses();
  if (more_changes) weather_.layout_change = random.Between(Seconds(1), Seconds(3));
  if (first < 3) weather_.layout_change = {};
  if (more_changes && first >= 3) ++nodes;
  if (weather_.layout_change != Duration())
    nodes += 1 + static_cast<int>(random.Below(3));  // that are no members yet

  std::vector<FirstMember> members;
  for (int i = 1; i <= first; ++i) members.push_back({.id = NodeId{static_cast<uint64_t>(i)}, .zone = ""});
  Layout layout = FirstLayout(std::move(members));
  layout = *WithKeyspace(layout, DrawKeyspace(random, "lww", first, ConflictRule::kLastWriteWins));
  layout = *WithKeyspace(layout, DrawKeyspace(random, "other", first, ConflictRule::kSiblings));
  constexpr int kUsualReplicas[] = {3, 3, 3, 3, 5, 5, 4, 2, 1};
  registers_n_min_ = std::min(first, kUsualReplicas[random.Below(std::size(kUsualReplicas))]);
  layout = *WithKeyspace(
      layout, {.name = kRegisters, .n = registers_n_min_, .conflict = ConflictRule::kLinearizable});
  weather_.rot = weather_.rot || random.Chance(0.9);
  weather_.far_node = random.Chance(0.2);
  if (world_.watchers()) layout = *WithKeyspace(layout, {.name = kWatched});
  for (const KeyspaceSpec& keyspace : layout.keyspaces)
    replicas_max_ = std::max(replicas_max_, static_cast<size_t>(keyspace.n));
  const bool strict = random.Chance(0.3);
  for (KeyspaceSpec& keyspace : layout.keyspaces) {
    keyspace.partition = DrawPartitionRule(world_);
    if (!keyspace.linearizable()) keyspace.strict = strict;
  }
  return layout;
}

Cluster::Cluster(World& world, int nodes, const std::vector<std::string>& without, bool losses)
    : world_(world), weather_(Weather::Draw(world.random())), invariants_(world) {
  if (world_.regions()) nodes = 3;  // DrawRegions replaces these members.
  Layout layout = world_.recoveries() ? DrawForRecoveries(nodes) : DrawForStorm(nodes, losses);
  if (world_.regions()) layout = DrawRegions(layout, nodes);
  first_members_ = layout.members.size();
  if (first_members_ >= kSparseFrom) {
    for (Member& member : layout.members)
      member.tokens = HashedTokens(NodeId{world_.random().Next()}, world_.random().Chance(0.3) ? 2 : 1);
  }
  const int first = static_cast<int>(first_members_);
  nodes = std::max(nodes, first);
  for (const FaultKind& kind : kFaultKinds) {
    if (std::ranges::find(without, kind.name) != without.end()) kind.end(weather_);
  }
  complete_ = view_ = *MakeView(std::move(layout));
  SimNode::Host& host = *this;
  SimControl::Host& control_host = *this;
  links_.resize(kNodesMax * kNodesMax);
  for (int i = 1; i <= nodes; ++i) {
    const NodeId id{static_cast<uint64_t>(i)};
    by_id_[id] = nodes_.size();
    nodes_.push_back(std::make_unique<SimNode>(world_, host, weather_, id, i));
    controls_.push_back(std::make_unique<SimControl>(world_, control_host, *nodes_.back()));
    if (world_.regions())
      nodes_.back()->SetRegion(i <= first ? std::string(RegionOrDefault(view_->ring.RegionOf(id)))
                                          : DrawRegion());
    if (i <= first) SimControl::Form(*nodes_.back(), view_->layout);
  }
  gone_.resize(nodes_.size());
  for (size_t i = 0; i < nodes_.size(); ++i) Start(i);
  NoticeLinks();
}

// ---- the clients' way in

Ticket Cluster::Ask(Question question) {
  const uint64_t ticket = ++last_ticket_;
  SimNode& node = *nodes_[question.node];
  const Duration timeout = question.timeout;
  if (question.judged) ledger_.Asked(question.call);
  Waiting& waiting = waiting_[ticket] = {.node = &node, .life = node.life(), .question = std::move(question)};
  if (!node.alive() || IsDead(node.id())) {
    const CallResult refused = {.status = absl::UnavailableError("connection refused")};
    world_.In(Millis(1), [this, ticket, refused] { Finish(ticket, &refused); });
    waiting.answered = true;
    return {ticket};
  }
  world_.In(world_.random().Between(Duration(50), Duration(500)), [this, ticket, timeout] {
    Waiting& asked = waiting_.at(ticket);
    if (asked.node->life() != asked.life || !asked.node->alive()) return Finish(ticket, nullptr);
    Call call = asked.question.call;
    if (asked.question.as_page) {
      const auto& put = std::get<PutCall>(asked.question.call);
      call = PutPageCall{put.keyspace, {{.key = put.key, .value = put.value, .write_id = put.write_id}}};
    }
    asked.node->Push(ClientCall{{ticket}, std::move(call), asked.node->Steady() + timeout});
  });
  world_.In(timeout + kAnswerSlack, [this, ticket] { CheckAnswered(ticket); });
  return {ticket};
}

void Cluster::CheckAnswered(uint64_t ticket) {
  const auto found = waiting_.find(ticket);
  if (found == waiting_.end()) return;
  const Waiting& waiting = found->second;
  if (!waiting.answered && waiting.node->alive() && waiting.node->life() == waiting.life) {
    if (waiting.node->paused()) {
      return world_.At(waiting.node->paused_until() + kAnswerSlack,
                       [this, ticket] { CheckAnswered(ticket); });
    }
    world_.Violated(waiting.node->name() + ": did not answer call " + std::to_string(ticket) + " (" +
                    Describe(waiting.question.call) + ") by its deadline");
  }
  Finish(ticket, nullptr);
  waiting_.erase(ticket);
}

void Cluster::Finish(uint64_t ticket, const CallResult* result) {
  const auto found = waiting_.find(ticket);
  if (found == waiting_.end() || std::exchange(found->second.done, true)) return;
  const auto done = std::move(found->second.question.done);
  done(result);
}

void Cluster::Replied(SimNode& from, std::vector<Outbox::Reply> replies) {
  for (Outbox::Reply& reply : replies) {
    const uint64_t ticket = reply.ticket.value;
    world_.Trace(from.name(),
                 [&] { return "=> call " + std::to_string(ticket) + ": " + Describe(reply.result); });
    world_.Observe(ticket);
    world_.Observe(TokenOf(Describe(reply.result)).value);
    const auto found = waiting_.find(ticket);
    if (found == waiting_.end()) continue;  // after the client had given up: its node was paused
    Waiting& waiting = found->second;
    if (waiting.answered) {
      world_.Violated(from.name() + ": answered call " + std::to_string(ticket) + " twice");
      continue;
    }
    waiting.answered = true;
    waiting.question.answered(reply.result);
    const bool judged = waiting.question.judged;
    if (judged) ledger_.Answered(from, waiting.question.call, reply.result);
    if (judged && world_.regions()) CountAnswer(from, waiting.question.call, reply.result);
    if (judged && !healed_ && reply.result.status.ok() && world_.random().Chance(weather_.crash_at_answer)) {
      world_.In(Millis(1), [this, index = IndexOf(from.id())] {
        if (!healed_) Crash(index);
      });
    }
    if (!healed_ && world_.random().Chance(weather_.reply_lost)) {
      world_.Add(Count::kLost);
      continue;  // CheckAnswered tells the client
    }
    world_.In(world_.random().Between(Duration(50), Duration(500)),
              [this, ticket, result = std::move(reply.result)] { Finish(ticket, &result); });
  }
}

// ---- the network

bool Cluster::Reachable(size_t a, size_t b) {
  if (!nodes_[a]->alive() || !nodes_[b]->alive() || link(a, b).cut) return false;
  return !controls_[b]->running() || !controls_[b]->layouts().GaveUp(nodes_[a]->id());
}

void Cluster::Sent(SimNode& from, NodeId to, LayoutMark layout, std::vector<Message> batch) {
  Random& random = world_.random();
  const size_t a = IndexOf(from.id());
  const size_t b = IndexOf(to);
  for (const Message& message : batch) world_.Observe(message.op * 31 + message.body.index());
  if (link(a, b).cut || !nodes_[b]->alive()) return;
  if (!healed_ && random.Chance(weather_.loss)) return world_.Add(Count::kLost, batch.size());
  if (Overflows(from, *nodes_[b])) return world_.Add(Count::kLost, batch.size());
  const auto send = [&](std::vector<Message> what) {
    const bool slow = !healed_ && random.Chance(weather_.slow);
    const Duration delay =
        slow ? random.Between(Duration(100), weather_.slow_max) : random.Skewed(Duration(100), Millis(2));
    const Duration on_wire = healed_ ? Duration() : link(a, b).wire.Carry(world_.now(), what);
    const Duration across = sites_.Carry(world_.now(), from.region(), nodes_[b]->region(), what);
    world_.In(delay + on_wire + across,
              [this, &from, b, layout, shared = std::make_shared<std::vector<Message>>(std::move(what))] {
                Deliver(from, b, layout, *shared);
              });
  };
  if (!healed_ && random.Chance(weather_.doubled)) {
    world_.Add(Count::kDoubled, batch.size());
    send(WithoutForwards(batch));
  }
  send(std::move(batch));
}

void Cluster::Deliver(SimNode& from, size_t to, LayoutMark layout, const std::vector<Message>& batch) {
  SimNode& node = *nodes_[to];
  if (!node.alive()) return;
  for (const Message& message : batch) node.Push(FromPeer{from.id(), layout, message});
}

// Who is up is found out by and by.
void Cluster::NoticeLinks() {
  for (size_t a = 0; a < nodes_.size(); ++a) {
    for (size_t b = a + 1; b < nodes_.size(); ++b) {
      if (healed_ || world_.random().Chance(0.3)) NoticeLink(a, b);
    }
  }
  world_.In(kNoticeEvery, [this] { NoticeLinks(); });
}

void Cluster::NoticeLink(size_t a, size_t b) {
  const bool whole = Reachable(a, b) && Reachable(b, a) && MayLink(a, b);
  const bool believed = link(a, b).believed && link(b, a).believed;
  if (whole == believed && link(a, b).believed == link(b, a).believed) return;
  for (const auto& [one, other] : {std::pair(a, b), std::pair(b, a)}) {
    if (whole && !link(a, b).believed && !link(b, a).believed) break;
    if (!link(one, other).believed || world_.random().Chance(0.3)) continue;
    link(one, other).believed = false;
    nodes_[one]->Push(PeerDown{nodes_[other]->id()});
    return;
  }
  if (!whole || link(a, b).believed || link(b, a).believed) return;
  link(a, b).believed = link(b, a).believed = true;
  nodes_[a]->Push(PeerUp{nodes_[b]->id()});
  nodes_[b]->Push(PeerUp{nodes_[a]->id()});
}

// ---- faults

void Cluster::Start(size_t node) {
  if (gone_[node] || (node == absent_ && !healed_)) return;
  std::vector<std::string> seeds;
  for (SimNode* each : dead_.empty() ? Nodes() : Living()) seeds.push_back(SimControl::AddressOf(*each));
  if (!controls_[node]->Start(seeds)) gone_[node] = true;
}

void Cluster::Crash(size_t index, Store store) {
  CrashFor(index, store, world_.random().Skewed(Millis(5), world_.Slowly(Seconds(4))));
}

void Cluster::CrashFor(size_t index, Store store, Duration time) {
  if (!nodes_[index]->alive()) return;
  Stop(index, store);
  StartLater(index, time);
}

void Cluster::StartLater(size_t index, Duration time) {
  world_.In(time, [this, index] {
    if (!nodes_[index]->alive()) Start(index);
  });
}

void Cluster::Stop(size_t index, Store store) {
  SimNode& node = *nodes_[index];
  controls_[index]->Stop();
  if (store != Store::kStays) {
    forgetful_.insert(index);
    ever_damaged_.insert(index);
    recently_damaged_.insert(index);
    store_damaged_ = true;
  }
  if (store == Store::kIsLost) ++stores_lost_;
  if (store == Store::kIsLost && world_.regions() && view_->digest != complete_->digest)
    world_.Add(Count::kStoresLostInMoves);
  was_away_.insert(index);
  switch (store) {
    case Store::kStays:
      node.Crash();
      break;
    case Store::kIsLost:
      disk_lost_();
      node.LoseDisk();
      break;
    case Store::kIsRebuilt:
      node.RebuildStore();
      break;
  }
  if (store != Store::kStays) Lost();
  for (size_t other = 0; other < nodes_.size(); ++other) link(index, other).believed = false;
  for (const auto& [ticket, waiting] : waiting_) {
    if (waiting.node == &node && !waiting.answered)
      world_.In(Millis(1), [this, t = ticket] { Finish(t, nullptr); });
  }
}

// These losses come one after the other, so that every promise holds throughout. Strike is for several at
// once.
bool Cluster::AllKnowTheirVotes() {
  std::erase_if(forgetful_, [&](size_t index) {
    return gone_[index] || (controls_[index]->running() && !controls_[index]->membership().Abstains());
  });
  return forgetful_.empty() && std::ranges::none_of(nodes_, [](const auto& node) { return node->rotten(); });
}

// Once.
void Cluster::LoseStore(size_t index) {
  if (healed_ || !store_to_lose_ || struck_) return;
  if (!AllKnowTheirVotes() || !nodes_[index]->alive())
    return world_.In(kForgetfulRetry, [this, index] { LoseStore(index); });
  store_to_lose_ = false;
  Crash(index, Store::kIsLost);
}

// The node serves with what it can read, until it rebuilds its store.
void Cluster::Rot(size_t index) {
  SimNode& node = *nodes_[index];
  if (healed_ || struck_) return;
  if (!AllKnowTheirVotes() || !node.alive()) return world_.In(kForgetfulRetry, [this, index] { Rot(index); });
  disk_lost_();
  ++stores_lost_;
  store_damaged_ = true;
  node.Rot();
  Lost(/*silently=*/true);
  world_.In(world_.random().Skewed(Millis(5), world_.Slowly(Seconds(3))), [this, index] {
    if (nodes_[index]->rotten()) Crash(index, Store::kIsRebuilt);
  });
}

// Two sides, or one direction between two nodes.
void Cluster::Partition() {
  if (nodes_.size() < 2) return;
  Random& random = world_.random();
  std::vector<std::pair<size_t, size_t>> cut;
  const bool one_way = random.Chance(0.3);
  std::vector<bool> side;
  for (size_t i = 0; i < nodes_.size(); ++i) side.push_back(random.Chance(0.5));
  for (size_t a = 0; a < nodes_.size(); ++a) {
    for (size_t b = 0; b < nodes_.size(); ++b) {
      if (side[a] != side[b] && (!one_way || side[a]) && !link(a, b).cut) cut.push_back({a, b});
    }
  }
  if (cut.empty()) return;
  world_.Add(Count::kPartitions);
  world_.Trace("net", [&] {
    std::string text = one_way ? "parts, one way: " : "parts: ";
    for (const auto& [a, b] : cut) text += nodes_[a]->name() + ">" + nodes_[b]->name() + " ";
    return text;
  });
  for (const auto& [a, b] : cut) link(a, b).cut = true;
  for (const auto& [a, b] : cut) was_away_.insert({a, b});
  world_.In(random.Skewed(Millis(50), world_.Slowly(Seconds(6))), [this, cut] { Mend(cut); });
}

void Cluster::Mend(const std::vector<std::pair<size_t, size_t>>& cut) {
  world_.Trace("net", [] { return std::string("mends"); });
  for (const auto& [a, b] : cut) link(a, b).cut = false;
}

void Cluster::Repeat(Duration mean, Instant end, const std::function<void()>& what) {
  if (mean == Duration()) return;
  const Instant next = world_.now() + world_.random().Between(Duration(1), world_.Slowly(mean + mean));
  if (next >= end) return;
  world_.At(next, [this, mean, end, what] {
    what();
    Repeat(mean, end, what);
  });
}

void Cluster::BeginFaults(Instant end) {
  Random& random = world_.random();
  world_.In(Seconds(1), [this] { MaybeKeepOneAway(); });  // by then all know its version
  if (weather_.far_node) {
    const size_t far = AnyNode();
    const Wire wire = {random.Skewed(Millis(5), Millis(60)), 100'000 + random.Below(1'000'000)};
    for (size_t from = 0; from < nodes_.size(); ++from) link(from, far).wire = wire;
  }
  if (random.Chance(0.15)) {  // An upgrade is under way at first, or a node goes back in the end.
    const size_t old = AnyNode();
    const Instant change = world_.now() + random.Between(Duration(0), end - world_.now());
    const bool goes_back = random.Chance(0.3);
    world_.At(goes_back ? change : world_.now(), [this, old] {
      if (!healed_) RunOldVersion(*nodes_[old]);
    });
    if (!goes_back) world_.At(change, [this, old] { controls_[old]->SetRelease(kOwnLevel); });
  }
  if (loses()) BeginLosses(end);
  BeginRegionFaults(end);
  Repeat(weather_.crash, end, [this] { Crash(AnyNode()); });
  Repeat(weather_.crash, end, [this, &random] {
    const size_t index = AnyNode();
    nodes_[index]->StopInOrder(random.Skewed(Millis(1), Seconds(1)), [this, index] {
      healed_ ? CrashFor(index, Store::kStays, Millis(5)) : Crash(index);
    });
  });
  if (weather_.disk_lost && nodes_.size() > 1) {
    store_to_lose_ = true;  // then, or earlier while data moves (ChangeMembers)
                            // Early, for it may have to wait its turn.
    world_.At(Instant(random.Between(Duration(0), end.time_since_epoch() / 2)),
              [this] { LoseStore(AnyNode()); });
  }
  if (weather_.rot && nodes_.size() > 1) {
    // Early, for it may have to wait its turn, and no disk rots after a lasting loss.
    world_.At(Instant(random.Between(Duration(0), end.time_since_epoch() / 8)), [this] { Rot(AnyNode()); });
  }
  Repeat(weather_.partition, end, [this] { Partition(); });
  Repeat(weather_.pause, end, [this, &random] {
    nodes_[AnyNode()]->PauseUntil(world_.now() + random.Skewed(Millis(20), Seconds(3)));
  });
  Repeat(weather_.clock_jump, end, [this, &random] {
    const int64_t most = weather_.clock_jump_ms_max;
    const int64_t jump = static_cast<int64_t>(random.Below(static_cast<uint64_t>(2 * most))) - most;
    // Where one clock alone is wild, the time of most members stays right, and locks must be whole.
    const size_t any = AnyNode();
    SimNode& node = *nodes_[weather_.clock_jump.count() % 2 == 1 ? 0 : any];
    world_.Add(Count::kClockJumps);
    world_.Trace(node.name(), [&] { return "clock jumps by " + std::to_string(jump) + " ms"; });
    node.JumpWallClock(jump);
  });
  Repeat(weather_.layout_change, end, [this] { ChangeMembers(); });
  Repeat(weather_.disk_full, end, [this, &random] {
    SimNode& node = *nodes_[AnyNode()];
    if (!node.alive()) return;
    node.SetDiskFull(true);
    world_.In(random.Between(Millis(100), world_.Slowly(Seconds(2))), [&node, life = node.life()] {
      if (node.alive() && node.life() == life) node.SetDiskFull(false);
    });
  });
}

void Cluster::Heal() {
  world_.Trace("net", [] { return std::string("all faults end"); });
  healed_ = true;
  sites_.EndRateLimits();
  for (Link& each : links_) each.cut = false;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    controls_[i]->SetRelease(kOwnLevel);
    if (nodes_[i]->needs_scrub()) {
      Halt(*nodes_[i]);
      nodes_[i]->Scrub();
    }
    // In recoveries the nodes decide that by themselves.
    const bool rebuilds = nodes_[i]->rotten() && !world_.recoveries();
    if (rebuilds && nodes_[i]->alive()) Stop(i, Store::kIsRebuilt);
    if (rebuilds && nodes_[i]->rotten()) {
      ever_damaged_.insert(i);
      recently_damaged_.insert(i);
      nodes_[i]->RebuildStore();
      Lost();
    }
    if (!nodes_[i]->alive()) Start(i);
    nodes_[i]->Heal();
  }
}

}  // namespace gyre::sim
