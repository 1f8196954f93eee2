// Which of a node's numbers are shown at /metrics, and by what name.
#include "server/observe/node_metrics.h"

#include <algorithm>
#include <atomic>
#include <memory>

#include "server/core/layout/layout_line.h"
#include "server/observe/thread_times.h"
#include "server/rpc/admin/cluster_status.h"
#include "server/settings/config.h"

namespace gyre {
namespace {

void AddReadMetrics(Metrics& metrics, const MeasuredParts& parts) {
  using Kind = Metrics::Kind;
  const auto from = [&](const char* place, uint64_t NodeNumbers::*reads) {
    metrics.AddCallback(Kind::kCounter, "gyre_row_reads_total",
                        "Rows that were needed, by where they came from. block_cache includes memtables, and "
                        "rows that a filter ruled out; disk includes the page cache.",
                        [&lane = parts.lane, reads] { return static_cast<double>(lane.Read().*reads); },
                        {{"from", place}});
  };
  from("row_cache", &NodeNumbers::row_cache_hits);
  from("block_cache", &NodeNumbers::cached_reads);
  from("disk", &NodeNumbers::disk_reads);
  metrics.AddCallback(Kind::kGauge, "gyre_row_reads_waiting",
                      "Rows that wait for a reader, or are being read.",
                      [&lane = parts.lane] { return static_cast<double>(lane.Read().disk_reads_waiting); });
  metrics.AddCallback(Kind::kCounter, "gyre_row_reads_refused_total",
                      "Rows that were not read, because they had waited a second for their turn.",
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
  count("gyre_unary_calls_total", "Calls received one by one.", rpc.unary_calls);
  count("gyre_calls_failed_total", "Calls answered with an error.", rpc.calls_failed);
  count("gyre_peer_frames_received_total", "Frames received from peers.", rpc.peer_frames_received);
  count("gyre_peer_messages_received_total", "Messages received from peers.", rpc.peer_messages_received);
  count("gyre_peer_messages_sent_total", "Messages sent to peers.", rpc.peer_messages_sent);
  count("gyre_peer_messages_dropped_total", "Messages dropped because a link was down or full.",
        rpc.peer_messages_dropped);
  total("gyre_peer_messages_refused_total",
        "Messages refused: garbled, of a foreign cluster or a stranger, or nonsense.",
        [&rpc, &lane] { return rpc.peer_messages_refused.load() + lane.Read().peer_messages_refused; });
  count("gyre_peer_links_broken_total", "Links to peers that broke.", rpc.links_broken);
  count("gyre_connections_refused_total", "Connections closed at once, at limits.connections.",
        rpc.connections_refused);
  count("gyre_calls_denied_total", "Calls refused because of the caller's certificate or permissions.",
        rpc.calls_denied);
  gauge("gyre_sessions", "Session streams that are open.",
        [&rpc] { return rpc.sessions_open.load(std::memory_order_relaxed); });

  gauge("gyre_calls_in_flight", "Calls that this node works on.",
        [&lane] { return lane.Read().calls_in_flight; });
  gauge("gyre_call_bytes", "Memory that calls of clients and their replies are charged for.",
        [&admission = parts.admission] { return admission.used(); });
  gauge("gyre_calls_waiting", "Calls that wait until others have let go of memory (limits.call_bytes).",
        [&admission = parts.admission] { return admission.waiting(); });
  total("gyre_calls_refused_total", "Calls refused for want of memory (limits.call_bytes).",
        [&admission = parts.admission] { return admission.refused(); });
  gauge("gyre_lane_inputs_waiting", "Calls, messages and other inputs that wait for the lane.",
        [&lanes = parts.lanes] { return lanes.inputs_waiting(); });
  gauge("gyre_peer_waiting_bytes", "Bytes of messages to peers that wait for their links.",
        [&links = parts.links] { return links.WaitingBytes(); });
  gauge("gyre_filling", "1 while this node fills a store that was lost.",
        [&lane] { return lane.Read().filling ? 1 : 0; });
  gauge("gyre_consensus_abstains", "1 while this node has no vote in linearizable keyspaces.",
        [&lane] { return lane.Read().abstains ? 1 : 0; });
  gauge("gyre_consensus_closed", "1 while it cannot get its vote without gyre cluster accept-loss.",
        [&lane] { return lane.Read().closed ? 1 : 0; });
  total("gyre_consensus_reads_total", "Rounds of linearizable keys that wrote nothing.",
        [&lane] { return lane.Read().consensus.reads; });
  total("gyre_consensus_decided_total", "Rounds of linearizable keys that were accepted.",
        [&lane] { return lane.Read().consensus.decided; });
  total("gyre_consensus_failed_total", "Rounds that were outbid, late or without a majority.",
        [&lane] { return lane.Read().consensus.failed; });
  gauge("gyre_stable_cut_seconds",
        "Unix time up to which nobody can bring back what was deleted or superseded; 0: not known yet.",
        [&lane] { return lane.Read().stable_cut_ms / 1000; });
  gauge("gyre_stable_cut_blockers", "Members that hold the stable cut back.",
        [&lane] { return lane.Read().cut_blockers->size(); });
  gauge("gyre_hints_held", "Hints that this node holds for others.",
        [&lane] { return lane.Read().hints_held; });
  gauge("gyre_hints_held_bytes", "Bytes of these hints.", [&lane] {
    uint64_t bytes = 0;
    const NodeNumbers numbers = lane.Read();
    for (const auto& [node, hints] : *numbers.hints) bytes += hints.bytes;
    return bytes;
  });
  total("gyre_hints_delivered_total", "Hints that were delivered, and erased.", [&lane] {
    uint64_t delivered = 0;
    const NodeNumbers numbers = lane.Read();
    for (const auto& [node, hints] : *numbers.hints) delivered += hints.delivered;
    return delivered;
  });
  total("gyre_hints_refused_total", "Hints refused at the limit: anti-entropy does their work.",
        [&lane] { return lane.Read().hints_refused; });
  gauge("gyre_watch_keyspaces", "Keyspaces whose changes this node lists for watchers.",
        [&lane] { return lane.Read().watch.lists; });
  gauge("gyre_watch_bytes", "Memory of the lists of changed keys; at most limits.watch_bytes.",
        [&lane] { return lane.Read().watch.bytes; });
  gauge("gyre_watch_questions_waiting", "Questions of watchers that wait for a change; at most 1,024.",
        [&lane] { return lane.Read().watch.waiting; });
  total("gyre_watch_entries_total", "Changes of keys that were listed for watchers.",
        [&lane] { return lane.Read().watch.entries; });
  total("gyre_watch_questions_total", "Questions of watchers.",
        [&lane] { return lane.Read().watch.questions; });
  total("gyre_watch_questions_refused_total",
        "Questions of watchers that were refused, because too many waited.",
        [&lane] { return lane.Read().watch.refused; });
  total("gyre_watch_overruns_total",
        "Times that a watcher had fallen behind by more than limits.watch_bytes.",
        [&lane] { return lane.Read().watch.overruns; });
  total("gyre_repair_rounds_total", "Rounds of anti-entropy that ended.",
        [&lane] { return lane.Read().repair.rounds; });
  total("gyre_repair_ranges_compared_total", "Ranges whose sums were compared with a peer's.",
        [&lane] { return lane.Read().repair.ranges_compared; });
  total("gyre_repair_records_compared_total", "Records compared by hash.",
        [&lane] { return lane.Read().repair.records_compared; });
  total("gyre_repair_records_sent_total", "Records sent because a peer lacked them.",
        [&lane] { return lane.Read().repair.records_sent; });
  total("gyre_repair_sent_bytes_total", "Bytes of these records.",
        [&lane] { return lane.Read().repair.bytes_sent; });
  total("gyre_repair_hash_sent_bytes_total", "Bytes of sums and row hashes sent.",
        [&lane] { return lane.Read().repair.hash_bytes; });
  gauge("gyre_repair_unequal_ranges", "Pairs of range and peer that were not found equal when last compared.",
        [&lane] { return lane.Read().unequal_ranges; });

  total("gyre_move_keys_received_total", "Keys fetched because a layout gave them to this node.",
        [&lane] { return lane.Read().move_keys_received; });
  total("gyre_move_received_bytes_total", "Bytes of these keys and their records.",
        [&lane] { return lane.Read().move_bytes_received; });
  total("gyre_refill_keys_received_total", "Keys fetched in bulk because this node's store was lost.",
        [&lane] { return lane.Read().refill_keys_received; });
  total("gyre_refill_received_bytes_total", "Bytes of these keys and their records.",
        [&lane] { return lane.Read().refill_bytes_received; });
  gauge("gyre_headroom_bytes_per_second",
        "How fast clients let this node rebalance, refill, deliver hints and back up; a row counts as 1 KiB "
        "at least.",
        [&lane] { return lane.Read().headroom_bytes_per_second; });
  gauge("gyre_move_ranges_left", "Ranges that this node has still to fetch.", [&lane] {
    return std::ranges::count_if(*lane.Read().moves, [](const MoveStats& m) {
      return !m.refill && m.state != MoveStats::State::kDone;
    });
  });
  gauge("gyre_move_dropping", "1 while this node may hold rows that the layout gives to it no more.",
        [&lane] { return lane.Read().dropping ? 1 : 0; });
  gauge("gyre_moves_paused", "1 while an operator has paused what this node fetches.",
        [&lane] { return lane.Read().moves_paused ? 1 : 0; });

  gauge("gyre_clock_offset_seconds",
        "How far this node's clock is ahead of the median of the members' clocks; negative: behind.",
        [&lane] { return static_cast<double>(lane.Read().clock_offset_ms) / 1000; });
  gauge("gyre_clock_is_off",
        "1 while this node's clock offset exceeds limits.clock_drift_ms. Other nodes then coordinate its "
        "writes.",
        [&lane] { return lane.Read().clock_is_off ? 1 : 0; });
  gauge("gyre_timestamps_ahead_seconds",
        "How far a wrong clock has left timestamps in the future; 0 below a minute. Meanwhile each "
        "last-write-wins put reads its key first.",
        [&lane] { return static_cast<double>(lane.Read().timestamps_ahead_ms) / 1000; });
  total("gyre_records_from_the_future_total",
        "Records taken with a counter further ahead of this node's clock than limits.clock_drift_ms.",
        [&lane] { return lane.Read().records_from_the_future; });

  CommitThread& disk = parts.disk;
  gauge("gyre_collectible_rows",
        "Rows with a tombstone, a value that expires or a superseded write to remember.",
        [&disk] { return disk.collectible(); });
  total("gyre_commit_batches_total", "Batches made durable, or tried.", [&disk] { return disk.batches(); });
  total("gyre_commit_rows_total", "Rows in these batches.", [&disk] { return disk.rows(); });
  total("gyre_commit_failures_total", "Batches that could not be made durable.",
        [&disk] { return disk.failures(); });
  gauge("gyre_writes_refused", "1 while this node refuses writes, for its disk takes none; its log says why.",
        [&disk] { return disk.health().ok() ? 0 : 1; });

  Engine& engine = parts.engine;
  gauge("gyre_disk_free_bytes", "Free space of the store's file system.",
        [&disk] { return disk.free_bytes(); });
  gauge("gyre_disk_size_bytes", "Size of the store's file system.", [&disk] { return disk.size_bytes(); });
  gauge("gyre_disk_is_low",
        "1 while less than a tenth of it is free, and less than the store's size or 1 GiB.",
        [&disk, &engine] {
          if (disk.free_bytes() >= disk.size_bytes() / 10) return 0;
          return disk.free_bytes() < std::max<uint64_t>(engine.EstimateSize().bytes, 1 << 30) ? 1 : 0;
        });
  gauge("gyre_store_keys", "Rows on disk, an estimate, tombstones included.",
        [&engine] { return engine.EstimateSize().keys; });
  gauge("gyre_store_bytes", "Bytes of SST files, blob files and memtables.",
        [&engine] { return engine.EstimateSize().bytes; });
  gauge("gyre_disk_occupied_bytes",
        "Bytes of the data directory: the store with its logs, and stores that were set aside.",
        [&occupied = parts.occupied] { return occupied.bytes(); });
  AddReadMetrics(metrics, parts);
  gauge("gyre_store_compaction_backlog_bytes",
        "Bytes that compactions have still to rewrite; far behind, the store slows writes down.",
        [&engine] { return engine.WriteBacklog().bytes; });
  gauge("gyre_store_writes_slowed", "1 while the store slows writes down for its compactions.",
        [&engine] { return engine.WriteBacklog().slowed ? 1 : 0; });
  gauge("gyre_store_writes_stopped", "1 while the store holds writes up altogether.",
        [&engine] { return engine.WriteBacklog().stopped ? 1 : 0; });
  gauge("gyre_store_compactions_stopped",
        "1 while tables pile up because one that they belong with cannot be read: reads get slower.",
        [&engine] { return engine.WriteBacklog().left ? 1 : 0; });
  total("gyre_store_damage_total", "Times that damage was met in the store, since the process started.",
        [&damage = parts.damage] { return damage.met(); });
  gauge("gyre_store_damaged", "1 from when damage is found until the store is rebuilt.",
        [&damage = parts.damage] { return damage.first().ok() ? 0 : 1; });
  total("gyre_rows_healed_total",
        "Rows that this node had lost without an error, and got back from other replicas.",
        [&damage = parts.damage] { return damage.healed(); });
  const Scrubber& scrubber = parts.scrubber;
  gauge("gyre_scrub_completed_timestamp_seconds",
        "When a scrub last found the whole store sound; 0 if none has.",
        [&scrubber] { return scrubber.completed_ms() / 1000; });
  gauge("gyre_scrub_overdue_seconds", "For how long a scrub has been due and has not ended.",
        [&scrubber] { return scrubber.overdue_ms() / 1000; });
  total("gyre_scrub_bytes_total", "Files and rows that scrubs have read; a row counts as 1 KiB at least.",
        [&scrubber] { return scrubber.cost(); });
  gauge("gyre_last_backup_timestamp_seconds",
        "When the last complete backup of the cluster was taken; 0 if none was.",
        [outlook = parts.outlook] { return LastBackupMs(outlook()) / 1000; });

  metrics
      .AddGauge("gyre_build_info", "Always 1; its label says which version the node runs.",
                {{"version", std::string(kGyredVersion)}})
      .Set(1);

  ClusterState& state = parts.state;
  gauge("gyre_layout_epoch", "The epoch of the active layout; 0 before the cluster has formed.", [&state] {
    const std::shared_ptr<const View> view = state.view();
    return view ? view->layout.epoch : 0;
  });
  gauge("gyre_moving", "1 while the newest layout moves data.",
        [&state] { return state.layouts().moving() ? 1 : 0; });
  gauge("gyre_rebalance_blocked", "1 while a rebalance waits for a node that this node cannot reach.",
        [&state, outlook = parts.outlook] {
          // The recorder asks twice a second, and a diagnosis visits every member.
          if (state.standing().awaited.empty()) return 0;
          return RebalanceIsBlocked(outlook(), DiagnosisOf(outlook())) ? 1 : 0;
        });
  gauge("gyre_layout_changes_blocked", "1 while too few voters can vote to change members or keyspaces.",
        [outlook = parts.outlook] { return DiagnosisOf(outlook()).layout_blocked.empty() ? 0 : 1; });
  gauge("gyre_members_given_up", "Members that are given up, and have yet to be replaced or removed.",
        [&state] {
          const std::shared_ptr<const View> view = state.view();
          return view ? view->layout.members.size() - RemainingOf(view->layout).size() : 0;
        });
  metrics.AddFamily(Metrics::Kind::kCounter, "gyre_thread_busy_seconds_total",
                    "Processor time by thread. The lane and the commit thread are one each: at a rate of 1 "
                    "they are the limit.",
                    [times = ThreadTimes()]() mutable {
                      Metrics::Samples samples;
                      for (const auto& [thread, seconds] : times.Read())
                        samples.push_back({{{"thread", thread}}, seconds});
                      return samples;
                    });
  gauge("gyre_nodes_known", "Nodes that were heard of, this one included.",
        [&state] { return state.known()->size(); });
  if (parts.certificate != nullptr) {
    gauge("gyre_certificate_expiry_seconds",
          "Unix time at which the certificate in use, or its authority, expires.",
          [certificate = parts.certificate] { return certificate->current()->facts.expires_s; });
    total("gyre_certificate_reload_failures_total",
          "Certificates that were found in the files and refused; the one before stayed in use.",
          [certificate = parts.certificate] { return certificate->failures(); });
  }
  const auto peers = [&](const char* name, Liveness::State wanted) {
    metrics.AddCallback(Metrics::Kind::kGauge, "gyre_peers",
                        "Other members, by what this node thinks of them.",
                        [&links = parts.links, wanted] { return static_cast<double>(links.Count(wanted)); },
                        {{"state", name}});
  };
  peers("up", Liveness::State::kUp);
  peers("suspect", Liveness::State::kSuspect);
  peers("down", Liveness::State::kDown);
}

}  // namespace gyre
