// What operators ask a cluster: its members, its keyspaces, and what single nodes hold.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "gyre/changes.h"
#include "gyre/export.h"
#include "gyre/types.h"

namespace gyre {
inline namespace sdk_v1 {

/// A node, as the answering node sees it.
struct NodeStatus {
  std::string id = {};       ///< 16 hexadecimal digits
  std::string address = {};  ///< HOST:PORT for clients; empty: not known yet
  std::string zone = {};
  uint32_t weight = 0;
  std::string state = {};  ///< "up", "suspect" or "down", as the answering node sees it
  uint64_t state_ms = 0;   ///< time since it last came up, or stopped being up
  bool member = false;     ///< it is in the ring; a leaving node counts until the rebalance ends
  std::string step = {};   ///< its stage in a rebalance: "none", "ack", "sync", "sync-ack" or "done"
  std::vector<uint64_t> tokens = {};
  double owned = 0;       ///< fraction of the ring
  double replicated = 0;  ///< fraction of the default keyspace's rows
  uint64_t keys = 0;      ///< an estimate, unless keys_exact
  uint64_t bytes = 0;     ///< size of its SST files, blob files and memtables
  /// It is bootstrapping after losing its store, and serves no reads until it has copied its rows from other
  /// replicas.
  bool filling = false;
  /// Rows that await garbage collection: they hold a tombstone, an expiring value or the id of a retried
  /// write.
  uint64_t collectible = 0;
  uint64_t hints_held = 0;  ///< hints that it holds for other nodes
  uint64_t hints_owed = 0;  ///< hints that other nodes hold for it
  std::string version = {};
  std::string refuses_writes = {};   ///< why its store refuses writes; empty if it accepts them
  bool compactions_stopped = false;  ///< its reads get slower, until a damaged store is rebuilt
  bool keys_exact = false;           ///< `keys` is an exact count
  bool dropping = false;             ///< it may still hold rows that it no longer replicates
  bool abstains = false;             ///< it has no vote in linearizable keyspaces until it has caught up
  /// It cannot regain its vote in linearizable keyspaces, because too many replicas have lost their stores;
  /// see AdminClient::AcceptLoss.
  bool closed = false;
  /// It was declared dead (AdminClient::GiveUp). A member keeps its tokens until it is replaced or removed,
  /// and counts as a replica that is down.
  bool given_up = false;
  bool layout_vote_lost = false;  ///< it lost its store, and may not vote on the next layout yet
  uint64_t occupied_bytes = 0;    ///< size of its data directory, logs included
  /// Its store is damaged, and has not been rebuilt yet.
  bool damaged = false;
  std::string damage = {};            ///< describes the first damage that was found
  std::string rebuild_obstacle = {};  ///< why the rebuild waits; empty: it does not
  /// How often it has found damage since its process started, including in stores that were rebuilt since.
  uint64_t damage_met = 0;
  uint64_t rows_healed = 0;  ///< rows that it had lost silently and has recovered, since its process started
  /// When its last complete scrub ended, in milliseconds since 1970; 0: this store has had none.
  uint64_t scrubbed_ms = 0;
  std::vector<std::string> cut_from = {};  ///< ids of up to 16 members that run, but have no link with it
  /// The node's setting `node.name`, by default the name of its host. Several nodes may have the same name.
  /// Empty if it is not known.
  std::string name = {};
  std::string region = {};  ///< empty in a cluster without regions, unless a new node brings one
  /// Who holds a claim to stop it (AdminClient::ClaimStop). For a node that is down, who held it then.
  std::string stop_claimed_by = {};
  std::map<std::string, uint64_t> hints_for = {};  ///< `hints_held`, by the id of the node that lacks them
  /// Nodes with equal texts run on one machine. It is the setting `node.machine`, or "boot:" and a hash of
  /// the kernel's boot id. Empty if it is not known.
  std::string machine = {};
};
/// A keyspace and its rules.
struct KeyspaceInfo {
  uint32_t id = 0;
  std::string name = {};
  uint32_t n = 3;                  ///< replicas of each key; with regions, those in the home region
  std::optional<Replicas> r = {};  ///< unset when creating: quorum
  std::optional<Replicas> w = {};
  std::string conflict = "siblings";  ///< or "last-write-wins", or "linearizable"
  uint64_t ttl_ms = 0;                ///< 0: values do not expire by themselves
  bool strict = true;                 ///< only primary replicas count; false: fallbacks, too
  /// A delimiter of 1 to 16 bytes. Keys that are equal up to and including its first occurrence form a
  /// partition, and are stored together in key order. It cannot be changed later.
  std::string partition_until = {};
  /// An alternative to `partition_until`: partition by a key prefix of this length, 1 to 256 bytes.
  uint32_t partition_bytes = 0;
  /// Estimated rows in one copy of the keyspace. Deleted keys count until they are collected. Only
  /// AdminClient::Keyspaces sets `rows` and `bytes`.
  uint64_t rows = 0;
  uint64_t bytes = 0;  ///< estimated size of one copy's keys and records, uncompressed
  /// The copies in each region, beginning with the home. Empty in a cluster without regions. When creating a
  /// keyspace, this overrides `n`, and `n` alone means the oldest region.
  std::vector<CopiesInRegion> copies = {};
  /// A call counts only the copies in its own region, so a read may miss another region's recent writes.
  bool local_quorums = false;
};
/// The stable cut is the garbage-collection watermark. Every replica has seen all writes and deletes up to
/// it, so older tombstones can be erased.
struct StableCutInfo {
  /// A member that keeps the stable cut from advancing, and why.
  struct Blocker {
    std::string node = {};
    std::string why = {};
  };
  /// The cut's age; unset if there was none since the answering node started.
  std::optional<uint64_t> lag_ms = {};
  std::vector<Blocker> blocked_by = {};  ///< members that keep the cut from advancing
};
/// A node that was removed or replaced, and still runs or may hold the only copy of some data.
struct Leaver {
  NodeStatus node = {};  ///< if the node is down, perhaps only its id is set
  /// Other nodes have all its data, so you may stop it and delete its data directory.
  bool handed_over = false;
  /// Records that the members did not accept, because they predate the last garbage collection. They were
  /// replaced or deleted meanwhile, or are lost. It counts from the node's last start.
  uint64_t refused_records = 0;
};
/// One step of recovery from a permanent failure. Take it only if the nodes that are down will not come back.
struct Advice {
  /// "take-over", "give-up", "accept-loss", "accept-damage", "replace", "restore-link" or "upgrade"; later
  /// versions may add kinds
  std::string kind = {};
  /// Ids: the nodes to keep in a take-over; otherwise the affected nodes.
  std::vector<std::string> nodes = {};
  std::string problem = {};  ///< what is wrong, in full sentences
  std::string command = {};  ///< the shell command to run; NEW stands for a node that has yet to be started
};
/// The cluster as the answering node sees it.
struct ClusterInfo {
  uint64_t cluster_id = 0;  ///< 0: not formed yet
  uint64_t layout_epoch = 0;
  std::string layout_digest = {};
  uint32_t active_layouts = 0;  ///< 2 while data moves
  std::string answered_by = {};
  std::vector<NodeStatus> nodes = {};  ///< ordered by id
  std::vector<KeyspaceInfo> keyspaces = {};
  bool converged = false;
  StableCutInfo stable_cut = {};
  std::vector<Leaver> leavers = {};
  std::vector<uint64_t> former_cluster_ids = {};  ///< the cluster's ids before take-overs, oldest first
  std::string layout_blocked = {};  ///< why members and keyspaces cannot be changed now; empty: they can
  /// During a rebalance, a sentence that says which nodes it waits for, and for which stage.
  std::string rebalance_waits_for = {};
  std::vector<Advice> advice = {};  ///< recovery steps, in the order in which to take them
  /// When the last complete backup was taken, in milliseconds since 1970; 0: none is known.
  uint64_t last_backup_ms = 0;
  /// While data moves, the members of the layout that it moves from: their ids, zones, weights and tokens.
  std::vector<NodeStatus> other_ring = {};
  std::map<std::string, uint32_t> other_n = {};  ///< each keyspace's N in the layout of `other_ring`
  std::vector<std::string> regions = {};         ///< oldest first; empty if the cluster has not named any
  std::string region = {};                       ///< the answering node's region
  std::vector<KeyspaceInfo> other_keyspaces =
      {};  ///< with regions, the keyspaces in the layout of `other_ring`
  /// If there are several `regions`, a sentence for each: what its loss would stop.
  std::vector<std::string> region_losses = {};
  /// Every sloppy keyspace was chosen to be so. If false, some may be sloppy only because releases before 0.8
  /// made them so. Those become strict once all members run 0.9.
  bool sloppy_is_chosen = false;
};
/// Where a key lives.
struct Location {
  uint64_t token = 0;
  uint64_t layout_epoch = 0;
  std::vector<NodeStatus> primaries = {};  ///< in order of preference, without tokens and sizes
  std::vector<NodeStatus> fallbacks = {};
  std::string partition = {};  ///< the key prefix that was hashed; empty if the key is in no partition
};
/// What is to change about a keyspace.
struct KeyspaceChange {
  std::string name = {};
  std::optional<Replicas> r = {};  ///< unset: unchanged
  std::optional<Replicas> w = {};
  std::optional<uint64_t> ttl_ms = {};
  std::optional<bool> strict = {};
};
/// A keyspace after a change.
struct KeyspaceResult {
  KeyspaceInfo keyspace = {};
  uint64_t layout_epoch = 0;
};
/// The Merkle hash of one range on one node.
struct RangeDigest {
  std::string node = {};
  std::string keyspace = {};
  uint64_t begin = 0;  ///< tokens in (begin, end]; begin == end: the whole ring
  uint64_t end = 0;
  std::string sum = {};  ///< the Merkle hash in 32 hexadecimal digits; empty while it is recomputed
};
/// A part of the ring.
struct RepairRange {
  uint64_t begin = 0;  ///< tokens in (begin, end]; begin == end: the whole ring
  uint64_t end = 0;
};
/// One version of a record, as it is on disk.
struct DumpedVersion {
  Value value = {};
  std::string write_id = {};
  bool retried = false;
};
/// The record of a key on one node.
struct RecordDump {
  std::string node = {};
  bool found = false;
  std::string record = {};             ///< the encoded record, as it is stored
  std::vector<std::string> seen = {};  ///< the version vector, as "actor@counter" entries
  std::vector<DumpedVersion> versions = {};
};
/// The result of AdminClient::NodeVerify.
struct Verification {
  std::string node = {};
  uint64_t leaves = 0;
  uint64_t rows = 0;
  uint64_t differences = 0;
};
/// How far AdminClient::NodeCompact is.
struct Compaction {
  std::string node = {};
  bool ended = false;
  uint64_t bytes = 0;  ///< the current NodeStatus::bytes
};
/// A key that clients often ask one node for.
struct HotKey {
  std::string keyspace = {};
  std::string key = {};
  uint64_t calls = 0;     ///< an estimate from a sample; older calls count half, a quarter and so on
  uint64_t too_many = 0;  ///< the most by which `calls` may be too high
};

/// A partition that is large on a node, or that gets many calls there.
struct PartitionStats {
  std::string keyspace = {};
  std::string name = {};
  uint64_t rows = 0;  ///< tombstones included; 0: it is not among the largest
  uint64_t bytes = 0;
  /// Fraction of the row or byte limit, whichever is higher; from 1 on, new keys are refused.
  double fullness = 0;
  double calls_per_second = 0;  ///< 0: it is not hot
};

/// What a node counts, by the names of its metrics.
struct NodeCounters {
  std::string node = {};
  std::map<std::string, double> counters = {};
  std::vector<HotKey> hot_keys = {};  ///< the hottest first
  uint64_t calls = 0;                 ///< calls for all keys, in the sample that `hot_keys` comes from
  std::vector<PartitionStats> partitions = {};
};

/// What anti-entropy did on one node since it started.
struct RepairTotals {
  std::string node = {};
  uint64_t unequal_ranges = 0;  ///< ranges that their last anti-entropy comparison did not find equal
  uint64_t ranges = 0;
  uint64_t records_compared = 0;
  uint64_t records_sent = 0;
  uint64_t bytes_sent = 0;
  uint64_t hash_bytes = 0;
};

/// The hints that `holder` keeps for `node`, to be delivered when `node` is up.
struct HintsHeld {
  std::string holder = {};
  std::string node = {};
  uint64_t hints = 0;
  uint64_t bytes = 0;
  uint64_t delivered = 0;  ///< since the holder started
};
/// All hints of one holder.
struct HolderHints {
  bool counted = false;  ///< false: the node has just started and is still counting its hints
  std::vector<HintsHeld> hints = {};
};

/// What AdminClient::ClaimStop asks for.
struct StopClaimOptions {
  std::string node = {};  ///< the full id of the answering node
  /// Who will stop the node: 1 to 64 letters, digits, '-', '_' or '.'. The same holder may renew its claim.
  std::string holder = {};
  std::chrono::milliseconds lasts = std::chrono::minutes(1);  ///< at most two hours, counted from the grant
  std::vector<std::string> except = {};                       ///< keyspaces that may lose their quorum
  /// Take the claim from another holder. Only for a hook after which this very process of the node ends.
  bool replaces = false;
};

class NodeBackup;  // client/sdk/admin/admin_backup.h, which is not installed

/// Administers a cluster. Each call tries the endpoints in turn, until one answers.
///
/// **Threads.** Every method may be called from any thread at any time. They block, at most for the timeout.
///
/// **Errors.** An absl::Status with the code of the protocol; UNAVAILABLE when no endpoint can be reached,
/// UNAUTHENTICATED or PERMISSION_DENIED when certificates do not suffice.
class GYRE_EXPORT AdminClient {
 public:
  /// The first of `endpoints` (HOST:PORT) that answers is asked. Calls that list or change keyspaces prefer
  /// one that reaches most members. A call waits for a node's first answer until `timeout`, but at most for a
  /// minute. Without `tls` there is no encryption and no authentication.
  AdminClient(std::vector<std::string> endpoints, std::chrono::milliseconds timeout,
              std::optional<TlsFiles> tls);
  ~AdminClient();

  /// Members, their state and share, and whether all is converged.
  absl::StatusOr<ClusterInfo> ClusterStatus();
  /// All keyspaces. With the certificate of a client, those in which it has a permission.
  absl::StatusOr<std::vector<KeyspaceInfo>> Keyspaces();
  /// How many keyspaces Keyspaces leaves out for lack of permission. They count towards the cluster's limit,
  /// too.
  absl::StatusOr<uint32_t> HiddenKeyspaces();
  /// The cluster's time, in milliseconds since 1970.
  absl::StatusOr<uint64_t> NowMs();
  /// Which nodes hold a key.
  absl::StatusOr<Location> Locate(const std::string& keyspace, const std::string& key);
  /// Creates a keyspace. Needs a majority of the voters. A client certificate needs the permission `manage`.
  absl::StatusOr<KeyspaceResult> CreateKeyspace(const KeyspaceInfo& keyspace);
  /// Changes a keyspace's settings. Needs a majority of the voters.
  absl::StatusOr<KeyspaceResult> SetKeyspace(const KeyspaceChange& change);
  /// Deletes a keyspace and all its keys, for good. Needs a majority of the voters. A client certificate
  /// needs the permission `manage`.
  absl::StatusOr<KeyspaceResult> DropKeyspace(const std::string& name);

  /// Computes which data `changes` would move. Changes nothing.
  absl::StatusOr<ClusterPlan> Plan(const ClusterChanges& changes);
  /// Applies a plan, if the answering node still computes the same plan. With `force`, it does so even if
  /// keys may be lost. Returns the epoch of the new layout; then data moves. Applying a plan twice changes
  /// nothing. FAILED_PRECONDITION: the layout changed since, data still moves, keys may be lost, or the plan
  /// has obstacles. UNAVAILABLE: nothing was changed. UNKNOWN: the plan may still take effect.
  absl::StatusOr<uint64_t> Apply(const ClusterPlan& plan, bool force);
  /// Aborts the current rebalance, and goes back to the previous placement; returns the epoch of the new
  /// layout.
  absl::StatusOr<uint64_t> AbortMove();

  /// kPreview only reports what would happen. kApply does it, which cannot be undone.
  enum class Deciding : uint8_t { kPreview, kApply };
  /// Declares `nodes` (ids, or unique prefixes of ids) dead for good. The members refuse them from then on,
  /// and nothing waits for them any more. Needs a majority of the voters. With kApply it blocks for up to 15
  /// seconds, also where the timeout is shorter. To repeat it changes nothing. FAILED_PRECONDITION: one of
  /// them is up, or no majority would be left. UNKNOWN, DEADLINE_EXCEEDED: it may yet take effect.
  absl::StatusOr<GiveUpResult> GiveUp(const std::vector<std::string>& nodes, Deciding deciding);
  /// For a lost majority: the nodes in `keep` go on as the only voters, under a new cluster id, and all other
  /// members are declared dead. The answering node must be one of `keep`. Blocks as long as GiveUp.
  /// FAILED_PRECONDITION: a kept node is down, or a member that is up is not kept.
  /// UNKNOWN, DEADLINE_EXCEEDED: it may yet take effect.
  absl::StatusOr<GiveUpResult> TakeOver(const std::vector<std::string>& keep, Deciding deciding);

  /// The ranges that the node is fetching. This method and all later ones concern only the answering node, so
  /// give its address as the only endpoint.
  absl::StatusOr<NodeMoves> Moves();
  /// Pauses, resumes or slows what the node fetches.
  absl::Status ControlMoves(const MovesControl& control);
  /// The Merkle hashes of the node's ranges in `keyspace`, or in all keyspaces if that is empty.
  absl::StatusOr<std::vector<RangeDigest>> Digests(const std::string& keyspace);
  /// kLook only reads the totals. kStart starts an anti-entropy round. kStartAndWait also waits for its end.
  // NOLINTNEXTLINE(performance-enum-size): its size was released
  enum class Repairing { kLook, kStart, kStartAndWait };
  /// Runs anti-entropy between the node and its peers: on all ranges that they share, or only within `range`.
  absl::StatusOr<RepairTotals> Repair(Repairing what, const std::optional<RepairRange>& range = std::nullopt);
  /// Lets a node that cannot regain its vote (NodeStatus::closed) resume with the linearizable data that is
  /// left. Acknowledged writes may be undone. Fails with FAILED_PRECONDITION on any other node.
  absl::Status AcceptLoss();
  /// Lets the answering node, whose full id is `node`, rebuild its damaged store although some keyspace has
  /// no second replica. The unreadable rows are lost, and older values may reappear. Returns before the
  /// rebuild begins. FAILED_PRECONDITION unless the status advises "accept-damage" for that node.
  absl::Status AcceptDamage(const std::string& node);
  /// Claims the node's stop, if every key keeps its quorum without it and without the nodes whose stops are
  /// claimed already. The claim ends with the node's process, or when its time is up. Blocks for up to four
  /// seconds, also where the timeout is shorter. FAILED_PRECONDITION: the node must not stop now. ABORTED: it
  /// met another claim or a new layout, so ask again. NOT_FOUND: another node answered.
  absl::Status ClaimStop(const StopClaimOptions& claim);
  /// Ends the claim of `holder`, or any claim if that is empty. It also succeeds if there is none. `node` is
  /// the full id of the answering node.
  absl::Status ReleaseStop(const std::string& node, const std::string& holder);
  /// The hints that the node holds. With `wait`, it returns once the current hints are delivered, or shortly
  /// before the timeout.
  absl::StatusOr<HolderHints> Hints(bool wait);
  /// The record of a key as it is on the node.
  absl::StatusOr<RecordDump> NodeDump(const std::string& keyspace, const std::string& key);
  /// Recomputes the node's Merkle hashes from disk, and counts the mismatches. That reads all rows, and ends
  /// at the timeout. So give a large store hours, also for Digests and for a Repair that waits.
  absl::StatusOr<Verification> NodeVerify();
  /// With `start`, the node begins to rewrite its files without what was deleted or replaced. That goes on
  /// without the caller: ask again without `start` to see whether it has ended. Fails with the compaction's
  /// error, or with ABORTED if the node was restarted meanwhile.
  absl::StatusOr<Compaction> NodeCompact(bool start);
  /// The numbers that /metrics shows.
  absl::StatusOr<NodeCounters> NodeStats();
  /// Opens a stream of all the node's data, in chunks of `chunk_rows` rows on average (a power of two, 16 to
  /// 16,384). Not bound by the timeout.
  absl::StatusOr<std::unique_ptr<NodeBackup>> Backup(uint32_t chunk_rows);
  /// Tells the node that a complete backup of this age was stored.
  absl::Status NoteBackup(std::chrono::milliseconds age);

 private:
  friend struct WireStatus;
  struct Stubs;
  /// kMajority passes over a node that sees at most half of the members, if another endpoint sees more.
  enum class Prefer : uint8_t { kFirst, kMajority };
  /// A channel to an endpoint that answered just now.
  absl::StatusOr<std::unique_ptr<Stubs>> Reach(Prefer prefer = Prefer::kFirst);

  const std::vector<std::string> endpoints_;
  const std::chrono::milliseconds timeout_;
  const std::optional<TlsFiles> tls_;
};

}  // namespace sdk_v1
}  // namespace gyre
