// Which of a node's numbers are shown at /metrics, and by what name.
#include "server/observe/node_metrics.h"

#include <algorithm>
#include <atomic>
#include <memory>

#include "server/core/layout/layout_line.h"
#include "server/core/layout/shared_machines.h"
#include "server/observe/thread_times.h"
#include "server/rpc/admin/cluster_status.h"
#include "server/settings/config.h"

namespace gyre {
namespace {

void AddReadMetrics(Metrics& metrics, const MeasuredParts& parts) {
  using Kind = Metrics::Kind;
  const auto from = [&](const char* place, uint64_t NodeNumbers::* reads) {
    metrics.AddCallback(Kind::kCounter, "gyre_row_reads_total",
                        "Row reads, by source. A read that a memtable or Bloom filter answers counts as "
                        "\"block_cache\". One that the page cache answers counts as \"disk\".",
                        [&lane = parts.lane, reads] { return static_cast<double>(lane.Read().*reads); },
                        {{"from", place}});
  };
  from("row_cache", &NodeNumbers::row_cache_hits);
  from("block_cache", &NodeNumbers::cached_reads);
  from("disk", &NodeNumbers::disk_reads);
  metrics.AddCallback(Kind::kGauge, "gyre_row_reads_waiting", "Row reads that are queued or in progress.",
                      [&lane = parts.lane] { return static_cast<double>(lane.Read().disk_reads_waiting); });
  metrics.AddCallback(Kind::kCounter, "gyre_row_reads_refused_total",
                      "Row reads refused because they had been queued for one second.",
                      [&disk = parts.disk] { return static_cast<double>(disk.reads_refused()); });
  metrics.AddCallback(
      Kind::kGauge, "gyre_store_cache_bytes", "Bytes in the block cache.",
      [&engine = parts.engine] { return static_cast<double>(engine.EstimateSize().cached_bytes); });
  metrics.AddFamily(
      Kind::kGauge, "gyre_store_files", "SST files of rows, by level.", [&engine = parts.engine] {
        Metrics::Samples samples;
        for (const uint64_t files : engine.EstimateSize().files)
          samples.push_back({{{"level", std::to_string(samples.size())}}, static_cast<double>(files)});
        return samples;
      });
}

}  // namespace

void AddShareMetrics(Metrics& metrics, const Shares& shares) {
  const auto add = [&](Metrics::Kind kind, const char* name, const char* help, auto number) {
    metrics.AddFamily(kind, name, help, [&shares, number] {
      Metrics::Samples samples;
      for (const auto& [keyspace, load] : shares.LoadByKeyspace())
        samples.push_back({{{"keyspace", keyspace}}, static_cast<double>(load.*number)});
      return samples;
    });
  };
  add(Metrics::Kind::kGauge, "gyre_keyspace_call_bytes",
      "Memory reserved for client calls in progress, by keyspace, in bytes.", &Shares::Load::charged_bytes);
  add(Metrics::Kind::kGauge, "gyre_keyspace_calls_waiting",
      "Calls waiting because of limits.shares or limits.call_bytes, by keyspace.",
      &Shares::Load::waiting_calls);
  add(Metrics::Kind::kCounter, "gyre_keyspace_calls_refused_total",
      "Calls refused because of limits.shares, by keyspace.", &Shares::Load::refused_calls);
}

void AddNodeMetrics(Metrics& metrics, MeasuredParts parts) {
  const auto count = [&](const char* name, const char* help, const std::atomic<uint64_t>& value) {
    metrics.AddCallback(Metrics::Kind::kCounter, name, help,
                        [&value] { return static_cast<double>(value.load(std::memory_order_relaxed)); });
  };
  const auto gauge = [&](const char* name, const char* help, const auto& read) {
    metrics.AddCallback(Metrics::Kind::kGauge, name, help, [read] { return static_cast<double>(read()); });
  };
  const auto total = [&](const char* name, const char* help, const auto& read) {
    metrics.AddCallback(Metrics::Kind::kCounter, name, help, [read] { return static_cast<double>(read()); });
  };
  RpcCounters& rpc = parts.counters;
  const LaneStats& lane = parts.lane;
  count("gyre_session_calls_total", "Calls received on session streams.", rpc.session_calls);
  count("gyre_unary_calls_total", "Calls received as unary RPCs, outside sessions.", rpc.unary_calls);
  count("gyre_calls_failed_total", "Calls answered with an error, other than an unmet condition or bound.",
        rpc.calls_failed);
  count("gyre_peer_frames_received_total", "Message batches received from peers.", rpc.peer_frames_received);
  count("gyre_peer_messages_received_total", "Messages received from peers.", rpc.peer_messages_received);
  count("gyre_peer_messages_sent_total", "Messages sent to peers.", rpc.peer_messages_sent);
  count("gyre_peer_messages_dropped_total",
        "Messages to peers dropped because the connection was down or congested.", rpc.peer_messages_dropped);
  total("gyre_peer_messages_refused_total", "Peer messages refused: malformed, or not from a cluster member.",
        [&rpc, &lane] { return rpc.peer_messages_refused.load() + lane.Read().peer_messages_refused; });
  count("gyre_peer_links_broken_total", "Connections to peers that broke.", rpc.links_broken);
  count("gyre_connections_refused_total", "Connections refused because limits.connections was reached.",
        rpc.connections_refused);
  count("gyre_calls_denied_total", "Calls refused because of the caller's certificate or permissions.",
        rpc.calls_denied);
  gauge("gyre_sessions", "Open client session streams.",
        [&rpc] { return rpc.sessions_open.load(std::memory_order_relaxed); });

  gauge("gyre_calls_in_flight", "Client calls in progress.", [&lane] { return lane.Read().calls_in_flight; });
  gauge("gyre_call_bytes", "Memory of client calls and replies, counted against limits.call_bytes.",
        [&admission = parts.admission] { return admission.used(); });
  gauge("gyre_calls_waiting", "Calls waiting for memory (limits.call_bytes).",
        [&admission = parts.admission] { return admission.waiting(); });
  total("gyre_calls_refused_total", "Calls refused for lack of memory (limits.call_bytes).",
        [&admission = parts.admission] { return admission.refused(); });
  gauge("gyre_lane_inputs_waiting", "Calls, messages and other inputs queued for the event loop.",
        [&inbox = parts.inbox] { return inbox.size(); });
  gauge("gyre_peer_waiting_bytes", "Bytes queued for sending to peers.",
        [&links = parts.links] { return links.WaitingBytes(); });
  gauge("gyre_isolated_since_start_seconds",
        "Uptime of a node that has not yet reached any other member; otherwise 0.",
        [&links = parts.links] { return links.IsolatedSinceStart() / Seconds(1); });
  gauge("gyre_membership_unconfirmed",
        "1 from startup until this node has confirmed that it belongs to a cluster. Meanwhile it refuses "
        "calls.",
        [&lane] {
          const NodeNumbers numbers = lane.Read();
          return numbers.steps.epoch == 0 || !numbers.confirmed ? 1 : 0;
        });
  gauge("gyre_filling", "1 while this node refills its store from other replicas.",
        [&lane] { return lane.Read().filling ? 1 : 0; });
  gauge("gyre_consensus_abstains", "1 while this node has no vote in linearizable keyspaces.",
        [&lane] { return lane.Read().abstains ? 1 : 0; });
  gauge("gyre_consensus_closed",
        "1 while linearizable keys are unavailable because too many replicas lost their data. An operator "
        "must accept the loss.",
        [&lane] { return lane.Read().closed ? 1 : 0; });
  total("gyre_consensus_reads_total", "Read-only Paxos rounds on linearizable keys.",
        [&lane] { return lane.Read().consensus.reads; });
  total("gyre_consensus_decided_total", "Accepted Paxos rounds on linearizable keys.",
        [&lane] { return lane.Read().consensus.decided; });
  total("gyre_consensus_failed_total",
        "Paxos rounds on linearizable keys that were preempted, timed out or lacked a majority.",
        [&lane] { return lane.Read().consensus.failed; });
  gauge(
      "gyre_stable_cut_seconds",
      "Garbage-collection watermark: Unix time up to which every replica has seen every write; 0 if unknown.",
      [&lane] { return lane.Read().stable_cut_ms / 1000; });
  gauge("gyre_stable_cut_blockers",
        "Members that tombstone garbage collection is waiting for; brief waits are normal.",
        [&lane] { return lane.Read().cut_blockers->size(); });
  gauge("gyre_stable_cut_is_suspended",
        "1 while garbage collection waits for a rebalance, or for a node that is down, refilling or full.",
        [&lane] { return lane.Read().cut_is_suspended ? 1 : 0; });
  gauge("gyre_hints_held", "Hints (missed writes) held for other nodes.",
        [&lane] { return lane.Read().hints_held; });
  gauge("gyre_hints_held_bytes", "Bytes of hints held for other nodes.", [&lane] {
    uint64_t bytes = 0;
    const NodeNumbers numbers = lane.Read();
    for (const auto& [node, hints] : *numbers.hints) bytes += hints.bytes;
    return bytes;
  });
  total("gyre_hints_delivered_total", "Hints delivered to other nodes.", [&lane] {
    uint64_t delivered = 0;
    const NodeNumbers numbers = lane.Read();
    for (const auto& [node, hints] : *numbers.hints) delivered += hints.delivered;
    return delivered;
  });
  total("gyre_hints_refused_total",
        "Hints refused for lack of room (limits.hint_bytes); anti-entropy delivers those writes instead.",
        [&lane] { return lane.Read().hints_refused; });
  gauge("gyre_watch_keyspaces", "Keyspaces whose changes are recorded for watchers.",
        [&lane] { return lane.Read().watch.lists; });
  gauge("gyre_watch_bytes", "Bytes of changes buffered for watchers; at most limits.watch_bytes.",
        [&lane] { return lane.Read().watch.bytes; });
  gauge("gyre_watch_questions_waiting", "Watch long polls waiting for a change; at most 1,024.",
        [&lane] { return lane.Read().watch.waiting; });
  gauge("gyre_watch_questions_relayed",
        "Watch long polls that this node is relaying to others; at most 2,048.",
        [&lane] { return lane.Read().watch.relayed; });
  total("gyre_watch_entries_total", "Key changes recorded for watchers.",
        [&lane] { return lane.Read().watch.entries; });
  total("gyre_watch_questions_total", "Watch long polls received.",
        [&lane] { return lane.Read().watch.questions; });
  total("gyre_watch_questions_refused_total", "Watch long polls refused because too many were waiting.",
        [&lane] { return lane.Read().watch.refused; });
  total("gyre_watch_overruns_total", "Times a watcher fell behind by more than limits.watch_bytes.",
        [&lane] { return lane.Read().watch.overruns; });
  total("gyre_repair_rounds_total", "Anti-entropy rounds finished.",
        [&lane] { return lane.Read().repair.rounds; });
  total("gyre_repair_ranges_compared_total", "Token ranges that anti-entropy compared by Merkle hash.",
        [&lane] { return lane.Read().repair.ranges_compared; });
  total("gyre_repair_records_compared_total", "Records that anti-entropy compared by hash.",
        [&lane] { return lane.Read().repair.records_compared; });
  total("gyre_repair_records_sent_total", "Records that anti-entropy sent to peers.",
        [&lane] { return lane.Read().repair.records_sent; });
  total("gyre_repair_sent_bytes_total", "Bytes of records that anti-entropy sent.",
        [&lane] { return lane.Read().repair.bytes_sent; });
  total("gyre_repair_hash_sent_bytes_total", "Bytes of Merkle and row hashes that anti-entropy sent.",
        [&lane] { return lane.Read().repair.hash_bytes; });
  gauge("gyre_repair_unequal_ranges",
        "Token ranges whose last anti-entropy comparison found a difference or was incomplete, counted per "
        "peer.",
        [&lane] { return lane.Read().unequal_ranges; });

  total("gyre_move_keys_received_total", "Keys received in rebalances.",
        [&lane] { return lane.Read().move_keys_received; });
  total("gyre_move_received_bytes_total", "Bytes of keys and records received in rebalances.",
        [&lane] { return lane.Read().move_bytes_received; });
  total("gyre_refill_keys_received_total", "Keys received in bulk to refill a lost store.",
        [&lane] { return lane.Read().refill_keys_received; });
  total("gyre_refill_received_bytes_total", "Bytes received in bulk to refill a lost store.",
        [&lane] { return lane.Read().refill_bytes_received; });
  gauge("gyre_headroom_bytes_per_second",
        "Rate limit for rebalances, refills, hint delivery and backups, adapted to client load. Rows smaller "
        "than 1 KiB count as 1 KiB.",
        [&lane] { return lane.Read().headroom_bytes_per_second; });
  gauge("gyre_move_ranges_left", "Token ranges left to fetch in a rebalance.", [&lane] {
    return std::ranges::count_if(*lane.Read().moves, [](const MoveStats& m) {
      return !m.refill && m.state != MoveStats::State::kDone;
    });
  });
  gauge("gyre_move_dropping", "1 while this node may still hold rows that a rebalance has moved away.",
        [&lane] { return lane.Read().dropping ? 1 : 0; });
  gauge("gyre_moves_paused", "1 while an operator has paused rebalancing to this node.",
        [&lane] { return lane.Read().moves_paused ? 1 : 0; });

  gauge("gyre_take_over_ignored",
        "1 if the command \"gyre cluster take-over\" has declared this node dead, but the setting "
        "cluster.ignore_take_over keeps it serving.",
        [&state = parts.state] { return state.standing().superseded ? 1 : 0; });
  gauge("gyre_greeted_by_other_cluster",
        "1 if, in the last minute, another cluster has greeted this node in place of one of its own nodes.",
        [&state = parts.state] { return state.standing().wanted_elsewhere ? 1 : 0; });

  gauge("gyre_clock_offset_seconds",
        "How far this node's clock is ahead of the median of the members' clocks; negative: behind.",
        [&lane] { return static_cast<double>(lane.Read().clock_offset_ms) / 1000; });
  gauge("gyre_clock_is_off",
        "1 while this node's clock offset exceeds limits.clock_drift_ms. Other nodes then coordinate its "
        "writes.",
        [&lane] { return lane.Read().clock_is_off ? 1 : 0; });
  gauge("gyre_clock_is_unverified",
        "1 from startup until a majority of the members has confirmed this node's time. Meanwhile it refuses "
        "linearizable calls that involve a TTL.",
        [&lane] { return lane.Read().clock_is_checked ? 0 : 1; });
  gauge("gyre_stable_cut_ahead_seconds",
        "Normally 0. Clocks that were set ahead can leave the stable cut in the future, by this many "
        "seconds. Until real time catches up, linearizable keys and locks do not expire.",
        [&lane] { return static_cast<double>(lane.Read().cut_ahead_ms) / 1000; });
  gauge("gyre_timestamps_ahead_seconds",
        "How far write timestamps are in the future, because a clock was fast; 0 if under a minute. Until "
        "real time catches up, each write to less than a majority needs an extra quorum read.",
        [&lane] { return static_cast<double>(lane.Read().timestamps_ahead_ms) / 1000; });
  total("gyre_records_from_the_future_total",
        "Records accepted with a timestamp over limits.clock_drift_ms ahead of this node's clock.",
        [&lane] { return lane.Read().records_from_the_future; });

  CommitThread& disk = parts.disk;
  gauge("gyre_collectible_rows",
        "Rows with something left for garbage collection, such as a tombstone or an expiring value.",
        [&disk] { return disk.collectible(); });
  total("gyre_commit_batches_total", "Write batches committed to the store, failures included.",
        [&disk] { return disk.batches(); });
  total("gyre_commit_rows_total", "Rows in the store's write batches.", [&disk] { return disk.rows(); });
  total("gyre_commit_failures_total", "Write batches that the store failed to commit.",
        [&disk] { return disk.failures(); });
  gauge("gyre_writes_refused", "1 while this node refuses writes because of its disk; the log says why.",
        [&disk] { return disk.health().ok() ? 0 : 1; });

  Engine& engine = parts.engine;
  gauge("gyre_disk_free_bytes", "Free space of the store's file system.",
        [&disk] { return disk.free_bytes(); });
  gauge("gyre_disk_size_bytes", "Size of the store's file system.", [&disk] { return disk.size_bytes(); });
  gauge("gyre_disk_is_low",
        "1 while free disk space is below the warning threshold, which is at least twice the reserve.",
        [&disk] { return disk.is_low() ? 1 : 0; });
  gauge("gyre_disk_reserve_bytes", "Free disk space below which puts are refused.",
        [&disk] { return disk.budget().puts; });
  gauge("gyre_disk_delete_reserve_bytes", "Free disk space below which deletes are refused.",
        [&disk] { return disk.budget().deletes; });
  gauge("gyre_store_garbage_bytes",
        "Estimated bytes that compactions can free. It normally counts only deleted rows. When disk space is "
        "low, it also counts overwritten values.",
        [&engine] { return engine.EstimateSize().garbage_bytes; });
  gauge("gyre_store_snapshots", "Snapshots that running backups hold; they keep deleted values on disk.",
        [&engine] { return engine.EstimateSize().snapshots; });
  gauge("gyre_store_keys", "Estimated rows on disk, tombstones included.",
        [&engine] { return engine.EstimateSize().keys; });
  gauge("gyre_store_bytes", "Bytes of SST files, blob files and memtables.",
        [&engine] { return engine.EstimateSize().bytes; });
  gauge("gyre_disk_occupied_bytes",
        "Bytes of the data directory: the store, its logs, and any damaged or former stores.",
        [&occupied = parts.occupied] { return occupied.bytes(); });
  AddReadMetrics(metrics, parts);
  AddRegionMetrics(metrics, parts);
  gauge("gyre_store_compaction_backlog_bytes", "Bytes awaiting compaction; a large backlog slows writes.",
        [&engine] { return engine.WriteBacklog().bytes; });
  gauge("gyre_store_writes_slowed", "1 while the store throttles writes so compactions can catch up.",
        [&engine] { return engine.WriteBacklog().slowed ? 1 : 0; });
  gauge("gyre_store_writes_stopped", "1 while the store stalls all writes.",
        [&engine] { return engine.WriteBacklog().stopped ? 1 : 0; });
  gauge("gyre_store_compactions_stopped",
        "1 while an unreadable SST file blocks compactions; reads get slower.",
        [&engine] { return engine.WriteBacklog().left ? 1 : 0; });
  total("gyre_store_damage_total", "Times corruption was detected in the store.",
        [&damage = parts.damage] { return damage.met(); });
  gauge("gyre_store_damaged", "1 from when damage is found until the store is rebuilt.",
        [&damage = parts.damage] { return damage.first().ok() ? 0 : 1; });
  total("gyre_rows_healed_total", "Rows that this node silently lost, and recovered from other replicas.",
        [&damage = parts.damage] { return damage.healed(); });
  const Scrubber& scrubber = parts.scrubber;
  gauge("gyre_scrub_completed_timestamp_seconds",
        "Unix time of the last scrub (full store check) that found no damage, or 0.",
        [&scrubber] { return scrubber.completed_ms() / 1000; });
  gauge("gyre_scrub_overdue_seconds", "How long a scrub (full store check) has been overdue.",
        [&scrubber] { return scrubber.overdue_ms() / 1000; });
  total("gyre_scrub_bytes_total", "Bytes read by scrubs. Rows smaller than 1 KiB count as 1 KiB.",
        [&scrubber] { return scrubber.cost(); });
  gauge("gyre_last_backup_timestamp_seconds", "Unix time of the cluster's last complete backup, or 0.",
        [outlook = parts.outlook] { return LastBackupMs(outlook()) / 1000; });

  metrics
      .AddGauge("gyre_build_info", "Always 1; the label gives this node's version.",
                {{"version", std::string(kGyredVersion)}})
      .Set(1);

  ClusterState& state = parts.state;
  gauge("gyre_layout_epoch", "Version of the active cluster configuration; 0 before the cluster has formed.",
        [&state] {
          const std::shared_ptr<const View> view = state.view();
          return view ? view->layout.epoch : 0;
        });
  gauge("gyre_moving", "1 during a rebalance.", [&state] { return state.layouts().moving() ? 1 : 0; });
  gauge("gyre_rebalance_blocked", "1 while a rebalance waits for a node that this node cannot reach.",
        [&state, outlook = parts.outlook] {
          // The recorder asks twice a second, and a diagnosis visits every member.
          if (state.standing().awaited.empty()) return 0;
          return RebalanceIsBlocked(outlook(), DiagnosisOf(outlook())) ? 1 : 0;
        });
  gauge("gyre_layout_changes_blocked", "1 while there is no quorum to change members or keyspaces.",
        [outlook = parts.outlook] { return DiagnosisOf(outlook()).layout_blocked.empty() ? 0 : 1; });
  gauge("gyre_stop_claimed",
        "1 while an operator or script has reserved this node for a restart, with claim-stop.",
        [&state] { return state.standing().stop_claimed ? 1 : 0; });
  metrics.AddCallback(Metrics::Kind::kCounter, "gyre_stop_claims_expired_total",
                      "Reservations for restarting this node that expired unused.",
                      [&state] { return static_cast<double>(state.standing().stop_claims_expired); });
  gauge("gyre_replicas_share_machine",
        "1 while one of several machines holds a write quorum, or needlessly holds two replicas of a key.",
        [&state] {
          const std::shared_ptr<const SharedMachines> machines = state.layouts().machines;
          return machines != nullptr && machines->colocation ? 1 : 0;
        });
  gauge("gyre_members_given_up", "Members declared dead, and not yet replaced or removed.", [&state] {
    const std::shared_ptr<const View> view = state.view();
    return view ? view->layout.members.size() - RemainingOf(view->layout).size() : 0;
  });
  metrics.AddFamily(
      Metrics::Kind::kCounter, "gyre_thread_busy_seconds_total",
      "CPU time by thread. The event loop (lane) and the commit thread are saturated at a rate of 1.",
      [times = ThreadTimes(), &inbox = parts.inbox]() mutable {
        Metrics::Samples samples;
        for (const auto& [thread, seconds] : times.Read()) {
          const double borrowed = thread == "lane" ? FractionalSeconds(inbox.borrowed_time()) : 0;
          samples.push_back({{{"thread", thread}}, seconds + borrowed});
        }
        return samples;
      });
  total("gyre_lane_borrowed_seconds_total",
        "Time for which gRPC's threads or the commit thread ran the event loop (lane). On an idle node, that "
        "is faster than waking the loop's thread.",
        [&inbox = parts.inbox] { return FractionalSeconds(inbox.borrowed_time()); });
  gauge("gyre_nodes_known", "Nodes known through gossip, this one included.",
        [&state] { return state.known()->size(); });
  if (parts.certificate != nullptr) {
    gauge("gyre_certificate_expiry_seconds",
          "Unix time at which the certificate in use, or its authority, expires.",
          [certificate = parts.certificate] { return certificate->current()->facts.expires_s; });
    total("gyre_certificate_reload_failures_total",
          "Failed certificate reloads; the previous certificate stays in use.",
          [certificate = parts.certificate] { return certificate->failures(); });
  }
  const auto peers = [&](const char* name, Liveness::State wanted) {
    metrics.AddCallback(Metrics::Kind::kGauge, "gyre_peers",
                        "Other members, by their state as this node sees it.",
                        [&links = parts.links, wanted] { return static_cast<double>(links.Count(wanted)); },
                        {{"state", name}});
  };
  peers("up", Liveness::State::kUp);
  peers("suspect", Liveness::State::kSuspect);
  peers("down", Liveness::State::kDown);
}

}  // namespace gyre
