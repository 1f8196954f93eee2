// A running node: composition, start and end.
#include "server/gyred.h"

#include <absl/synchronization/mutex.h>
#include <algorithm>
#include <grpcpp/grpcpp.h>
#include <optional>
#include <spdlog/spdlog.h>
#include <utility>

#include "client/console/console.h"
#include "proto/support/queued_log.h"
#include "server/core/layout/active_members.h"
#include "server/core/layout/layout_line.h"
#include "server/core/layout/rebuild.h"
#include "server/core/node_config.h"
#include "server/datadir/identity.h"
#include "server/datadir/last_backup.h"
#include "server/datadir/machine.h"
#include "server/datadir/node_store.h"
#include "server/datadir/occupied_space.h"
#include "server/datadir/scrubber.h"
#include "server/entry/pause_timer.h"
#include "server/entry/share_timer.h"
#include "server/keyspace_chores.h"
#include "server/lane/answers.h"
#include "server/lane/commit_thread.h"
#include "server/lane/control_thread.h"
#include "server/lane/core_clock.h"
#include "server/lane/lane_thread.h"
#include "server/lane_network.h"
#include "server/node_facts.h"
#include "server/node_membership.h"
#include "server/node_sizes.h"
#include "server/observe/healed_rows.h"
#include "server/observe/http.h"
#include "server/observe/isolation_watch.h"
#include "server/observe/log.h"
#include "server/observe/node_metrics.h"
#include "server/observe/partition_watch.h"
#include "server/observe/quorum_log.h"
#include "server/observe/slow_log.h"
#include "server/observe/state_log.h"
#include "server/orderly_stop.h"
#include "server/rpc/admin/cluster_status.h"
#include "server/rpc/base/credentials.h"
#include "server/rpc/peer/peer_links.h"
#include "server/rpc/peer/teller.h"
#include "server/rpc/servers.h"
#include "server/security/certificate_watch.h"
#include "server/security/permissions.h"
#include "server/settings/share_rules.h"
#include "server/store_watch.h"
#include "server/write_refusal.h"
#include "storage/format/meta_codec.h"

namespace gyre {
namespace {

// After a stall of this length the node is not ready, and refuses writes.
constexpr std::chrono::seconds kDiskPatience{10};
constexpr Duration kAuditInterval = Seconds(60);  // for which repeated records are summed

void Log(const std::string& sentence) { spdlog::info("{}", sentence); }
void Warn(const std::string& sentence) { spdlog::warn("{}", sentence); }

void LogDisk(const absl::Status& health) {
  if (health.ok()) return Log("this node takes writes again");
  spdlog::error(
      "this node refuses writes: {}. It still answers reads, and other nodes keep hints for the writes that "
      "it misses",
      std::string(health.message()));
}

// For a node that refills. A store that was lost knows no keyspaces, so this waits for the first layout.
void WarnOfOnlyReplica(const Layouts& layouts, NodeId self) {
  const std::string alone = layouts.HasMember(self) ? NoOtherReplica(layouts, self) : "";
  if (alone.empty()) return;
  spdlog::error(
      "this node refills its store, but {}. In keyspaces with N = 1, the keys that this store has lost now "
      "read as absent: bring them back from a backup, with gyre cluster restore",
      alone);
}

// What is shown while no node serves.
HttpServer::Hooks NotReady(std::string why) {
  return {.console = nullptr, .metrics = nullptr, .ready = [why = std::move(why)] {
            return absl::UnavailableError(why);
          }};
}

class RunningNode : public Gyred {
 public:
  RunningNode(const Config& config, Identity identity, NodeStore opened, Lasting& lasting,
              std::unique_ptr<CertificateWatch> certificate)
      : config_(config),
        identity_(std::move(identity)),
        opened_(std::move(opened)),
        watchdog_(lasting.watchdog),
        damage_(lasting.damage),
        http_(*lasting.http),
        recorder_(lasting.recorder),
        last_reload_failed_(lasting.last_reload_failed),
        has_left_(lasting.has_left),
        is_excluded_(lasting.is_excluded),
        certificate_(std::move(certificate)),

        engine_(std::move(opened_.engine)),
        store_(*engine_),
        disk_(store_,
              {.durability = config.storage.durability,
               .path = identity_.store_dir(),
               .disk_reserve_bytes = config.limits.disk_reserve_bytes,
               .took = [this](Duration time) { commit_seconds_.Observe(FractionalSeconds(time)); },
               .turned = LogDisk,
               .pulse = watchdog_.commit(),
               .cores = static_cast<size_t>(OwnPartOfMachine(config).cores),
               .clock = &core_clock_},
              inbox_),
        links_(identity_.node(), clock_, inbox_, {counters_, credentials_, access()}),
        teller_(credentials_),
        network_(links_, calls_, meter_, clock_, state_) {}

  ~RunningNode() override { Drain(); }

  absl::Status Serve();
  void Tend() override;
  void Reload(const Config& config) override;
  bool WantsNewStart() override { return store_watch_.WantsNewStart(); }
  void Drain() override;
  absl::Status end() const override {
    absl::MutexLock lock(&end_mutex_);
    return end_.ok() ? store_watch_.end() : end_;
  }

 private:
  Access access() { return {certificate_ ? &permissions_ : nullptr, connections_, counters_}; }
  NodeFactsValue Facts();
  Presence PresenceNow() const;
  ControlThread::Hooks MembershipHooks();
  void Joined(const Layouts& layouts);
  void Removed(const std::string& why);
  struct Probes {
    absl::Status ready;
    absl::Status serving;
  };
  Probes UpdateProbes();
  absl::Status DiskAnswers(std::chrono::seconds within) const;
  Liveness LivenessOf(NodeId node) const;

  const Config config_;
  Identity identity_;
  NodeStore opened_;  // its engine is engine_
  const Watchdog& watchdog_;
  StoreDamage& damage_;
  HttpServer& http_;
  Recorder& recorder_;
  const std::atomic<bool>& last_reload_failed_;
  std::atomic<bool>& has_left_;
  std::atomic<bool>& is_excluded_;
  OccupiedSpace occupied_{identity_.data_dir()};
  MachineClock clock_;
  LaneInbox inbox_;
  const std::unique_ptr<CertificateWatch> certificate_;  // nullptr: TLS is off
  CurrentPermissions permissions_;
  RpcCounters counters_;
  Connections connections_;
  Credentials credentials_{certificate_.get(), permissions_, counters_};
  LaneStats lane_stats_;
  CoreClock core_clock_{clock_, lane_stats_};
  Metrics metrics_;
  ClusterState state_;
  CallMeter meter_{metrics_, state_};
  SlowLog slow_log_{metrics_};
  PartitionWatch partitions_{metrics_};
  Histogram& commit_seconds_ = metrics_.AddHistogram(
      "gyre_commit_seconds", "Time to commit a batch of writes to disk, including failed commits.",
      LatencyBuckets());
  Calls calls_;
  Admission admission_{
      {.bytes = config_.limits.call_bytes, .waiting_calls = config_.limits.requests_in_flight},
      clock_,
      inbox_,
      calls_};
  Entry entry_{clock_, state_, admission_, calls_, counters_};
  PauseTimer pause_timer_{clock_, entry_.pauses()};
  std::unique_ptr<Engine> engine_;
  Store store_;
  CommitThread disk_;
  PeerLinks links_;
  Teller teller_;
  LaneNetwork network_;
  KeyspaceChores chores_{disk_};
  StoreWatch store_watch_{{identity_, opened_, *engine_, damage_, occupied_, disk_, lane_stats_, state_,
                           [this] { return StatisticsOf(backend_->outlook()); }, core_clock_,
                           config_.limits.disk_reserve_bytes}};
  StateLog state_log_;
  QuorumLog quorum_log_{identity_.node(), links_};
  HealedRows healed_{damage_};
  LastBackup last_backup_{identity_.store_dir()};
  Scrubber scrubber_{{identity_.store_dir(), *engine_, disk_, damage_},
                     core_clock_,
                     {.interval_ms = static_cast<uint64_t>(config_.storage.scrub_interval.count()),
                      .spread = identity_.node().value,
                      .spend = [this](uint64_t cost) {
                        inbox_.Push(BulkDone{cost});
                        return lane_stats_.Read().headroom_bytes_per_second;
                      }}};
  std::optional<LaneThread> lane_;
  std::optional<ControlThread> control_;
  std::optional<Backend> backend_;
  std::unique_ptr<RpcServers> servers_;
  std::unique_ptr<Console> console_;
  std::optional<ShareTimer> share_timer_;  // once there has been a limit
  absl::Mutex probes_mutex_;
  IsolationWatch isolation_ ABSL_GUARDED_BY(probes_mutex_);
  bool has_joined_ = false;  // Only the control thread uses it.
  Instant audit_flush_at_;
  bool drained_ = false;
  mutable absl::Mutex end_mutex_;
  absl::Status end_ ABSL_GUARDED_BY(end_mutex_);
};

// Peers ignore a report about the stable cut unless its operation is above the last that they saw. So a
// process numbers its operations from its generation, which rises with each start even if the clock was set
// back.
OpId FirstOpOf(uint64_t generation) { return (generation << 20) % (OpId{1} << kOpKindShift); }

NodeFactsValue RunningNode::Facts() {
  const Layouts layouts = state_.layouts();
  NodeFactsValue facts = FactsOfNode(lane_stats_.Read(), disk_, *engine_, layouts, occupied_.bytes(), damage_,
                                     scrubber_.completed_ms());
  facts.rebuilds_next = store_watch_.rebuilds_next();
  facts.last_backup_ms = last_backup_.made_at_ms();
  facts.certificate_expires_s = certificate_ ? certificate_->current()->facts.expires_s : 0;
  facts.cut_from = links_.CutFrom(layouts);
  for (std::vector<NodeId>* const nodes : {&facts.cut_from, &facts.awaited_rebuilds})
    nodes->resize(std::min(nodes->size(), NodeFactsValue::kNodesMax));
  return facts;
}

Presence RunningNode::PresenceNow() const {
  Presence presence = {.serves = entry_.stage() == Entry::Stage::kServing && watchdog_.alive().ok() &&
                                 DiskAnswers({}).ok() && ReadinessOf(lane_stats_.Read()).ok()};
  const Layouts layouts = state_.layouts();
  if (layouts.view == nullptr) return presence;
  presence.unlinked =
      ParticipantsOf(layouts.view->layout, layouts.moving() ? &layouts.other->layout : nullptr);
  std::erase_if(presence.unlinked,
                [&](NodeId node) { return LivenessOf(node).state == Liveness::State::kUp; });
  return presence;
}

ControlThread::Hooks RunningNode::MembershipHooks() {
  return {
      .tell = [this](const std::string& address,
                     const control::Message& message) { teller_.Tell(address, message); },
      .reached_cluster = [this] { return teller_.reached_cluster(); },
      .new_layouts = [this](const Layouts& layouts) { Joined(layouts); },
      .steps = [this] { return lane_stats_.Read().steps; },
      .known =
          [this](const ClusterState::Known& known, const std::vector<NodeId>& suspects) {
            entry_.Tick();
            for (const auto& [id, info] : known) NameNodeInLog(id, info.name);
            const Layouts layouts = state_.layouts();
            if (layouts.view == nullptr) return;
            chores_.CountPartitions(layouts.view);
            links_.Update(layouts, known, suspects);
          },
      .facts = [this] { return Facts(); },
      .presence = [this] { return PresenceNow(); },
      .log = Log,
      .warn = Warn,
      .removed = [this](const std::string& why) { Removed(why); },
      .has_left = [this] { has_left_ = true; },
      .outlived = [this](uint64_t generation) { damage_.Outlived(generation); },
      .older_copy =
          [this](const std::string& how) {
            if (!damage_.OlderCopy()) return;
            Warn(
                "this node was started from an older copy of its disk: " + how +
                ". It refills, and the other replicas remove the values that were deleted since. Such values "
                "return where no other replica has kept its store. Next time remove the store instead");
          },
      .pulse = watchdog_.control(),
  };
}

void RunningNode::Joined(const Layouts& layouts) {
  if (absl::Status status =
          identity_.SetCluster(layouts.view->layout.cluster_id, layouts.view->layout.former_ids);
      !status.ok()) {
    spdlog::error("{}", std::string(status.message()));
  }
  if (!std::exchange(has_joined_, true) && opened_.filling) WarnOfOnlyReplica(layouts, identity_.node());
  chores_.EraseDropped(layouts);
  chores_.CountPartitions(layouts.view);
  inbox_.Push(NewLayouts{layouts});
}

// Nobody asks this node for anything any more.
void RunningNode::Removed(const std::string& why) {
  absl::MutexLock lock(&end_mutex_);
  if (end_.ok()) spdlog::error("{}", why);
  end_ = absl::FailedPreconditionError(why);
  is_excluded_ = true;
}

absl::Status RunningNode::Serve() {
  counters_.audit.WriteTo([](std::string_view line) { return QueuedLog::Get()->TryWrite(line); });
  Reload(config_);
  NodeConfig node = {.self = identity_.node(), .limits = LimitsOf(config_), .filling = opened_.filling};
  std::optional<ActorState> actor;
  if (absl::Status status = LoadFacts(*engine_, node, actor); !status.ok()) return status;
  if (actor && !actor->clean)
    spdlog::info("the previous run did not shut down cleanly: it crashed, was killed, or lost its machine");
  absl::StatusOr<std::unique_ptr<Membership>> membership = LoadMembership(
      config_, identity_, *engine_,
      {.wall_ms = clock_.Read().wall_ms, .outlived = damage_.outlived(), .filling = opened_.filling});
  if (!membership.ok()) return membership.status();
  if ((*membership)->lost_side().must_stop()) {
    is_excluded_ = true;
    return absl::FailedPreconditionError((*membership)->lost_side().why_stopped());
  }
  if (const std::string removed = (*membership)->removed(); !removed.empty()) {
    has_left_ = is_excluded_ = true;
    return absl::FailedPreconditionError(removed + " (" + identity_.data_dir() + ")");
  }
  node.first_op = FirstOpOf((*membership)->known().at(node.self).generation);

  lane_stats_.Publish({.filling = opened_.filling});
  state_log_.Look(lane_stats_.Read());  // A short refill can end before the next look.
  lane_.emplace(node, ActorClock(identity_.node().value, actor),
                Runtime{clock_, network_, disk_, lane_stats_, slow_log_}, inbox_, watchdog_.lane());
  control_.emplace(*std::move(membership), clock_, disk_, state_, MembershipHooks());
  network_.SetControl(&*control_);
  AddNodeMetrics(metrics_,
                 {counters_, lane_stats_, disk_, *engine_, state_, inbox_, admission_, links_, occupied_,
                  damage_, scrubber_, certificate_.get(), [this] { return backend_->outlook(); }});
  AddShareMetrics(metrics_, entry_.shares());
  watchdog_.AddMetrics(metrics_);
  metrics_.AddCallback(
      Metrics::Kind::kGauge, "gyre_config_last_reload_successful",
      "0 if the last reload of the settings failed, so that the earlier ones still apply; otherwise 1.",
      [this] { return last_reload_failed_ ? 0.0 : 1.0; });
  metrics_.AddCallback(
      Metrics::Kind::kGauge, "gyre_seeds_in_other_clusters",
      "Seeds that belong to another cluster, according to their replies in the last minute.",
      [this] { return static_cast<double>(teller_.CountInOtherClusters(config_.cluster.seeds)); });
  metrics_.AddCallback(Metrics::Kind::kCounter, "gyre_log_lines_dropped_total",
                       "Log lines dropped because stderr was blocked.",
                       [] { return static_cast<double>(QueuedLog::Get()->dropped()); });
  backend_.emplace(Backend{.self = identity_.node(),
                           .clock = clock_,
                           .inbox = inbox_,
                           .entry = entry_,
                           .calls = calls_,
                           .admission = admission_,
                           .state = state_,
                           .control = *control_,
                           .disk = disk_,
                           .counters = counters_,
                           .lane_stats = lane_stats_,
                           .access = access(),
                           .calls_in_flight_max = config_.limits.requests_in_flight,
                           .clock_drift_ms = static_cast<uint64_t>(config_.limits.clock_drift.count()),
                           .incoming_link = [this](NodeId from, bool open) { links_.Incoming(from, open); },
                           .liveness = [this](NodeId node) { return LivenessOf(node); },
                           .stats =
                               [this](const v1::NodeStatsRequest& request, v1::NodeStatsReply& reply) {
                                 for (const auto& [name, value] : metrics_.Values())
                                   (*reply.mutable_counters())[name] = value;
                                 recorder_.Tell(request, core_clock_.Read(), reply);
                                 partitions_.Tell(reply);
                                 reply.set_data_dir(config_.node.data_dir);
                               }});
  backend_->verify = std::bind_front(&Scrubber::Verify, &scrubber_);
  backend_->note_backup = std::bind_front(&LastBackup::Note, &last_backup_);
  backend_->accept_damage = std::bind_front(&StoreDamage::Accept, &damage_);
  scrubber_.Start();
  auto servers = RpcServers::Start(*backend_, {.client_address = config_.listen.client,
                                               .peer_address = config_.listen.peer,
                                               .credentials = credentials_,
                                               .connections = connections_,
                                               .reflection = config_.listen.reflection,
                                               .connections_max = config_.limits.connections,
                                               .network_bytes = NetworkBytesOf(config_)});
  if (!servers.ok()) return servers.status();
  servers_ = *std::move(servers);
  recorder_.Restart();
  HttpListener::Handler console;
  if (certificate_ == nullptr) {  // with TLS only operators are told
    console_ = Console::Make({.endpoints = {config_.listen.client}, .served_by = ToString(identity_.node())});
    console = [this](const HttpRequest& request) { return console_->Serve(request); };
  }
  http_.Ask({.console = console,
             .metrics = [this] { return metrics_.Text(); },
             .ready = [this] { return UpdateProbes().ready; },
             .is_member =
                 [this] {
                   const Layouts layouts = state_.layouts();
                   return layouts.view != nullptr && layouts.HasMember(identity_.node());
                 },
             .serving = [this] { return UpdateProbes().serving; }});
  return absl::OkStatus();
}

void RunningNode::Reload(const Config& config) {
  permissions_.Set(*Permissions::Parse(config.security.permissions));
  permissions_.SetRevoked(config.security.revoked);
  connections_.CloseThoseOf(
      [this](const Principal& holder) { return !permissions_.CheckNotRevoked(holder).ok(); });
  if (!config.limits.shares.empty() && !share_timer_) share_timer_.emplace(entry_.shares());
  entry_.shares().SetRules(ShareRulesOf(config));
  chores_.Configure({config.limits.partition_rows, config.limits.partition_bytes});
  inbox_.Push(NewLimits{LimitsOf(config)});
}

absl::Status RunningNode::DiskAnswers(std::chrono::seconds within) const {
  const std::chrono::milliseconds stall = watchdog_.commit_stall();
  if (stall <= within) return absl::OkStatus();
  return absl::UnavailableError(
      fmt::format("the disk of {} stalls: no write has ended for {} s. Check that disk",
                  identity_.store_dir(), stall.count() / 1000));
}

// A stall is told at once, because the peers suspect a node whose gossip waits for the disk within seconds.
Liveness RunningNode::LivenessOf(NodeId node) const {
  Liveness liveness = links_.LivenessOf(node);
  if (node == identity_.node()) liveness.disk_stall = RefusalOf(DiskAnswers({}));
  return liveness;
}

// The HTTP probes and gRPC's health service report the same. Tend refreshes them twice a second.
RunningNode::Probes RunningNode::UpdateProbes() {
  const absl::MutexLock lock(&probes_mutex_);
  absl::Status ready = watchdog_.alive();
  ready.Update(DiskAnswers(kDiskPatience));
  ready.Update(ReadinessOf(lane_stats_.Read()));
  absl::Status serving = ready;
  if (const Layouts layouts = state_.layouts();
      layouts.view != nullptr && layouts.HasMember(identity_.node())) {
    const std::vector<NodeId> members = ActiveMembers(layouts);
    const bool reaches_a_member = std::ranges::any_of(members, [this](NodeId member) {
      return member != identity_.node() && links_.LivenessOf(member).state == Liveness::State::kUp;
    });
    serving.Update(isolation_.Look(clock_.Read().steady, members.size(), reaches_a_member));
  } else {
    serving.Update(IsNoMember());
  }
  servers_->SetHealth({.server = ready.ok(), .kv = serving.ok()});
  return {ready, serving};
}

void RunningNode::Tend() {
  servers_->KeepPollerAwake();
  UpdateProbes();
  if (absl::Status stall = DiskAnswers(kDiskPatience); !stall.ok()) disk_.Stalls(std::move(stall));
  if (const std::shared_ptr<const View> view = state_.view()) {
    partitions_.Look(*view, disk_.largest_partitions(), counters_.hot_partitions, clock_.Read().steady);
  }
  state_log_.Look(lane_stats_.Read());
  quorum_log_.Look(state_.layouts());
  healed_.Look(lane_stats_.Read().rows_healed, clock_.Read().steady);
  recorder_.Look(metrics_, core_clock_.Read());
  if (const Instant now = clock_.Read().steady; now >= audit_flush_at_) {
    counters_.audit.Flush();
    audit_flush_at_ = now + kAuditInterval;
  }
  occupied_.Look();
  store_watch_.LetGoOfSetAside();
  // Writes that were on their way when their keyspace was dropped may reach the disk after it was erased.
  if (const Layouts layouts = state_.layouts(); layouts.view != nullptr && !chores_.erasing())
    chores_.EraseDropped(layouts);
}

// From the outside in: no new calls, the last answers, the last batch, the sums, the mark of a clean end.
void RunningNode::Drain() {
  if (std::exchange(drained_, true)) return;
  if (console_ != nullptr) console_->Stop();
  http_.Ask(NotReady("this node is going out of service"));
  if (servers_ != nullptr) {
    servers_->SetHealth({});
    GiveNotice(*backend_);
  }
  links_.StopLogging();
  entry_.Reach(Entry::Stage::kRefusing);
  share_timer_.reset();
  admission_.End();
  healed_.Look(lane_stats_.Read().rows_healed, clock_.Read().steady);
  scrubber_.Stop();
  inbox_.Close();
  std::optional<ActorState> clean;
  if (lane_) clean = lane_->Join();
  network_.Flush();
  entry_.Reach(Entry::Stage::kClosed);
  if (servers_ != nullptr) servers_->Stop();
  // There is no later flush, so these lines must not be refused.
  counters_.audit.WriteTo([](std::string_view line) { return QueuedLog::Get()->TryWrite(line, SIZE_MAX); });
  counters_.audit.Flush();
  network_.SetControl(nullptr);
  if (control_) control_->Stop();
  teller_.Stop();
  links_.Stop();
  const auto finish = [&](Store& store) {
    absl::Status status = store.SaveSums();
    if (clean) {
      const EngineWrite mark = {Table::kMeta, std::string(kMetaActor),
                                std::make_shared<const std::string>(EncodeActorState(*clean))};
      status.Update(store.Commit({}, {&mark, 1}, Durability::kDisk));
    }
    if (!status.ok()) {
      spdlog::warn(
          "the Merkle hashes or the shutdown record could not be saved, so the next start takes longer: {}",
          std::string(status.message()));
    }
  };
  if (lane_ && !disk_.Run(finish).ok())
    spdlog::warn("the shutdown could not be recorded as clean, so the next start treats it as a crash");
  disk_.Stop();
}

}  // namespace

absl::StatusOr<std::unique_ptr<Gyred>> Gyred::Start(const Config& config, Lasting& lasting,
                                                    absl::FunctionRef<bool()> go_on) {
  absl::StatusOr<Identity> identity = OpenIdentity(config.node.data_dir, /*known=*/lasting.damage.lost());
  if (!identity.ok()) return identity.status();
  std::unique_ptr<CertificateWatch> certificate;
  if (config.security.on()) {
    auto started = CertificateWatch::Start(
        {config.security.ca, config.security.certificate, config.security.key}, identity->node());
    if (!started.ok()) return started.status();
    certificate = *std::move(started);
  }
  HttpServer::Hooks opening = NotReady("this node opens its store, and rebuilds it first if it is damaged");
  if (lasting.http == nullptr) {
    auto http = HttpServer::Start(config.listen.http, std::move(opening),
                                  [&lasting] { return lasting.watchdog.alive(); });
    if (!http.ok()) return http.status();
    lasting.http = *std::move(http);
  } else {
    lasting.http->Ask(std::move(opening));
  }
  const StoreSizes sizes = SizesOf(config);
  LogSizes(config, sizes);
  absl::StatusOr<NodeStore> store = OpenNodeStore(*identity, lasting.damage, go_on, sizes.rocks);
  if (!store.ok()) return store.status();
  const NodeId self = identity->node();
  auto node = std::make_unique<RunningNode>(config, *std::move(identity), *std::move(store), lasting,
                                            std::move(certificate));
  if (absl::Status status = node->Serve(); !status.ok()) return status;
  spdlog::info("node {} serves clients at {}, peers at {}, HTTP at {}, {} TLS", ToString(self),
               config.listen.client, config.listen.peer, config.listen.http,
               config.security.on() ? "with" : "without");
  return node;
}

}  // namespace gyre
