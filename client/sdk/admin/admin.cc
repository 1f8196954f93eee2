// The operators' calls: one unary call each, to the first endpoint that answers.
#include "gyre/admin.h"

#include <algorithm>
#include <utility>

#include "client/sdk/admin/admin_stubs.h"
#include "client/sdk/admin/cluster_ring.h"
#include "client/sdk/admin/wire_status.h"
#include "client/sdk/base/callbacks.h"
#include "client/sdk/base/credentials.h"
#include "client/sdk/transport/wire.h"
#include "ring/partition.h"
#include "ring/ring.h"
#include "ring/token.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;

std::string StateName(v1::Node::State state) {
  if (state == v1::Node::UP) return "up";
  return state == v1::Node::SUSPECT ? "suspect" : "down";
}

NodeStatus NodeOf(const v1::Node& wire) {
  std::vector<std::string> cut_from;
  for (const uint64_t id : wire.facts().cut_from()) cut_from.push_back(ToString(NodeId{id}));
  std::map<std::string, uint64_t> hints_for;
  for (const auto& [id, hints] : wire.facts().hints_for()) hints_for[ToString(NodeId{id})] = hints;
  return {.id = wire.id(),
          .address = wire.address(),
          .zone = wire.zone(),
          .weight = wire.weight(),
          .state = StateName(wire.state()),
          .state_ms = wire.state_ms(),
          .member = wire.member(),
          .step = wire.step(),
          .tokens = {wire.tokens().begin(), wire.tokens().end()},
          .keys = wire.facts().keys(),
          .bytes = wire.facts().bytes(),
          .filling = wire.facts().filling(),
          .collectible = wire.facts().collectible(),
          .hints_held = wire.facts().hints_held(),
          .version = wire.facts().version(),
          .refuses_writes = wire.facts().refuses_writes(),
          .compactions_stopped = wire.facts().compactions_stopped(),
          .keys_exact = wire.facts().keys_exact(),
          .dropping = wire.facts().dropping(),
          .abstains = wire.facts().abstains(),
          .closed = wire.facts().closed(),
          .given_up = wire.given_up(),
          .layout_vote_lost = wire.facts().layout_vote_lost(),
          .occupied_bytes = wire.facts().occupied_bytes(),
          .damaged = wire.facts().damaged(),
          .damage = wire.facts().damage(),
          .rebuild_obstacle = wire.facts().rebuild_obstacle(),
          .damage_met = wire.facts().damage_met(),
          .rows_healed = wire.facts().rows_healed(),
          .scrubbed_ms = wire.facts().scrubbed_ms(),
          .cut_from = std::move(cut_from),
          .name = wire.name(),
          .region = wire.region(),
          .stop_claimed_by = wire.facts().stop_claimed_by(),
          .hints_for = std::move(hints_for),
          .machine = wire.machine()};
}

StableCutInfo StableCutOf(const v1::StableCut& wire) {
  StableCutInfo cut;
  if (wire.has_lag_ms()) cut.lag_ms = wire.lag_ms();
  for (const v1::CutBlocker& blocker : wire.blocked_by()) {
    cut.blocked_by.push_back({blocker.node(), blocker.why()});
  }
  return cut;
}

}  // namespace

KeyspaceInfo KeyspaceOf(const v1::Keyspace& wire) {
  return {.id = wire.id(),
          .name = wire.name(),
          .n = wire.n(),
          .r = ReplicasOf(wire.r()),
          .w = ReplicasOf(wire.w()),
          .conflict = wire.conflict(),
          .ttl_ms = wire.ttl_ms(),
          .strict = wire.strict(),
          .partition_until = wire.partition_until(),
          .partition_bytes = wire.partition_bytes(),
          .copies = SdkCopiesOf(RegionCopiesOfWire(wire)),
          .local_quorums = wire.local_quorums()};
}

AdminClient::AdminClient(std::vector<std::string> endpoints, milliseconds timeout,
                         std::optional<TlsFiles> tls)
    : endpoints_(std::move(endpoints)), timeout_(timeout), tls_(std::move(tls)) {}

AdminClient::~AdminClient() = default;

absl::StatusOr<WireStatus> WireStatus::Fetch(AdminClient& admin) {
  const auto stubs = admin.Reach();
  v1::ClusterStatusRequest request;
  auto reply = CallReached(stubs, &v1::Admin::Stub::ClusterStatus, request);
  if (!reply.ok()) return reply.status();
  return WireStatus{*std::move(reply), (*stubs)->endpoint, (*stubs)->reached.topology().now_ms()};
}

absl::StatusOr<ClusterInfo> AdminClient::ClusterStatus() {
  const auto status = WireStatus::Fetch(*this);
  if (!status.ok()) return status.status();
  return status->Info();
}

ClusterInfo WireStatus::Info() const {
  const v1::Topology& topology = reply.topology();
  ClusterInfo info{
      .cluster_id = topology.cluster_id(),
      .layout_epoch = topology.layout_epoch(),
      .layout_digest = topology.layout_digest(),
      .active_layouts = topology.active_layouts(),
      .answered_by = topology.answered_by(),
      .nodes = {},
      .keyspaces = {},
      .converged = reply.converged(),
      .stable_cut = StableCutOf(reply.stable_cut()),
      .leavers = {},
      .former_cluster_ids = {topology.former_cluster_ids().begin(), topology.former_cluster_ids().end()},
      .layout_blocked = reply.layout_blocked(),
      .rebalance_waits_for = reply.rebalance_waits_for(),
      .last_backup_ms = reply.last_backup_ms()};
  info.sloppy_is_chosen = std::ranges::any_of(topology.nodes(), [](const v1::Node& node) {
    return node.member() && node.facts().sloppy_is_chosen();
  });
  for (const v1::Advice& step : reply.advice()) {
    info.advice.push_back(
        {step.kind(), {step.nodes().begin(), step.nodes().end()}, step.problem(), step.command()});
  }
  for (const v1::Leaver& leaver : reply.leavers()) {
    info.leavers.push_back(
        {NodeOf(leaver.node()), leaver.handed_over(), leaver.node().facts().refused_records()});
  }
  for (int i = 0; i < topology.nodes_size(); ++i) {
    NodeStatus node = NodeOf(topology.nodes(i));
    if (i < reply.shares_size()) {
      node.owned = reply.shares(i).owned();
      node.replicated = reply.shares(i).replicated();
    }
    info.nodes.push_back(std::move(node));
  }
  for (const v1::Node& holder : topology.nodes()) {
    for (const auto& [owed, hints] : holder.facts().hints_for()) {
      for (NodeStatus& node : info.nodes) {
        if (node.id == ToString(NodeId{owed})) node.hints_owed += hints;
      }
    }
  }
  for (const v1::Keyspace& keyspace : topology.keyspaces()) info.keyspaces.push_back(KeyspaceOf(keyspace));
  for (const v1::Node& node : reply.other_ring()) info.other_ring.push_back(NodeOf(node));
  for (const auto& [keyspace, n] : reply.other_n()) info.other_n[keyspace] = n;
  for (const v1::Keyspace& keyspace : reply.other_keyspaces())
    info.other_keyspaces.push_back(KeyspaceOf(keyspace));
  info.regions.assign(topology.regions().begin(), topology.regions().end());
  info.region = topology.region();
  info.region_losses.assign(reply.region_losses().begin(), reply.region_losses().end());
  return info;
}

absl::StatusOr<uint64_t> AdminClient::NowMs() {
  const auto stubs = Reach();
  if (!stubs.ok()) return stubs.status();
  return (*stubs)->reached.topology().now_ms();
}

absl::StatusOr<uint32_t> AdminClient::HiddenKeyspaces() {
  const auto stubs = Reach(Prefer::kMajority);
  if (!stubs.ok()) return stubs.status();
  return (*stubs)->reached.topology().hidden_keyspaces();
}

absl::StatusOr<std::vector<KeyspaceInfo>> AdminClient::Keyspaces() {
  const auto stubs = Reach(Prefer::kMajority);
  if (!stubs.ok()) return stubs.status();
  std::vector<KeyspaceInfo> keyspaces;
  v1::Topology& topology = *(*stubs)->reached.mutable_topology();
  topology.mutable_nodes()->MergeFrom(topology.distant_nodes());
  std::map<std::string, uint32_t> members;                 // by region
  std::map<uint32_t, std::pair<uint64_t, uint64_t>> held;  // rows and bytes, by keyspace
  for (const v1::Node& node : topology.nodes()) {
    if (node.member()) ++members[node.region()];
    for (const v1::KeyspaceRows& rows : node.facts().rows()) {
      held[rows.keyspace()].first += rows.rows();
      held[rows.keyspace()].second += rows.bytes();
    }
  }
  for (const v1::Keyspace& wire : topology.keyspaces()) {
    KeyspaceInfo& keyspace = keyspaces.emplace_back(KeyspaceOf(wire));
    uint32_t copies = keyspace.copies.empty() ? std::min(keyspace.n, members[""]) : 0;
    for (const auto& [region, n] : keyspace.copies) copies += std::min(n, members[region]);
    copies = std::max(copies, 1u);
    keyspace.rows = held[keyspace.id].first / copies;
    keyspace.bytes = held[keyspace.id].second / copies;
  }
  return keyspaces;
}

absl::StatusOr<Location> AdminClient::Locate(const std::string& keyspace, const std::string& key) {
  v1::LocateRequest request;
  request.set_keyspace(keyspace);
  request.set_key(key);
  const auto reply = CallReached(Reach(), &v1::Admin::Stub::Locate, request);
  if (!reply.ok()) return reply.status();
  Location location{.token = reply->token(),
                    .layout_epoch = reply->layout_epoch(),
                    .primaries = {},
                    .fallbacks = {},
                    .partition = reply->partition()};
  for (const v1::Node& node : reply->primaries()) location.primaries.push_back(NodeOf(node));
  for (const v1::Node& node : reply->fallbacks()) location.fallbacks.push_back(NodeOf(node));
  return location;
}

absl::StatusOr<KeyspaceResult> AdminClient::CreateKeyspace(const KeyspaceInfo& keyspace) {
  const auto stubs = Reach(Prefer::kMajority);
  if (!stubs.ok()) return stubs.status();
  v1::CreateKeyspaceRequest request;
  v1::Keyspace& wire = *request.mutable_keyspace();
  wire.set_name(keyspace.name);
  wire.set_n(keyspace.n);
  if (keyspace.r) ToWire(*keyspace.r, *wire.mutable_r());
  if (keyspace.w) ToWire(*keyspace.w, *wire.mutable_w());
  wire.set_conflict(keyspace.conflict);
  wire.set_ttl_ms(keyspace.ttl_ms);
  wire.set_strict(keyspace.strict);
  request.set_sloppy(!keyspace.strict);
  wire.set_partition_until(keyspace.partition_until);
  wire.set_partition_bytes(keyspace.partition_bytes);
  AddCopiesToWire(RingCopiesOf(keyspace.copies), wire);
  wire.set_local_quorums(keyspace.local_quorums);
  const auto reply = (*stubs)->Call(&v1::Admin::Stub::CreateKeyspace, request);
  if (!reply.ok()) return reply.status();
  return KeyspaceResult{KeyspaceOf(reply->keyspace()), reply->layout_epoch()};
}

absl::StatusOr<KeyspaceResult> AdminClient::SetKeyspace(const KeyspaceChange& change) {
  v1::SetKeyspaceRequest request;
  request.set_name(change.name);
  if (change.r) ToWire(*change.r, *request.mutable_r());
  if (change.w) ToWire(*change.w, *request.mutable_w());
  if (change.ttl_ms) request.set_ttl_ms(*change.ttl_ms);
  if (change.strict) request.set_strict(*change.strict);
  const auto reply = CallReached(Reach(Prefer::kMajority), &v1::Admin::Stub::SetKeyspace, request);
  if (!reply.ok()) return reply.status();
  return KeyspaceResult{KeyspaceOf(reply->keyspace()), reply->layout_epoch()};
}

absl::StatusOr<KeyspaceResult> AdminClient::DropKeyspace(const std::string& name) {
  v1::DropKeyspaceRequest request;
  request.set_name(name);
  const auto reply = CallReached(Reach(Prefer::kMajority), &v1::Admin::Stub::DropKeyspace, request);
  if (!reply.ok()) return reply.status();
  return KeyspaceResult{KeyspaceOf(reply->keyspace()), reply->layout_epoch()};
}

absl::StatusOr<std::vector<RangeDigest>> AdminClient::Digests(const std::string& keyspace) {
  v1::DigestsRequest request;
  request.set_keyspace(keyspace);
  const auto reply = CallReached(Reach(), &v1::Admin::Stub::Digests, request);
  if (!reply.ok()) return reply.status();
  std::vector<RangeDigest> digests;
  for (const v1::Digest& wire : reply->digests()) {
    digests.push_back({.node = reply->node(),
                       .keyspace = wire.keyspace(),
                       .begin = wire.begin(),
                       .end = wire.end(),
                       .sum = wire.sum()});
  }
  return digests;
}

absl::Status AdminClient::AcceptLoss() {
  return CallReached(Reach(), &v1::Admin::Stub::AcceptLoss, v1::AcceptLossRequest()).status();
}

absl::Status AdminClient::AcceptDamage(const std::string& node) {
  v1::AcceptDamageRequest request;
  request.set_node(node);
  return CallReached(Reach(), &v1::Admin::Stub::AcceptDamage, request).status();
}

absl::StatusOr<RepairTotals> AdminClient::Repair(Repairing what, const std::optional<RepairRange>& range) {
  v1::RepairRequest request;
  request.set_start(what != Repairing::kLook);
  request.set_wait(what == Repairing::kStartAndWait);
  if (range) {
    request.mutable_range()->set_begin(range->begin);
    request.mutable_range()->set_end(range->end);
  }
  const auto reply = CallReached(Reach(), &v1::Admin::Stub::Repair, request);
  if (!reply.ok()) return reply.status();
  return RepairTotals{.node = reply->node(),
                      .unequal_ranges = reply->unequal_ranges(),
                      .ranges = reply->ranges(),
                      .records_compared = reply->records_compared(),
                      .records_sent = reply->records_sent(),
                      .bytes_sent = reply->bytes_sent(),
                      .hash_bytes = reply->hash_bytes()};
}

absl::StatusOr<HolderHints> AdminClient::Hints(bool wait) {
  v1::HintsRequest request;
  request.set_wait(wait);
  const auto reply = CallReached(Reach(), &v1::Admin::Stub::Hints, request);
  if (!reply.ok()) return reply.status();
  HolderHints held{.counted = reply->counted(), .hints = {}};
  for (const v1::HintsFor& wire : reply->hints()) {
    held.hints.push_back({.holder = reply->node(),
                          .node = wire.node(),
                          .hints = wire.hints(),
                          .bytes = wire.bytes(),
                          .delivered = wire.delivered()});
  }
  return held;
}

absl::StatusOr<RecordDump> AdminClient::NodeDump(const std::string& keyspace, const std::string& key) {
  v1::NodeDumpRequest request;
  request.set_keyspace(keyspace);
  request.set_key(key);
  const auto reply = CallReached(Reach(), &v1::Admin::Stub::NodeDump, request);
  if (!reply.ok()) return reply.status();
  RecordDump dump{.node = reply->node(),
                  .found = reply->found(),
                  .record = reply->record(),
                  .seen = {reply->seen().begin(), reply->seen().end()},
                  .versions = {}};
  for (const v1::DumpVersion& version : reply->versions()) {
    dump.versions.push_back({.value = {.bytes = version.value().value(),
                                       .dot = version.value().dot(),
                                       .expires_at_ms = version.value().expires_at_ms()},
                             .write_id = version.write_id(),
                             .retried = version.retried()});
  }
  return dump;
}

absl::StatusOr<Verification> AdminClient::NodeVerify() {
  const auto reply = CallReached(Reach(), &v1::Admin::Stub::NodeVerify, v1::NodeVerifyRequest());
  if (!reply.ok()) return reply.status();
  return Verification{.node = reply->node(),
                      .leaves = reply->leaves(),
                      .rows = reply->rows(),
                      .differences = reply->differences()};
}

absl::StatusOr<Compaction> AdminClient::NodeCompact(bool start) {
  v1::NodeCompactRequest request;
  request.set_start(start);
  const auto reply = CallReached(Reach(), &v1::Admin::Stub::NodeCompact, request);
  if (!reply.ok()) return reply.status();
  return Compaction{.node = reply->node(), .ended = reply->ended(), .bytes = reply->bytes()};
}

absl::StatusOr<NodeCounters> AdminClient::NodeStats() {
  const auto reply = CallReached(Reach(), &v1::Admin::Stub::NodeStats, v1::NodeStatsRequest());
  if (!reply.ok()) return reply.status();
  NodeCounters counters{.node = reply->node(),
                        .counters = {reply->counters().begin(), reply->counters().end()},
                        .hot_keys = {},
                        .calls = reply->calls()};
  for (const v1::HotKey& hot : reply->hot_keys()) {
    counters.hot_keys.push_back(
        {.keyspace = hot.keyspace(), .key = hot.key(), .calls = hot.calls(), .too_many = hot.too_many()});
  }
  for (const v1::PartitionStats& each : reply->partitions()) {
    counters.partitions.push_back(
        {each.keyspace(), each.name(), each.rows(), each.bytes(), each.fullness(), each.calls_per_second()});
  }
  return counters;
}

}  // namespace sdk_v1
}  // namespace gyre
