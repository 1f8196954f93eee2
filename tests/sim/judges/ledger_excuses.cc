// When the ledger excuses a value, and when that ends. Each excuse is a line of
// docs/design/deletes.md#limits.
#include <algorithm>

#include "storage/format/row_key.h"
#include "tests/server/core/describe.h"
#include "tests/sim/cluster.h"
#include "tests/sim/judges/ledger.h"

namespace gyre::sim {
namespace {

constexpr Duration kLongestGet = Seconds(2);

// A node learns within this time that its link to a peer has broken. Only storms pause nodes.
Duration TimeToNotice(const World& world) { return Seconds(world.recoveries() ? 1 : 4); }

bool GainsAsOrphan(const SimNode& node, const std::string& row_key) {
  return std::ranges::any_of(node.lane().node().rebalance().tasks(), [&](const MoveTask& task) {
    return task.orphan && task.span.begin <= row_key && row_key < task.span.end;
  });
}

}  // namespace

void Ledger::TurnEnded(const SimNode& node) {
  const Node& core = node.lane().node();
  highest_cut_ = std::max(highest_cut_, core.replica().cuts().cut);
  if (core.layouts().moving() && core.rebalance().synced())
    synced_fence_[node.id()] = core.layouts().view->layout.fence;
}

// Empty if that layout lacks the keyspace.
std::vector<SimNode*> Ledger::ReplicasIn(const View& view, const Entry& entry) {
  RowKeyParts parts;
  ParseRowKey(entry.row_key, parts);
  const KeyspaceSpec* const keyspace = view.Keyspace(parts.keyspace);
  if (keyspace == nullptr) return {};
  const ReplicaSet replicas = ReplicaSet::Of(view, *keyspace, Token{parts.token});
  std::vector<SimNode*> nodes = cluster_.Nodes();
  std::erase_if(nodes, [&](const SimNode* node) { return replicas.SlotOf(node->id()) < 0; });
  return nodes;
}

void Ledger::NoteLost(NodeId node, Value& value, bool silently) {
  if (!value.harm) value.harm = Harm{};
  Harm& harm = *value.harm;
  harm.lost[node] = {world_.now(), silently};
  if (!silently) return;
  const auto [newest, complete] = cluster_.KnownViews();
  if (!harm.silent_at_fence) harm.silent_at_fence = complete->layout.fence;
  if (std::ranges::any_of(value.dots, [&](const Dot& dot) { return dot.actor.node == node.value; }))
    value.forgetful_writers.insert(node);
}

// A linearizable key may have been decided as empty while no node held the value.
void Ledger::NoteHeld(NodeId node, const Entry& entry, Value& value) {
  value.holders.insert(node);
  value.forgetful_writers.erase(node);
  if (value.harm) value.harm->lost.erase(node);
  if (value.may_vanish == Excuse::kEveryCopyLost && entry.rule != ConflictRule::kLinearizable)
    value.may_vanish.reset();
}

// After a fault. A loss at a new replica counts only if reads may have switched on its word that it has all.
void Ledger::LookAtReplicas(const Entry& entry, Value& value) {
  Harm& harm = *value.harm;
  const auto too_few_hold = [&](const std::vector<SimNode*>& replicas) {
    const auto lacking = static_cast<size_t>(std::ranges::count_if(replicas, [&](const SimNode* node) {
      return !value.holders.contains(node->id()) || !cluster_.IsFull(node->id());
    }));
    return lacking >=
           (entry.rule == ConflictRule::kLinearizable ? Majority(replicas.size()) : replicas.size());
  };
  const auto [newest, complete] = cluster_.KnownViews();
  const std::vector<SimNode*> next = ReplicasIn(*newest, entry);
  const auto lost_after_sync = [&, fence = newest->layout.fence](const SimNode* node) {
    return harm.lost.contains(node->id()) && synced_fence_[node->id()] == fence;
  };
  harm.off_replicas = harm.off_replicas || too_few_hold(ReplicasIn(*complete, entry)) ||
                      (std::ranges::any_of(next, lost_after_sync) && too_few_hold(next));
  for (const View* view : {newest, complete}) LookAtGroups(*view, entry, value);
}

void Ledger::LookAtGroups(const View& view, const Entry& entry, Value& value) {
  RowKeyParts parts;
  ParseRowKey(entry.row_key, parts);
  const KeyspaceSpec* const keyspace = view.Keyspace(parts.keyspace);
  if (keyspace == nullptr || !keyspace->local_quorums || !value.harm->silent_at_fence) return;
  const std::vector<SimNode*> replicas = ReplicasIn(view, entry);
  for (const std::string& region : view.layout.regions) {
    const auto shows_it = [&, group = GroupOfCaller(*keyspace, region)](const SimNode* node) {
      return node->region() == group.region && value.holders.contains(node->id()) &&
             cluster_.IsFull(node->id());
    };
    if (std::ranges::none_of(replicas, shows_it)) value.harm->off_groups.insert(region);
  }
}

// Whether a get of all replicas may lack it before the calm. A node that is only stopped is no cause.
bool Ledger::MayBeHidden(const Value& value) const {
  if (value.may_vanish || world_.now() < value.hidden_until) return true;
  const auto [newest, complete] = cluster_.KnownViews();
  const uint64_t fence = newest->layout.fence;
  return value.harm && (value.harm->off_replicas || value.harm->silent_at_fence.value_or(fence) != fence);
}

void Ledger::LookForRepairs() {
  for (auto& [row_key, entry] : entries_) {
    for (auto& [text, value] : entry.values) LookForRepair(entry, text, value);
  }
}

// The harm is repaired when every replica is full, and has the value or its tombstone.
void Ledger::LookForRepair(const Entry& entry, const std::string& text, Value& value) {
  if (value.deleted ? !value.may_return : value.replaced || !value.harm) return;
  const auto is_repaired = [&](SimNode* node) {
    return !cluster_.IsGone(node->id()) && cluster_.IsFull(node->id()) &&
           node->Durable(entry.row_key) != nullptr &&
           (value.deleted ? HasTombstone(*node, entry, text, value) : Holds(*node, entry, text));
  };
  for (const View* view : cluster_.KnownViews()) {
    const std::vector<SimNode*> replicas = ReplicasIn(*view, entry);
    if (replicas.empty() || !std::ranges::all_of(replicas, is_repaired)) return;
  }
  if (MayBeHidden(value) || (value.harm && !value.harm->off_groups.empty()))
    value.hidden_until = world_.now() + kLongestGet;
  value.harm.reset();
  value.may_return.reset();
  // The put of a forgetful writer may still be on its way.
  if (value.may_vanish != Excuse::kForgetfulWriter) value.may_vanish.reset();
}

// The value has stayed away through a calm. Below the cut of all, the missing rows are its delete again.
void Ledger::ForgetLostDelete(const Entry& entry, Value& value) {
  for (SimNode* node : ReplicasIn(cluster_.view(), entry)) {
    if (node->DurableCuts().all < std::ranges::max(value.dots).counter) return;
  }
  value.may_return.reset();
  value.collected = true;
}

// Whether a replica has lost the value in a way that the sender cannot know of yet.
bool Ledger::ReceiverLostIt(const SimNode& sender, const Entry& entry, const Harm& harm) {
  const auto lost_unnoticed = [&](const SimNode* node) {
    const auto lost = harm.lost.find(node->id());
    return node != &sender && lost != harm.lost.end() &&
           (lost->second.silently || world_.now() - lost->second.at < TimeToNotice(world_));
  };
  return std::ranges::any_of(cluster_.KnownViews(), [&](const View* view) {
    return std::ranges::any_of(ReplicasIn(*view, entry), lost_unnoticed);
  });
}

// The node has erased the last copy.
std::optional<Excuse> Ledger::ExcuseFor(SimNode& node, const Entry& entry, const Value& value,
                                        const Erasure& erasure) {
  const auto only_if = [](bool holds, Excuse excuse) { return holds ? std::optional(excuse) : std::nullopt; };
  if (!Erases(erasure.cause)) {
    const Invariants& invariants = cluster_.invariants();
    const auto is_reused = [&](const Dot& dot) { return invariants.IsReused(dot); };
    return only_if(invariants.IsSpoiled(entry.row_key) && std::ranges::any_of(value.dots, is_reused),
                   Excuse::kForgetfulWriter);
  }
  if (erasure.cause == RowCause::kCollected || !value.harm) return std::nullopt;
  const bool sent = erasure.cause == RowCause::kHandedOver || erasure.cause == RowCause::kDelivered;
  if (sent && ReceiverLostIt(node, entry, *value.harm)) return Excuse::kConfirmedThenLost;

  // What is left are values that pass for deleted ones.
  const bool suspect = cluster_.IsSuspect(node.id());
  const bool old = erasure.oldest <= highest_cut_;
  if (erasure.cause == RowCause::kVetted)
    return only_if(suspect && old && MayBeHidden(value), Excuse::kOnlyOnSuspectStore);
  if (sent ? !old : GainsAsOrphan(node, entry.row_key)) return std::nullopt;
  // A hint travels without a cut. But a row must have moved away, and the node must be unable to vouch for
  // it.
  const View& complete = cluster_.CompleteView();
  const bool is_row = erasure.cause != RowCause::kDelivered;
  if (is_row && std::ranges::count(ReplicasIn(complete, entry), &node) > 0) return std::nullopt;
  if (suspect) return Excuse::kOnlyOnSuspectStore;
  return only_if(HandsOverLate(node), Excuse::kHandedOverLate);
}

// Whether the node is no member, and the cut has advanced while it was away.
bool Ledger::HandsOverLate(SimNode& node) {
  return cluster_.CompleteView().ring.IndexOf(node.id()) < 0 && cluster_.WasAway(node.id()) &&
         node.DurableCuts().vouched < highest_cut_;
}

// What a reader of the trace wants to know first about a violation.
std::string Ledger::Whereabouts(const Entry& entry, const Value& value) {
  const auto name = [](NodeId node) { return std::string(" n").append(std::to_string(node.value)); };
  std::string text = "; replicas:";
  for (const SimNode* node : ReplicasIn(cluster_.view(), entry)) text += name(node->id());
  if (value.replaced) return text;
  text += "; held by:";
  for (const NodeId node : value.holders) text += name(node);
  if (!value.harm) return text;
  text += "; lost by:";
  for (const auto& [node, lost] : value.harm->lost)
    text += name(node) + (lost.silently ? " silently at " : " at ") +
            std::to_string(lost.at.time_since_epoch().count() / 1000) + " ms";
  return text;
}

void Ledger::CountExcuse(Entry& entry, Excuse excuse) {
  if (entry.excused && (LayOnLivingDisk(*entry.excused) || !LayOnLivingDisk(excuse))) return;
  if (entry.excused) --world_.verdicts().excused[static_cast<size_t>(*entry.excused)];
  entry.excused = excuse;
  const auto index = static_cast<size_t>(excuse);
  ++world_.verdicts().excused[index];
  world_.Trace("ledger",
               [&] { return "excuses " + DescribeRowKey(entry.row_key) + ": " + kExcuseNames[index]; });
}

}  // namespace gyre::sim
