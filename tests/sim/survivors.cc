// Looks for acknowledged writes on the disks that are left.
#include "tests/sim/survivors.h"

#include <algorithm>

#include "storage/format/context_codec.h"
#include "storage/format/row_key.h"

namespace gyre::sim {

void Survivors::Acknowledged(EventId id, const KeyspaceSpec& keyspace, const WriteResult& result,
                             bool at_quorum) {
  const Event& event = history_.event(id);
  const absl::StatusOr<CausalContext> context = DecodeContext(result.context, keyspace.id, event.key.name);
  if (!context.ok() || writes_.contains(id)) return;
  const Token token = keyspace.partition.TokenOf(event.key.name);
  Write write = {keyspace.id, token, MakeRowKey(keyspace.id, token.value, event.key.name), {}, at_quorum};
  if (event.is_delete) {
    write.dots = {context->own ? context->own->dot : context->seen.Highest()};
  } else {
    write.dots = cluster_.invariants().DotsOf(event.value);
  }
  history_.SetSurvives(id, true);
  // A node that has not heard of a give-up may forward a call to the lost side. The operator was told to stop
  // that side.
  for (SimNode* node : cluster_.Nodes()) {
    if (node->alive() && cluster_.IsDead(node->id()) && Holds(*node, write.row_key, write))
      history_.ConfirmedByGivenUp(id);
  }
  if (event.lost > 0 || cluster_.struck()) LookFor(id, write);
  writes_.emplace(id, std::move(write));
}

void Survivors::Look() {
  for (const auto& [id, write] : writes_) LookFor(id, write);
}

bool Survivors::Holds(SimNode& node, const std::string& key, const Write& write) const {
  const RecordBytes row = node.Durable(key);
  if (row == nullptr) return false;
  return std::ranges::any_of(write.dots,
                             [&](const Dot& dot) { return SeenCounter(*row, dot.actor) >= dot.counter; });
}

void Survivors::LookFor(EventId id, const Write& write) {
  const View& complete = cluster_.CompleteView();
  const KeyspaceSpec* const keyspace = complete.Keyspace(write.keyspace);
  if (keyspace == nullptr) return history_.SetSurvives(id, false);
  const ReplicaSet replicas = ReplicaSet::Of(complete, *keyspace, write.token);
  bool with_replica = false;
  bool anywhere = false;
  for (SimNode* node : cluster_.Living()) {
    const bool replica = replicas.SlotOf(node->id()) >= 0;
    // Below its cut a replica knows of a write, although nothing may be left of it.
    const Timestamp cut = replica ? cluster_.CutOnDisk(*node) : Timestamp();
    const bool holds = Holds(*node, write.row_key, write) ||
                       std::ranges::any_of(write.dots, [&](const Dot& dot) { return dot.counter <= cut; });
    anywhere = anywhere || holds;
    with_replica = with_replica || (holds && replica);
  }
  if (!with_replica) history_.SetSurvives(id, false);
  if (!anywhere && write.at_quorum && cluster_.only_deaths()) must_be_told_.try_emplace(write.keyspace, id);
}

void Survivors::CheckTold(const std::set<uint32_t>& told) {
  for (const auto& [keyspace, id] : must_be_told_) {
    if (told.contains(keyspace)) continue;
    const Event& event = history_.event(id);
    world_.Violated("an acknowledged write to " + event.key.keyspace + "/" + event.key.name + " (" +
                    event.value + ") was lost with dead nodes, and the operator was not told so");
  }
}

}  // namespace gyre::sim
