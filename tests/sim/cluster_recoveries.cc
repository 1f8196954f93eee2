// A simulated cluster for recoveries: how it is drawn, and the faults that come one by one (recoveries.cc).
#include <algorithm>
#include <utility>

#include "server/core/layout/layout_line.h"
#include "tests/sim/cluster.h"
#include "tests/sim/regions/region_layout.h"

namespace gyre::sim {

// The weather is mild, so that the stable cut gets far.
Layout Cluster::DrawForRecoveries(int nodes) {
  Random& random = world_.random();
  const Weather wild = std::exchange(weather_, {.deaths = true});
  if (random.Chance(0.5)) {
    weather_.loss = wild.loss / 20;
    weather_.doubled = wild.doubled;
    weather_.slow = wild.slow / 10;
    weather_.commit_fails = wild.commit_fails / 10;
  }
  weather_.slow_commit_max = Millis(50);
  constexpr int kUsualSizes[] = {2, 3, 3, 3, 3, 4, 4, 5};
  if (nodes == 0) nodes = kUsualSizes[random.Below(std::size(kUsualSizes))];
  zones_ = random.Chance(0.4) ? 2 + random.Below(2) : 0;
  std::vector<FirstMember> members;
  for (int i = 1; i <= nodes; ++i)
    members.push_back({NodeId{static_cast<uint64_t>(i)}, DrawZone(), random.Chance(0.2) ? 2u : 1u});
  Layout layout = FirstLayout(std::move(members));
  layout = *WithKeyspace(layout, {.name = "lww", .conflict = ConflictRule::kLastWriteWins});
  if (random.Chance(0.7))
    layout = *WithKeyspace(layout, {.name = kRegisters, .n = 1, .conflict = ConflictRule::kLinearizable});
  const uint64_t lowest_n = 1 + random.Below(3);
  for (KeyspaceSpec& keyspace : layout.keyspaces) {
    keyspace.n = std::min(nodes, static_cast<int>(lowest_n + random.Below(4 - lowest_n)));
    keyspace.partition = DrawPartitionRule(world_);
  }
  return layout;
}

std::string Cluster::DrawZone() {
  return zones_ == 0 ? "" : "zone-" + std::to_string(world_.random().Below(zones_));
}

SimNode* Cluster::AnyRunningMember() {
  std::vector<SimNode*> running = Living();
  std::erase_if(running, [&](SimNode* node) {
    const SimControl& control = Control(*node);
    return !control.running() || control.layouts().view == nullptr ||
           !control.layouts().HasMember(node->id());
  });
  return running.empty() ? nullptr : running[world_.random().Below(running.size())];
}

bool Cluster::MayLink(size_t a, size_t b) {
  if (!world_.only_members_link()) return true;
  return std::ranges::all_of(std::array{a, b}, [&](size_t end) {
    if (!controls_[end]->running()) return false;
    const Layouts& layouts = controls_[end]->layouts();
    return layouts.view != nullptr && layouts.MayLink(nodes_[a]->id()) && layouts.MayLink(nodes_[b]->id());
  });
}

void Cluster::BeginTroubles() {
  healed_ = false;
  // A node that lost its store as a newcomer, or was set back as one, has no vote when it joins again.
  stores_lost_ = static_cast<int>(std::ranges::count_if(Living(), [&](const SimNode* node) {
    const bool was_set_back = ever_damaged_.contains(IndexOf(node->id())) && node->alive() &&
                              node->lane().node().acceptor().right().forgot();
    return view().ring.IndexOf(node->id()) < 0 && (node->stores_lost() > 0 || was_set_back);
  }));
  registers_n_min_ = KeyspaceSpec::kReplicasMax;
  NoteRegisterReplicas(view().layout);
  for (SimNode* node : Living()) node->Afflict();
  MaybeKeepOneAway();
}

void Cluster::MaybeKeepOneAway() {
  absent_.reset();
  if (first_members_ < kSparseFrom || world_.regions() || healed_ || world_.random().Chance(0.3)) return;
  const std::vector<size_t> victims = DrawVictims();
  if (victims.empty()) return;
  absent_ = victims.front();
  Halt(*nodes_[victims.front()]);
}

// What went wrong before excuses nothing any more.
void Cluster::EndTroubles() {
  recently_damaged_.clear();
  was_away_.clear();
  for (SimNode* node : Living()) {
    if (!ever_lost() && node->alive() && node->lane().node().replica().rows_healed() > 0 &&
        weather_.commit_fails == 0)
      world_.Violated(node->name() + " reports healed rows, but none was lost");
  }
}

void Cluster::NoteRegisterReplicas(const Layout& layout) {
  for (const KeyspaceSpec& keyspace : layout.keyspaces) {
    if (keyspace.linearizable()) registers_n_min_ = std::min(registers_n_min_, CopiesInAll(keyspace));
  }
}

void Cluster::RunOldVersion(SimNode& node) {
  world_.Add(Count::kOldVersions);
  Control(node).SetRelease(feature::kServing.since);
}

void Cluster::Halt(SimNode& node) {
  if (node.alive()) Stop(IndexOf(node.id()), Store::kStays);
}

void Cluster::Resume(SimNode& node) {
  if (!node.alive()) Start(IndexOf(node.id()));
}

std::vector<SimNode*> Cluster::Victims() {
  std::vector<SimNode*> victims;
  for (const size_t index : DrawVictims()) victims.push_back(nodes_[index].get());
  return victims;
}

void Cluster::Inflict(Loss loss, SimNode& node) {
  if (loss != Loss::kOlderCopy || !copies_[IndexOf(node.id())].empty()) Inflict(loss, IndexOf(node.id()));
}

void Cluster::CutOneWay(const SimNode& from, const SimNode& to) {
  world_.Add(Count::kOneWayCuts);
  world_.Trace("net", [&] { return "parts, one way: " + from.name() + ">" + to.name(); });
  for (Link& each : links_) each.cut = false;
  link(IndexOf(from.id()), IndexOf(to.id())).cut = true;
  was_away_.insert({IndexOf(from.id()), IndexOf(to.id())});
}

void Cluster::LoseRowsSilently(SimNode& node) {
  Halt(node);
  node.LoseRows(/*sums_know=*/world_.random().Chance(0.5));
  Lost(/*silently=*/true);
  Resume(node);
}

void Cluster::RotBlock(SimNode& node) {
  const std::vector<KeyspaceSpec>& keyspaces = view().layout.keyspaces;
  const KeyspaceSpec& keyspace = keyspaces[world_.random().Below(keyspaces.size())];
  if (!node.RotBlock(keyspace.id)) return;
  if (keyspace.linearizable()) ++stores_lost_;
  Lost(/*silently=*/true);
}

void Cluster::AcceptDamage(NodeId damaged) { controls_[IndexOf(damaged)]->AcceptDamage(); }

// A rebuild costs the node its vote. That counts as a loss only if the node could not know of another one, if
// a recovery has asked for it, or if a second node is damaged, because one of the two has to go first.
// Rows that were erased long ago may be back in the new store.
void Cluster::Rebuilds(SimNode& node, bool awaited) {
  const size_t index = IndexOf(node.id());
  world_.In(Duration(0), [this, &node, index, awaited] {
    if (!node.alive() || !node.rotten() || gone_[index]) return;
    const bool goes_first = std::ranges::count_if(Living(), &SimNode::rotten) > 1;
    if (stores_lost_ == 0 || awaited || goes_first || world_.now() - last_loss_at_ < Seconds(4))
      ++stores_lost_;
    if (!copies_[index].empty()) node.Unearth(copies_[index].back());
    EndCopies(index);
    const bool accepted = Control(node).damage_accepted();
    CrashFor(index, Store::kIsRebuilt, Millis(200));
    if (accepted) node.MarkDamageAccepted();
  });
}

}  // namespace gyre::sim
