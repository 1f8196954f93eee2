// A simulated cluster: losses that do not heal. Members die for good, lose their stores and are set back.
#include <algorithm>
#include <utility>

#include "server/core/layout/layout_line.h"
#include "server/core/membership/cluster_statistics.h"
#include "tests/sim/cluster.h"

namespace gyre::sim {

void Cluster::DrawLosses(bool surely) {
  Random& random = world_.random();
  if (!random.Chance(0.5) && !surely) return;
  while (!weather_.lasting()) {
    weather_.deaths = random.Chance(0.7);
    weather_.stores_lost = random.Chance(0.7);
    weather_.older_copies = random.Chance(0.7);
  }
  if (random.Chance(0.6)) weather_.layout_change = random.Between(Seconds(1), Seconds(3));
  strikes_left_ = 1 + static_cast<int>(random.Below(3));
}

// Most strikes come with a vote or a rebalance (MaybeStrike). This one is for seeds that have neither.
void Cluster::BeginLosses(Instant end) {
  if (weather_.older_copies) Repeat(Seconds(2), end, [this] { CopyDisks(); });
  world_.At(Instant(world_.random().Between(end.time_since_epoch() / 2, end.time_since_epoch())), [this] {
    if (!healed_ && strikes_left_-- > 0) Strike();
  });
}

void Cluster::MaybeStrike(Duration within) {
  if (!loses() || healed_ || strikes_left_ <= 0 || !world_.random().Chance(0.15)) return;
  --strikes_left_;
  world_.In(world_.random().Skewed(Duration(0), within), [this] {
    if (!healed_) Strike();
  });
}

void Cluster::CopyDisks() {
  for (size_t index = 0; index < nodes_.size(); ++index) {
    if (gone_[index] || nodes_[index]->rotten()) continue;
    SimNode::Copy& copy = copies_[index].emplace_back(nodes_[index]->CopyDisk());
    copy.of_member = view_->ring.IndexOf(nodes_[index]->id()) >= 0;
  }
}

bool Cluster::IsIntact(size_t index) {
  return !gone_[index] && !nodes_[index]->rotten() && IsFull(nodes_[index]->id());
}

bool Cluster::IsFull(NodeId node) {
  const size_t index = IndexOf(node);
  const auto [first, last] = on_copies_.equal_range(index);
  return !nodes_[index]->DurablyFills() &&
         std::all_of(first, last, [](const auto& entry) { return entry.second.ended_at.has_value(); });
}

void Cluster::NoticeRecovered(SimNode& node) {
  const size_t index = IndexOf(node.id());
  if (!recently_damaged_.contains(index) && !was_away_.contains(index)) return;
  const LaneSteps steps = node.lane().node().steps();
  if (!steps.done || steps.filling || steps.epoch != view_->layout.epoch ||
      view_->ring.IndexOf(node.id()) < 0)
    return;
  for (size_t other = 0; other < nodes_.size(); ++other) {
    if (link(index, other).cut || link(other, index).cut) return;
  }
  was_away_.erase(index);
  // Hints and the vouched cut may still be those of the damaged store.
  if (!recently_damaged_.contains(index) || !node.lane().node().replica().holds_no_data_hints() ||
      !IsFull(node.id()))
    return;
  if (const CutMarks cuts = node.DurableCuts(); cuts.vouched < std::max(cuts.cut, cuts.all)) return;
  recently_damaged_.erase(index);
  ledger_.LookForRepairs();
}

// The members that live, in a random order, without one that is intact.
std::vector<size_t> Cluster::DrawVictims() {
  Random& random = world_.random();
  const View& complete = CompleteView();
  std::vector<size_t> victims;
  for (const NodeId node : ParticipantsOf(view_->layout, &complete.layout)) {
    if (!gone_[IndexOf(node)]) victims.push_back(IndexOf(node));
  }
  for (size_t i = victims.size(); i > 1; --i) std::swap(victims[i - 1], victims[random.Below(i)]);
  const auto spared = std::ranges::find_if(victims, [&](size_t index) {
    const NodeId node = nodes_[index]->id();
    return IsIntact(index) && view_->ring.IndexOf(node) >= 0 && complete.ring.IndexOf(node) >= 0;
  });
  if (spared == victims.end()) return {};
  victims.erase(spared);
  return victims;
}

void Cluster::Strike() {
  Random& random = world_.random();
  if (world_.regions() && weather_.deaths && random.Chance(0.4) && KillRegion()) return;
  std::vector<size_t> victims = DrawVictims();
  if (victims.empty()) return;
  victims.resize(random.Chance(0.4) ? 1 : 1 + random.Below(victims.size()));
  for (const size_t index : victims) {
    std::vector<Loss> kinds;
    if (weather_.deaths) kinds.push_back(Loss::kDeath);
    if (weather_.older_copies && !copies_[index].empty()) kinds.push_back(Loss::kOlderCopy);
    if (weather_.stores_lost) kinds.push_back(Loss::kStore);
    struck_ = true;
    if (!kinds.empty()) Inflict(kinds[random.Below(kinds.size())], index);
  }
}

void Cluster::Strike(Loss loss, size_t members) {
  std::vector<size_t> victims = DrawVictims();
  victims.resize(std::min(members, victims.size()));
  for (const size_t index : victims) {
    struck_ = true;
    if (loss == Loss::kOlderCopy && copies_[index].empty()) continue;  // its disk is rotten
    if (loss == Loss::kOlderCopy) copies_[index] = {copies_[index].back()};
    Inflict(loss, index);
  }
}

void Cluster::Inflict(Loss loss, size_t index) {
  switch (loss) {
    case Loss::kDeath:
      return Kill(index);
    case Loss::kOlderCopy:
      return SetBack(index);
    case Loss::kStore:
      world_.Add(Count::kStoresLost);
      EndCopies(index);
      Stop(index, Store::kIsLost);
      return StartLater(index, world_.random().Skewed(Millis(5), Seconds(4)));
  }
}

void Cluster::Kill(size_t index) {
  world_.Add(Count::kDeaths);
  world_.Trace(nodes_[index]->name(), [] { return "dies for good"; });
  Bury(index);
  if (nodes_[index]->alive()) Stop(index, Store::kStays);
  Lost();
}

void Cluster::Bury(size_t index) {
  gone_[index] = true;
  dead_.insert(index);
  ++stores_lost_;
  disk_lost_();
  LeavesNoMore(index);
  EndCopies(index);
}

void Cluster::SetBack(size_t index) {
  SimNode& node = *nodes_[index];
  Random& random = world_.random();
  world_.Add(Count::kCopies);
  if (node.alive()) Stop(index, Store::kStays);
  EndCopies(index);
  ++stores_lost_;
  store_damaged_ = true;
  ever_damaged_.insert(index);
  recently_damaged_.insert(index);
  disk_lost_();
  registers_lost_();
  invariants_.SetBack(node);
  const SimNode::Copy& older = copies_[index][random.Below(copies_[index].size())];
  node.PutBack(older);
  const CutMarks cuts = node.DurableCuts();
  OnCopy copy;
  // A copy of a node that was no member yet lacks no cut, but the rows that it was to fetch.
  for (size_t other = 0; other < nodes_.size() && older.of_member && !cuts.confirmed.is_zero(); ++other) {
    if (nodes_[other]->DurableCuts().all > std::max(cuts.cut, cuts.excused)) copy.witnesses.insert(other);
  }
  if (!node.DurablyFills()) on_copies_.emplace(index, std::move(copy));
  Lost(/*silently=*/true);
  StartLater(index, random.Skewed(Millis(5), Seconds(4)));
}

// Its store is gone, or fills.
void Cluster::EndCopies(size_t index) {
  for (auto& [other, copy] : on_copies_) copy.witnesses.erase(index);
  const auto [first, last] = on_copies_.equal_range(index);
  std::for_each(first, last, [&](auto& entry) {
    if (!entry.second.ended_at) entry.second.ended_at = world_.now();
  });
}

// As the real node does it, at its next look.
void Cluster::OlderCopy(SimNode& node) {
  const size_t index = IndexOf(node.id());
  if (!ever_damaged_.contains(index))
    world_.Violated(node.name() + " takes its store for an older copy, which it is not");
  world_.In(world_.random().Between(Duration(0), Millis(500)), [this, index, life = node.life()] {
    if (!nodes_[index]->alive() || nodes_[index]->life() != life) return;
    world_.Add(Count::kCopiesNoticed);
    Stop(index, Store::kStays);
    nodes_[index]->FillAnew();
    recently_damaged_.insert(index);
    EndCopies(index);
    ++stores_lost_;
    Lost();
    StartLater(index, Millis(5));
  });
}

int Cluster::UnnoticedCopiesSince(Instant start) const {
  return static_cast<int>(std::ranges::count_if(on_copies_, [&](const auto& entry) {
    return !entry.second.ended_at || *entry.second.ended_at >= start;
  }));
}

void Cluster::CheckCopiesNoticed() {
  for (auto& [index, copy] : on_copies_) {
    if (copy.ended_at) continue;
    const auto stayed = [&](size_t witness) {
      return !gone_[witness] && view().ring.IndexOf(nodes_[witness]->id()) >= 0;
    };
    if (stayed(index) && std::ranges::any_of(copy.witnesses, stayed)) {
      world_.Violated(nodes_[index]->name() +
                      " runs on a copy from before the stable cut of all, and has not noticed");
    }
    copy.ended_at = world_.now();  // anti-entropy has brought what it lacked
  }
}

// A plan that is forced gives up nodes that may still run, and get calls.
void Cluster::NoticeGivenUp() {
  for (const NodeId node : view_->layout.given_up) {
    const size_t index = IndexOf(node);
    if (dead_.contains(index)) continue;
    world_.Trace(nodes_[index]->name(), [] { return "is given up for good"; });
    Bury(index);
    world_.In(Duration(0), [this] { Lost(); });
  }
}

void Cluster::Lost(bool silently) {
  if (!silently || !ever_lost()) last_loss_at_ = world_.now();
  ledger_.Look(silently);
  lost_();
}

NodeId Cluster::AddNode(const std::string& region) {
  const NodeId id{nodes_.size() + 1};
  if (nodes_.size() == kNodesMax) {
    world_.Violated("the operator needs new nodes without end");
    return nodes_.back()->id();
  }
  by_id_[id] = nodes_.size();
  SimNode::Host& host = *this;
  SimControl::Host& control_host = *this;
  nodes_.push_back(std::make_unique<SimNode>(world_, host, weather_, id, static_cast<int>(id.value)));
  controls_.push_back(std::make_unique<SimControl>(world_, control_host, *nodes_.back()));
  gone_.push_back(false);
  nodes_.back()->SetRegion(region);
  if (healed_) nodes_.back()->Heal();
  Start(nodes_.size() - 1);
  return id;
}

void Cluster::Haunt(NodeId node) {
  const size_t index = IndexOf(node);
  if (nodes_[index]->alive() || nodes_[index]->rotten()) return;
  world_.Add(Count::kZombies);
  world_.Trace(nodes_[index]->name(), [] { return "was given up, and runs again"; });
  controls_[index]->Start({});
  world_.In(Seconds(10), [this, index] {
    if (nodes_[index]->alive()) Stop(index, Store::kStays);
  });
}

// As the real node has it: a member is up by link and heartbeat, another node by when it was last heard of.
ClusterStatistics Cluster::StatisticsAt(SimNode& node) {
  const Membership& membership = Control(node).membership();
  return StatisticsFrom(membership.layouts(), membership.known(), membership.steps(), [&](NodeId id) {
    const std::optional<Instant> heard = membership.last_heard(id);
    const Layouts& layouts = membership.layouts();
    const bool outside = world_.only_members_link() &&
                         (layouts.view == nullptr || !layouts.MayLink(id) || !layouts.MayLink(node.id()));
    const bool linked = outside ? heard && node.Steady() - *heard < Seconds(3)
                                : link(IndexOf(node.id()), IndexOf(id)).believed;
    const bool suspected = membership.detector().Suspects(id);
    return Sight{.up = id == node.id() || (linked && heard && !suspected),
                 .suspected = suspected,
                 .silent_for = heard ? std::optional(node.Time().steady - *heard) : std::nullopt};
  });
}

}  // namespace gyre::sim
