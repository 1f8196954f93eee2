// With --sets, the clients call as gyre::Sets does. Each add has a value of its own, so that it can be
// traced.
#include "server/core/coordinator/call_checks.h"
#include "tests/sim/clients.h"

namespace gyre::sim {

bool Clients::IsMember(const Key& key) const {
  return world_.sets() && (*FindKeyspace(cluster_.view(), key.keyspace))->conflict == ConflictRule::kSiblings;
}

void Clients::AddOrRemove(Client& client, const Key& key) {
  if (world_.random().Chance(0.5)) return Write(client, key, /*is_delete=*/false, /*context=*/nullptr);
  Get(&client, key, MaybeCount(key), nullptr,
      [this, &client, key] { Write(client, key, /*is_delete=*/true, &client.contexts.at(key)); });
}

bool Clients::RepeatsRemove(const Event& event, Outcome outcome) const {
  return event.is_delete && IsMember(event.key) && outcome == Outcome::kUnknown && event.attempts < 3;
}

}  // namespace gyre::sim
