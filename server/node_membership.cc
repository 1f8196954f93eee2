// Loads what membership has persisted, and checks that it fits the node's identity.
#include "server/node_membership.h"

#include <algorithm>
#include <map>
#include <string>
#include <sys/random.h>

#include "server/lane/control_thread.h"
#include "server/node_sizes.h"
#include "server/observe/log.h"

namespace gyre {
namespace {

// A process numbers its operations from its generation (FirstOpOf in gyred.cc).
constexpr uint64_t kGenerationsOfAProcess = 1000;  // enough for a billion reports

uint64_t RandomSeed() {
  uint64_t seed = 0;
  return getrandom(&seed, sizeof seed, 0) == sizeof seed ? seed : 1;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Membership>> LoadMembership(const Config& settings, const Identity& identity,
                                                           Engine& engine, const NodeStart& start) {
  absl::StatusOr<std::map<std::string, std::string>> persisted = ControlThread::Load(engine);
  if (!persisted.ok()) return persisted.status();
  Membership::Config config;
  config.self = {.id = identity.node(),
                 .address = settings.listen.advertise_client,
                 .peer_address = settings.listen.advertise_peer,
                 .zone = settings.node.zone,
                 .weight = settings.node.weight,
                 .generation = std::max(start.wall_ms, start.outlived + 1),
                 .name = settings.node.name,
                 .region = settings.node.region};
  config.self.machine = MachineLabelOf(settings);
  config.seeds = settings.cluster.seeds;
  config.bootstrap_expect = std::max(settings.cluster.bootstrap_expect, 1);
  config.only_joins = settings.cluster.bootstrap_expect == 0 && !config.seeds.empty();
  config.random_seed = RandomSeed();
  config.auto_join = settings.cluster.auto_join;
  config.ignores_take_over = settings.cluster.ignore_take_over;
  config.store = identity.stores();
  config.cluster_id = identity.cluster();
  config.filling = start.filling;
  config.restarted = identity.cluster() != 0;
  absl::Status status;
  auto membership = std::make_unique<Membership>(config, *persisted, &status);
  if (!status.ok()) return status;
  for (const auto& [id, info] : membership->known()) NameNodeInLog(id, info.name);
  // An earlier process started by a clock that was ahead of this one. Leave room for its operations.
  if (const uint64_t raised = membership->known().at(config.self.id).generation; raised > start.wall_ms) {
    config.self.generation = std::max(raised, raised + kGenerationsOfAProcess);  // the sum may wrap
    membership = std::make_unique<Membership>(config, *persisted, &status);
  }
  const uint64_t recorded = identity.cluster();
  // A take-over reaches the store first. If the node ended before it reached the identity,
  // RunningNode::Joined does that.
  if (membership->view() != nullptr && recorded != 0 && recorded != membership->view()->layout.cluster_id &&
      !membership->view()->layout.Succeeds(recorded)) {
    return absl::FailedPreconditionError("the store in " + identity.store_dir() + " is of cluster " +
                                         ToString(Token{membership->view()->layout.cluster_id}) +
                                         " but the identity beside it is of cluster " +
                                         ToString(Token{recorded}) + "; put back the right one");
  }
  return membership;
}

}  // namespace gyre
