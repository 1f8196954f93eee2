// Commands by chance, checked only as the admin service checks them.
#include "tests/sim/any_command.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "server/core/layout/layout_line.h"
#include "server/core/layout/losses.h"
#include "tests/sim/regions/region_layout.h"

namespace gyre::sim {

// A node whose join was aborted comes first.
MemberChanges::Newcomer AnyCommand::Newcomer(std::vector<NodeId>& spare, const std::string& region) {
  if (spare.empty() || cluster_.RegionOf(spare.back()) != region) spare.push_back(cluster_.AddNode(region));
  const NodeId node = spare.back();
  spare.pop_back();
  cluster_.Resume(cluster_.node(node.value - 1));
  return {node, cluster_.DrawZone(), 1 + static_cast<uint32_t>(world_.random().Below(2)), region};
}

MemberChanges AnyCommand::Draw(Change change, const Layout& layout) {
  const size_t members_max = world_.regions() ? 8 : 6;
  Random& random = world_.random();
  const std::vector<NodeId> members = MembersOf(layout);
  std::vector<NodeId> spare;
  for (const SimNode* node : cluster_.Living()) {
    if (!IsAmong(members, node->id()) && !IsAmong(layout.removed, node->id())) spare.push_back(node->id());
  }
  const NodeId any = members[random.Below(members.size())];
  MemberChanges changes;
  switch (change) {
    case Change::kAdd:
      for (size_t left = 1 + random.Below(3); left > 0 && members.size() + changes.add.size() < members_max;
           --left)
        changes.add.push_back(Newcomer(spare, cluster_.DrawRegion()));
      break;
    case Change::kReplaceOne:
      changes.replace.push_back({any, Newcomer(spare, cluster_.RegionOf(any))});
      break;
    case Change::kReplaceRunning:
      for (const NodeId node : members) {
        if (cluster_.node(node.value - 1).alive() && changes.replace.size() < 3)
          changes.replace.push_back({node, Newcomer(spare, cluster_.RegionOf(node))});
      }
      break;
    case Change::kRemove:
      changes.remove = {any};
      break;
    case Change::kWeight:
      changes.weight[any] = 1 + static_cast<uint32_t>(random.Below(3));
      break;
    case Change::kZone:
      changes.zone[any] = cluster_.DrawZone();
      break;
    case Change::kReplicas: {
      if (world_.regions()) return DrawRegrouping(random, layout);
      const std::string& name = layout.keyspaces[random.Below(layout.keyspaces.size())].name;
      changes.keyspace_n[name] = 1 + static_cast<int>(random.Below(3));
      break;
    }
    case Change::kRemoveGivenUp:
      std::ranges::set_intersection(members, layout.given_up, std::back_inserter(changes.remove));
      break;
  }
  if (!world_.regions()) return changes;
  for (const auto& newcomer : changes.add) changes.tokens[newcomer.node] = kTokensWithRegions;
  for (const auto& [node, weight] : changes.weight) changes.tokens[node] = weight * kTokensWithRegions;
  return changes;
}

void AnyCommand::RebalanceAnyhow() {
  Rebalance(static_cast<Change>(world_.random().Below(static_cast<uint64_t>(Change::kRemoveGivenUp) + 1)));
}

void AnyCommand::Rebalance(Change change) {
  SimNode* const at = cluster_.AnyRunningMember();
  if (at == nullptr || cluster_.Control(*at).layouts().moving()) return;
  const std::shared_ptr<const View> base = cluster_.Control(*at).layouts().view;
  MemberChanges changes = Draw(change, base->layout);
  PauseMoves(paused_);
  if (!changes.add.empty() || !changes.replace.empty())
    world_.RunUntil(world_.now() + Seconds(1));  // to be heard of
  if (at->alive() && Apply(*at, *base, std::move(changes)) && change == Change::kRemoveGivenUp)
    world_.Add(Count::kGivenUpRemoved);
}

void AnyCommand::RaiseN() {
  const Layout& layout = cluster_.view().layout;
  const int n = std::min(static_cast<int>(layout.members.size()), KeyspaceSpec::kReplicasMax);
  MemberChanges changes;
  for (const KeyspaceSpec& keyspace : layout.keyspaces) {
    if (keyspace.n < n) changes.keyspace_n[keyspace.name] = n;
  }
  ApplyAnywhere(changes);
}

bool AnyCommand::ShrinkTo(const std::vector<SimNode*>& stayers) {
  const Layout& layout = cluster_.view().layout;
  MemberChanges changes = {.remove = MembersOf(layout)};
  for (const SimNode* node : stayers) std::erase(changes.remove, node->id());
  // A linearizable keyspace needs a member for each replica.
  const int members = static_cast<int>(stayers.size());
  for (const KeyspaceSpec& keyspace : layout.keyspaces) {
    if (keyspace.linearizable() && keyspace.n > members) changes.keyspace_n[keyspace.name] = members;
  }
  return ApplyAnywhere(changes);
}

bool AnyCommand::ApplyAnywhere(const MemberChanges& changes) {
  SimNode* const at = cluster_.AnyRunningMember();
  if (at == nullptr || cluster_.Control(*at).layouts().moving()) return false;
  const std::shared_ptr<const View> base = cluster_.Control(*at).layouts().view;
  return Apply(*at, *base, changes);
}

bool AnyCommand::Apply(SimNode& at, const View& base, MemberChanges changes) {
  const absl::StatusOr<Plan> plan = MakePlan(base, changes, cluster_.StatisticsAt(at));
  if (!plan.ok()) return false;
  const bool force = !plan->loss.empty() || !plan->obstacles.empty();
  if (force && (!plan->obstacles_by_force.empty() || world_.random().Chance(0.5))) return false;
  if (force) changes.lost = plan->leaving_down;
  cluster_.NoteRegisterReplicas(plan->next);
  if (!Run(at, LayoutChange::Members{changes, base.digest, 0, base.layout.epoch},
           force ? "apply --force" : "apply"))
    return false;
  world_.Add(Count::kMovements);
  world_.Add(Count::kChangesOfN, changes.keyspace_n.size());
  return true;
}

void AnyCommand::Abort() {
  SimNode* const at = cluster_.AnyRunningMember();
  if (at == nullptr) return;
  const Layouts& layouts = cluster_.Control(*at).layouts();
  std::vector<NodeId> lost = MembersOf(layouts.view->layout);
  std::erase_if(lost,
                [&](NodeId node) { return !layouts.Joins(node) || cluster_.node(node.value - 1).alive(); });
  if (Run(*at, LayoutChange::Abort{lost}, "moves abort")) world_.Add(Count::kAborts);
}

void AnyCommand::GiveUp() {
  SimNode* const at = cluster_.AnyRunningMember();
  if (at == nullptr) return;
  const Layouts& layouts = cluster_.Control(*at).layouts();
  const ClusterStatistics statistics = cluster_.StatisticsAt(*at);
  std::vector<NodeId> nodes;
  for (const SimNode* node : cluster_.Nodes()) {
    if (!layouts.GaveUp(node->id()) && world_.random().Chance(0.9) &&
        PlanGiveUp(layouts, {node->id()}, statistics).ok())
      nodes.push_back(node->id());
  }
  if (PlanGiveUp(layouts, nodes, statistics).ok() && Run(*at, LayoutChange::GiveUp{nodes}, "give-up"))
    world_.Add(Count::kGiveUps);
}

void AnyCommand::TakeOver() {
  SimNode* const at = cluster_.AnyRunningMember();
  if (at == nullptr) return;
  const Layouts& layouts = cluster_.Control(*at).layouts();
  if (layouts.view->digest != cluster_.view().digest) return;
  std::vector<NodeId> kept =
      ParticipantsOf(layouts.view->layout, layouts.moving() ? &layouts.other->layout : nullptr);
  std::erase_if(kept, [&](NodeId node) { return cluster_.IsGone(node); });
  if (PlanTakeOver(layouts, kept, cluster_.StatisticsAt(*at)).ok() &&
      Run(*at, LayoutChange::TakeOver{kept}, "take-over"))
    world_.Add(Count::kTakeOvers);
}

void AnyCommand::CreateOrDropKeyspace() {
  SimNode* const at = cluster_.AnyRunningMember();
  if (at == nullptr) return;
  LayoutChange::What what = LayoutChange::Drop{"scratch"};
  if (cluster_.view().Keyspace("scratch") == nullptr) what = LayoutChange::Create{{.name = "scratch"}};
  if (Run(*at, std::move(what), "keyspace")) world_.Add(Count::kLayouts);
}

std::optional<std::string> AnyCommand::CreateKeyspace() {
  constexpr ConflictRule kRules[] = {ConflictRule::kSiblings, ConflictRule::kLastWriteWins,
                                     ConflictRule::kLinearizable};
  Random& random = world_.random();
  KeyspaceSpec keyspace = {.name = "new-" + std::to_string(++created_),
                           .n = static_cast<int>(1 + random.Below(4)),
                           .conflict = kRules[random.Below(std::size(kRules))],
                           .partition = DrawPartitionRule(world_)};
  if (world_.regions()) keyspace = DrawCopies(random, cluster_.view().layout, keyspace);
  cluster_.NoteRegisterReplicas({.keyspaces = {keyspace}});
  if (!ChangeKeyspace(LayoutChange::Create{keyspace}, "keyspace create")) return std::nullopt;
  return keyspace.name;
}

void AnyCommand::SetKeyspace() {
  Random& random = world_.random();
  const std::vector<KeyspaceSpec>& keyspaces = cluster_.view().layout.keyspaces;
  const KeyspaceSpec& keyspace = keyspaces[random.Below(keyspaces.size())];
  const auto count = [&] {
    return ReplicaCount{ReplicaCount::How::kCount,
                        1 + static_cast<int64_t>(random.Below(static_cast<uint64_t>(keyspace.n)))};
  };
  ChangeKeyspace(
      LayoutChange::Set{.name = keyspace.name, .r = count(), .w = count(), .strict = random.Chance(0.5)},
      "keyspace set");
}

void AnyCommand::DropKeyspace(const std::string& name) {
  ChangeKeyspace(LayoutChange::Drop{name}, "keyspace drop");
}

bool AnyCommand::ChangeKeyspace(LayoutChange::What what, const char* name) {
  SimNode* const at = cluster_.AnyRunningMember();
  if (at == nullptr || !Run(*at, std::move(what), name)) return false;
  world_.Add(cluster_.view().layout.keyspaces_changed ? Count::kKeyspacesInMoves : Count::kLayouts);
  return true;
}

void AnyCommand::PauseMoves(bool paused) {
  paused_ = paused;
  for (SimNode* node : cluster_.Living()) {
    if (node->alive() && node->lane().node().rebalance().control().paused != paused)
      node->Push(ControlMoves{.paused = paused});
  }
}

void AnyCommand::LimitMoves(uint64_t bytes_per_second) {
  for (SimNode* node : cluster_.Living()) node->Push(ControlMoves{.bytes_per_second = bytes_per_second});
}

bool AnyCommand::Run(SimNode& at, LayoutChange::What what, const char* name) {
  constexpr Duration kTimeout = Seconds(5);
  const auto answer = std::make_shared<std::optional<absl::Status>>();
  cluster_.Control(at).Change(std::move(what), kTimeout,
                              [answer](const absl::Status& status) { *answer = status; });
  world_.Await([&] { return answer->has_value(); }, kTimeout + Seconds(1), Millis(5));
  const absl::Status status = answer->value_or(absl::UnknownError("no answer"));
  world_.Trace("operator", [&] { return name + (" at " + at.name()) + ": " + status.ToString(); });
  cluster_.view();
  return status.ok();
}

}  // namespace gyre::sim
