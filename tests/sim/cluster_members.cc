// A simulated cluster: who its members are, and how that changes.
#include <algorithm>
#include <utility>

#include "server/core/layout/layout_line.h"
#include "storage/format/row_key.h"
#include "tests/server/core/describe.h"
#include "tests/sim/cluster.h"
#include "tests/sim/regions/region_layout.h"

namespace gyre::sim {
namespace {

constexpr Duration kChangeTimeout = Seconds(5);

}  // namespace

// How far the movement of all nodes is.
std::string Cluster::Progress() {
  std::string text;
  for (SimNode* node : Living()) {
    if (!node->alive()) continue;
    const Rebalance& movement = node->lane().node().rebalance();
    const auto left =
        std::ranges::count_if(movement.tasks(), [](const MoveTask& t) { return !t.progress.done; });
    text += " " + node->name() + (movement.ready() ? " is ready" : " is not ready") +
            (movement.synced() ? ", synced" : "") + ", " + std::to_string(left) + " ranges left";
    if (node->lane().node().layouts().all_acked) text += ", all acked";
    for (const control::MemberStep& step : Control(*node).membership().steps()) {
      text += " " + std::to_string(step.node.value) + ":" + std::to_string(static_cast<int>(step.step));
    }
    text += ";";
  }
  return text;
}

const View& Cluster::view() {
  const size_t given_up = view_->layout.given_up.size();
  for (size_t i = 0; i < controls_.size(); ++i) {
    if (!controls_[i]->running() || controls_[i]->layouts().view == nullptr || dead_.contains(i)) continue;
    const Layouts& layouts = controls_[i]->layouts();
    if (layouts.view->layout.epoch > view_->layout.epoch) {
      view_ = layouts.view;
      stores_lost_before_view_ = stores_lost_;
    }
    const auto& complete = layouts.moving() && !layouts.view->layout.abort ? layouts.other : layouts.view;
    // The old placement keeps its epoch when it gets a new keyspace.
    const auto age = [](const View& of) { return std::pair(of.layout.epoch, of.layout.keyspace_ids_used); };
    if (age(*complete) <= age(*complete_)) continue;
    if (world_.regions()) CountRebalance(*complete_, *complete);
    complete_ = complete;
  }
  if (view_->layout.given_up.size() != given_up) NoticeGivenUp();
  ever_moved_ = ever_moved_ || view_->layout.fence > 0;
  return *view_;
}

bool Cluster::ForgetLostLayout() {
  const int lost = stores_lost_ - stores_lost_before_view_;
  if (std::cmp_less(lost, Majority(view_->layout.voters.size()))) return false;
  std::shared_ptr<const View> agreed;
  for (SimNode* node : Living()) {
    const SimControl& control = Control(*node);
    if (!control.running() || control.layouts().view == nullptr || control.layouts().moving()) return false;
    if (agreed != nullptr && agreed->digest != control.layouts().view->digest) return false;
    agreed = control.layouts().view;
  }
  if (agreed == nullptr || agreed->digest == view_->digest) return false;
  complete_ = view_ = agreed;
  stores_lost_before_view_ = stores_lost_;
  return true;
}

const View& Cluster::CompleteView() {
  view();
  return *complete_;
}

std::vector<SimNode*> Cluster::Living() const {
  std::vector<SimNode*> living;
  for (size_t i = 0; i < nodes_.size(); ++i)
    if (!gone_[i]) living.push_back(nodes_[i].get());
  return living;
}

std::vector<SimNode*> Cluster::Members() {
  std::vector<SimNode*> members;
  for (const Member& member : view().layout.members) members.push_back(nodes_[IndexOf(member.id)].get());
  return members;
}

std::vector<SimNode*> Cluster::ReplicasOf(const std::string& keyspace, const std::string& key) {
  std::vector<SimNode*> replicas;
  const ReplicaSet set =
      ReplicaSet::Of(view(), *view().Keyspace(keyspace), view().Keyspace(keyspace)->partition.TokenOf(key));
  for (const NodeId id : set.ids()) replicas.push_back(nodes_[IndexOf(id)].get());
  return replicas;
}

std::vector<SimNode*> Cluster::HoldersOf(const std::string& keyspace, const std::string& key) {
  std::vector<SimNode*> replicas = ReplicasOf(keyspace, key);
  return ever_moved_ ? Nodes() : replicas;
}

void Cluster::Told(SimNode& from, const std::string& to_address, control::Message message) {
  // The judges must look at the disks at once after a give-up. Later, a replica that has refilled without the
  // lost node holds a stable cut, which would count as having every write below it.
  const std::shared_ptr<const View>& known = Control(from).layouts().view;
  if (known != nullptr && known->layout.given_up.size() > view_->layout.given_up.size()) view();

  Random& random = world_.random();
  const size_t a = IndexOf(from.id());
  for (size_t b = 0; b < nodes_.size(); ++b) {
    if (SimControl::AddressOf(*nodes_[b]) != to_address) continue;
    if (link(a, b).cut || !nodes_[b]->alive()) return;
    if (!healed_ && random.Chance(weather_.loss)) return;
    const auto deliver = [&](control::Message sent) {
      const bool slow = !healed_ && random.Chance(weather_.slow);
      const Duration delay =
          slow ? random.Between(Duration(100), weather_.slow_max) : random.Skewed(Duration(100), Millis(5));
      world_.In(delay + sites_.Distance(from.region(), nodes_[b]->region()),
                [this, b, sent = std::move(sent)]() mutable { controls_[b]->Receive(std::move(sent)); });
    };
    if (!healed_ && random.Chance(weather_.doubled)) deliver(message);
    return deliver(std::move(message));
  }
}

void Cluster::Removed(SimNode& node) {
  world_.Trace(node.name(), [] { return std::string("ends: it was removed"); });
  End(IndexOf(node.id()));
}

// As the runbook says; or nobody does.
void Cluster::MayBeStopped(SimNode& node) {
  const size_t index = IndexOf(node.id());
  LeavesNoMore(index);
  if (!stop_asked_.insert(index).second || !world_.random().Chance(world_.recoveries() ? 1 : 0.5)) return;
  world_.Trace(node.name(), [] { return std::string("is stopped: it has left"); });
  End(index);
}

// For good, and its disk with it.
void Cluster::End(size_t index) {
  view();
  gone_[index] = true;
  if (!dead_.contains(index)) ledger_.Dismissed(*nodes_[index]);
  LeavesNoMore(index);
  world_.In(Duration(0), [this, index] {
    if (nodes_[index]->alive()) Stop(index, Store::kStays);
  });
}

void Cluster::AddKeyspace(KeyspaceSpec keyspace, std::function<void()> done) {
  if (world_.regions()) keyspace = DrawCopies(world_.random(), CompleteView().layout, std::move(keyspace));
  replicas_max_ = std::max(replicas_max_, static_cast<size_t>(keyspace.n));
  const auto answered = [this, keyspace, done = std::move(done)](const absl::Status& status) {
    const bool there = status.ok() || status.code() == absl::StatusCode::kAlreadyExists;
    if (there) {
      view();
      world_.Add(Count::kLayouts);
      if (view().layout.keyspaces_changed) world_.Add(Count::kKeyspacesInMoves);
      return done();
    }
    world_.In(Seconds(1), [this, keyspace, done] { AddKeyspace(keyspace, done); });
  };
  const size_t by = AnyNode();
  if (dead_.contains(by)) return answered(absl::UnavailableError("connection refused"));
  MaybeStrike(Millis(20));
  controls_[by]->Change(LayoutChange::Create{keyspace}, kChangeTimeout, answered);
}

// Whether the plan says so. What only somebody has who leaves and is away is not looked at: it comes when
// that one is back.
bool Cluster::LosesNothing(const View& base, const MemberChanges& changes) {
  ClusterStatistics statistics;
  for (SimNode* node : Living()) {
    statistics[node->id()] = {.up = node->alive(),
                              .filling = node->alive() && node->lane().node().replica().refilling()};
  }
  const absl::StatusOr<Plan> plan = MakePlan(base, changes, statistics);
  return plan.ok() && plan->loss.empty();
}

// Somebody who leaves may be taken for dead, and come back later. An operator who is told of a loss may want
// it.
bool Cluster::MayChange(const View& base, MemberChanges& changes) {
  Random& random = world_.random();
  std::vector<NodeId> leavers = changes.remove;
  for (const auto& replacement : changes.replace) leavers.push_back(replacement.old);
  if (leavers.empty()) return LosesNothing(base, changes);
  const size_t leaver = IndexOf(leavers.front());
  if (!healed_ && random.Chance(world_.regions() ? 0.5 : 0.95)) {
    CrashFor(leaver, Store::kStays, random.Between(world_.Slowly(Seconds(2)), world_.Slowly(Seconds(8))));
  }
  if (LosesNothing(base, changes)) return true;
  if (struck_) return false;  // the operator does only what the status advises
  if (healed_ || nodes_[leaver]->alive()) return false;
  changes.lost = leavers;
  ++stores_lost_;
  store_damaged_ = true;
  disk_lost_();
  return true;
}

// What an operator might want.
std::optional<MemberChanges> Cluster::DrawChanges(const Layout& layout) {
  Random& random = world_.random();
  std::vector<NodeId> spare;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    const NodeId id = nodes_[i]->id();
    const bool member = std::ranges::binary_search(layout.members, id, {}, &Member::id);
    const bool removed = std::ranges::binary_search(layout.removed, id);
    if (!gone_[i] && !member && !removed) spare.push_back(id);
  }
  if (world_.regions()) return DrawChangesWithRegions(layout, spare);
  const NodeId member = layout.members[random.Below(layout.members.size())].id;
  const bool may_shrink = layout.members.size() > std::max(replicas_max_, first_members_ - 1);
  MemberChanges changes;
  if (healed_) {  // before the last loss: a change by which old members gain ranges
    if (may_shrink) {
      changes.remove.push_back(member);
    } else {
      changes.weight[member] = 1 + static_cast<uint32_t>(random.Below(3));
    }
    return changes;
  }
  if (random.Chance(0.15)) {
    const int n = std::min(2 + static_cast<int>(random.Below(4)), static_cast<int>(layout.members.size()));
    registers_n_min_ = std::min(registers_n_min_, n);
    replicas_max_ = std::max(replicas_max_, static_cast<size_t>(n));
    changes.keyspace_n[kRegisters] = n;
    return changes;
  }
  switch (random.Below(10)) {
    case 0:
      if (spare.empty()) return std::nullopt;
      for (const NodeId node : spare) {
        if (changes.add.empty() || random.Chance(0.3)) changes.add.push_back({.node = node, .zone = ""});
      }
      return changes;
    case 1:
      if (!may_shrink) return std::nullopt;
      changes.remove.push_back(member);
      return changes;
    case 2:
      changes.weight[member] = 1 + static_cast<uint32_t>(random.Below(3));
      return changes;
    default:  // most often, because it adds and removes at once
      if (spare.empty()) return std::nullopt;
      changes.replace.push_back({member, {.node = spare[random.Below(spare.size())], .zone = ""}});
      return changes;
  }
}

void Cluster::ChangeMembers() {
  const size_t by = healed_ ? AnyLiving() : AnyNode();
  SimControl& control = *controls_[by];
  if (!control.running() || control.layouts().view == nullptr || control.layouts().moving()) return;
  if (dead_.contains(by) || view().layout.members.size() != RemainingOf(view().layout).size()) return;
  const std::shared_ptr<const View> base = control.layouts().view;  // it may crash now
  std::optional<MemberChanges> changes = DrawChanges(base->layout);
  if (!changes || !MayChange(*base, *changes) || !control.running()) return;
  world_.Trace(nodes_[by]->name(), [] { return std::string("an operator changes the members"); });
  MaybeStrike(Millis(20));
  control.Change(LayoutChange::Members{*changes, base->digest, 0, base->layout.epoch}, kChangeTimeout,
                 [this, changes](const absl::Status& status) {
                   world_.Trace("operator", [&] { return "the change of members: " + status.ToString(); });
                   if (!status.ok()) return;
                   view();
                   world_.Add(Count::kMovements);
                   world_.Add(Count::kNodesRemoved, changes->remove.size() + changes->replace.size());
                   for (const NodeId node : changes->remove) Leaves(node);
                   for (const auto& replacement : changes->replace) Leaves(replacement.old);
                   if (!healed_ && world_.random().Chance(0.5)) {
                     const size_t victim = IndexOf(Members()[world_.random().Below(Members().size())]->id());
                     world_.In(world_.random().Skewed(Duration(0), Seconds(2)), [this, victim] {
                       if (!healed_) LoseStore(victim);
                     });
                   }
                   MaybeStrike(Seconds(3));
                   if (!healed_) MaybeAbortSoon();
                 });
}

// What it took alone may be missed until it has handed that over, for it may be away, or go away now.
void Cluster::Leaves(NodeId node) {
  const size_t index = IndexOf(node);
  if (leaving_.contains(index)) return;
  if (!nodes_[index]->alive()) world_.Add(Count::kRemovedAway);
  if (dead_.contains(index)) return;  // a forced plan has given it up, so it hands nothing over
  leaving_.insert(index);
  away_(node, true);
}

void Cluster::LeavesNoMore(size_t index) {
  if (leaving_.erase(index) > 0) away_(nodes_[index]->id(), false);
}

// An abort is refused once reads have switched, so most attempts come early.
void Cluster::MaybeAbortSoon() {
  if (!world_.random().Chance(world_.regions() ? 0.5 : 0.85)) return;
  world_.In(world_.random().Skewed(Duration(0), Millis(world_.regions() ? 6000 : 300)),
            [this] { AbortMove(5); });
}

void Cluster::AbortMove(int attempts) {
  const size_t by = AnyNode();
  SimControl& control = *controls_[by];
  if (!control.running() || !control.layouts().moving() || dead_.contains(by)) {
    if (attempts > 1) world_.In(Millis(20), [this, attempts] { AbortMove(attempts - 1); });
    return;
  }
  MaybeStrike(Millis(20));
  control.Change(LayoutChange::Abort{}, kChangeTimeout, [this](const absl::Status& status) {
    world_.Trace("operator", [&] { return "the abort: " + status.ToString(); });
    if (status.ok()) world_.Add(Count::kAborts);
  });
}

void Cluster::AcceptLoss(NodeId closed) {
  SimNode& node = *nodes_[IndexOf(closed)];
  if (!node.alive() || !node.lane().node().voter_recovery().closed()) return;
  if (world_.recoveries() && !healed_) return;  // a voter may only be stopped
  if (stores_lost_ <= registers_n_min_ / 2)
    world_.Violated(node.name() + " is closed, although no majority was lost");
  world_.Trace("operator", [&] { return "accepts the loss at " + node.name(); });
  node.Push(gyre::AcceptLoss{});
  registers_lost_();
}

std::string Cluster::Unsettled() {
  const View& newest = view();
  std::vector<NodeId> members;
  for (const Member& member : newest.layout.members) members.push_back(member.id);
  for (SimNode* node : Living()) {
    SimControl& control = Control(*node);
    if (!control.running()) return node->name() + " does not run";
    if (node->rotten()) return node->name() + " is damaged";
    const Layouts& layouts = control.layouts();
    if (layouts.view == nullptr || layouts.view->digest != newest.digest) {
      return node->name() + " does not know the newest layout";
    }
    if (layouts.view->layout.members.size() != RemainingOf(newest.layout).size())
      return "a member is given up";
    if (control.membership().taking_over()) return node->name() + " is taking over";
    if (layouts.moving()) return "data still moves:" + Progress();
    const LaneSteps steps = node->lane().node().steps();
    if (steps.epoch != newest.layout.epoch || !steps.done)
      return node->name() + " still holds what is not its own";
    if (layouts.HasMember(node->id()) && loses()) {
      if (control.membership().Abstains()) return node->name() + " has no vote about layouts";
      if (node->lane().node().replica().refilling()) return node->name() + " fills";
      if (!layouts.leaving.empty()) return node->name() + " waits for a node that has left";
    }
    if (layouts.HasMember(node->id()) && node->lane().node().voter_recovery().abstains())
      return node->name() + " has no vote";
    std::string stray;
    (void)node->engine().Scan(Table::kRows, {}, [&](std::string_view key, std::string_view) {
      RowKeyParts parts;
      ParseRowKey(key, parts);
      const KeyspaceSpec* const keyspace = newest.Keyspace(parts.keyspace);
      if (keyspace == nullptr ||
          (parts.token == keyspace->partition.TokenOf(parts.key).value &&
           ReplicaSet::Of(newest, *keyspace, Token{parts.token}).SlotOf(node->id()) >= 0))
        return true;
      stray = DescribeRowKey(std::string(key));
      return false;
    });
    if (!stray.empty()) return node->name() + " holds " + stray + ", of which it is no replica";
  }
  if (std::ranges::any_of(members, [&](NodeId member) { return IsDead(member); })) return "a member is dead";
  if (newest.layout.voters != members) return "the members do not all vote";
  for (const NodeId member : members) LeavesNoMore(IndexOf(member));  // it was gone back
  return {};
}

}  // namespace gyre::sim
