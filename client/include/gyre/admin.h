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

/// A node as the asked one sees it.
struct NodeStatus {
  std::string id = {};       ///< 16 hexadecimal digits
  std::string address = {};  ///< HOST:PORT for clients; empty: not known yet
  std::string zone = {};
  uint32_t weight = 0;
  std::string state = {};  ///< "up", "suspect" or "down", as the asked node sees it
  uint64_t state_ms = 0;   ///< for how long it has been up, or has not been
  bool member = false;     ///< while data moves also one that leaves
  std::string step = {};   ///< while data moves, how far it is: "none", "ack", "sync", "sync-ack" or "done"
  std::vector<uint64_t> tokens = {};
  double owned = 0;       ///< fraction of the ring
  double replicated = 0;  ///< fraction of the default keyspace's rows
  uint64_t keys = 0;      ///< an estimate, unless keys_exact
  uint64_t bytes = 0;     ///< of its SST files, blob files and memtables
  bool filling =
      false;  ///< its store was lost: it answers no reads until it has what the other replicas have
  uint64_t collectible = 0;  ///< rows with a tombstone, a value that expires or a retry to remember
  uint64_t hints_held = 0;   ///< for others
  uint64_t hints_owed = 0;   ///< held by others for it
  std::string version = {};
  std::string refuses_writes = {};   ///< why its disk takes none; empty: it takes them
  bool compactions_stopped = false;  ///< its reads get slower, until a damaged store is rebuilt
  bool keys_exact = false;           ///< `keys` is right to the row
  bool dropping = false;             ///< it may hold rows that the layout gives it no more
  bool abstains = false;             ///< it has no vote in linearizable keyspaces until it has caught up
  bool closed = false;               ///< and gets none without AdminClient::AcceptLoss
  /// It never returns (AdminClient::GiveUp). A member keeps its tokens until it is replaced or removed, and
  /// counts as a replica that is down.
  bool given_up = false;
  bool layout_vote_lost = false;  ///< it lost its store, and may not vote on the next layout yet
  uint64_t occupied_bytes = 0;    ///< of its whole data directory, logs included; 0 of a node before 0.3.0
  /// Damage was found in the store that it uses, which is not rebuilt yet. A node before 0.4.0 tells neither
  /// this nor what follows.
  bool damaged = false;
  std::string damage = {};            ///< what was found first
  std::string rebuild_obstacle = {};  ///< why the rebuild waits; empty: it does not
  uint64_t damage_met = 0;   ///< how often since its process started, also in stores that were rebuilt since
  uint64_t rows_healed = 0;  ///< that it had lost without an error, and got back, since its process started
  uint64_t scrubbed_ms = 0;  ///< when its last complete scrub ended, since 1970; 0: this store has had none
  std::vector<std::string> cut_from = {};  ///< ids of up to 16 members that run, but have no link with it
};
/// A keyspace and its rules.
struct KeyspaceInfo {
  uint32_t id = 0;
  std::string name = {};
  uint32_t n = 3;
  std::optional<Replicas> r = {};  ///< unset when creating: quorum
  std::optional<Replicas> w = {};
  std::string conflict = "siblings";  ///< or "last-write-wins", or "linearizable"
  uint64_t ttl_ms = 0;                ///< 0: values do not expire by themselves
  bool strict = false;                ///< only primary replicas count, whatever a call says
  /// Keys that agree up to and including the first occurrence of these 1 to 16 bytes are a partition: they
  /// lie together, in order. Never changes.
  std::string partition_until = {};
  uint32_t partition_bytes = 0;  ///< instead: keys that agree in their first 1 to 256 bytes
  /// Told by AdminClient::Keyspaces only: estimates for one copy of the keyspace, from what the members last
  /// said. Deleted keys count until they are collected.
  uint64_t rows = 0;
  uint64_t bytes = 0;  ///< of keys and records, not compressed
};
/// The time up to which nobody can bring back what was deleted or superseded; tombstones before it are
/// collected.
struct StableCutInfo {
  /// A member that holds it back, and why.
  struct Blocker {
    std::string node = {};
    std::string why = {};
  };
  std::optional<uint64_t> lag_ms = {};   ///< unset: none yet since the asked node started
  std::vector<Blocker> blocked_by = {};  ///< members that hold it back
};
/// A node that was removed or replaced, and still runs or may hold what nobody else has.
struct Leaver {
  NodeStatus node = {};  ///< of one that is away perhaps no more than its id
  bool handed_over =
      false;  ///< nothing is with it that others lack: it may be stopped, its data directory may go
};
/// One step of the way out of a lasting loss. Take it only if the nodes that are down will not come back.
struct Advice {
  /// "take-over", "give-up", "accept-loss", "accept-damage", "replace", "restore-link" or "upgrade"; later
  /// versions may add kinds
  std::string kind = {};
  std::vector<std::string> nodes =
      {};                    ///< ids: of a take-over those to keep, otherwise those that it is about
  std::string problem = {};  ///< sentences
  std::string command = {};  ///< as in a shell; NEW stands for a node that has yet to be started
};
/// The cluster as the asked node sees it.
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
  std::vector<uint64_t> former_cluster_ids = {};  ///< before take-overs, oldest first
  std::string layout_blocked = {};       ///< why members and keyspaces cannot be changed now; empty: they can
  std::string rebalance_waits_for = {};  ///< while data moves, a sentence: which nodes, and for which step
  std::vector<Advice> advice = {};       ///< the first step first
  uint64_t last_backup_ms = 0;  ///< when the last complete backup was taken, since 1970; 0: none is known
  /// While data moves, the members of the layout that it moves from: their ids, zones, weights and tokens. A
  /// node before 0.4.0 does not tell them.
  std::vector<NodeStatus> other_ring = {};
  std::map<std::string, uint32_t> other_n = {};  ///< N in that layout, by the name of the keyspace
};
/// Where a key lives.
struct Location {
  uint64_t token = 0;
  uint64_t layout_epoch = 0;
  std::vector<NodeStatus> primaries = {};  ///< in order of preference, without tokens and sizes
  std::vector<NodeStatus> fallbacks = {};
  std::string partition = {};  ///< the beginning of the key that was hashed; empty: it is of no partition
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
/// The Merkle sum of one range on one node.
struct RangeDigest {
  std::string node = {};
  std::string keyspace = {};
  uint64_t begin = 0;  ///< tokens in (begin, end]; begin == end: the whole ring
  uint64_t end = 0;
  std::string sum = {};  ///< 32 hexadecimal digits; empty while it is recounted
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
  std::string record = {};             ///< as on disk
  std::vector<std::string> seen = {};  ///< "actor@counter"
  std::vector<DumpedVersion> versions = {};
};
/// A recount of the Merkle sums from disk.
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
  uint64_t bytes = 0;  ///< as in NodeStatus, now
};
/// A key that clients often ask one node for.
struct HotKey {
  std::string keyspace = {};
  std::string key = {};
  uint64_t calls = 0;     ///< an estimate from a sample; older calls count half, a quarter and so on
  uint64_t too_many = 0;  ///< by at most so many it may be too high
};

/// One that is large on a node, or that its clients ask for much.
struct PartitionStats {
  std::string keyspace = {};
  std::string name = {};
  uint64_t rows = 0;  ///< tombstones included; 0: it is not among the largest
  uint64_t bytes = 0;
  double fullness = 0;          ///< of the nearer limit; from 1 on new keys are refused
  double calls_per_second = 0;  ///< 0: it is not hot
};

/// What a node counts, by the names of its metrics.
struct NodeCounters {
  std::string node = {};
  std::map<std::string, double> counters = {};
  std::vector<HotKey> hot_keys = {};  ///< the hottest first
  uint64_t calls = 0;                 ///< of all keys, in the same sample
  std::vector<PartitionStats> partitions = {};
};

/// What anti-entropy did on one node since it started.
struct RepairTotals {
  std::string node = {};
  uint64_t unequal_ranges = 0;  ///< that the last comparison did not find equal
  uint64_t ranges = 0;
  uint64_t records_compared = 0;
  uint64_t records_sent = 0;
  uint64_t bytes_sent = 0;
  uint64_t hash_bytes = 0;
};

/// What one node holds for another, to be delivered when that is up.
struct HintsHeld {
  std::string holder = {};
  std::string node = {};
  uint64_t hints = 0;
  uint64_t bytes = 0;
  uint64_t delivered = 0;  ///< since the holder started
};
/// All hints of one holder.
struct HolderHints {
  bool counted = false;  ///< false: the node has just started and does not know them all yet
  std::vector<HintsHeld> hints = {};
};

class NodeBackup;  // client/admin/admin_backup.h, which is not installed

/// Asks one node of the cluster after the other, until one answers.
///
/// **Threads.** Every method may be called from any thread at any time. They block, at most for the timeout.
///
/// **Errors.** An absl::Status with the code of the protocol; UNAVAILABLE when no endpoint can be reached,
/// UNAUTHENTICATED or PERMISSION_DENIED when certificates do not suffice.
class GYRE_EXPORT AdminClient {
 public:
  /// The first of `endpoints` (HOST:PORT) that answers is asked. Without `tls`: without encryption, and
  /// nobody proves who it is.
  AdminClient(std::vector<std::string> endpoints, std::chrono::milliseconds timeout,
              std::optional<TlsFiles> tls);
  ~AdminClient();

  /// Members, their state and share, and whether all is converged.
  absl::StatusOr<ClusterInfo> ClusterStatus();
  /// All keyspaces. With the certificate of a client, those in which it has a permission.
  absl::StatusOr<std::vector<KeyspaceInfo>> Keyspaces();
  /// How many keyspaces that leaves out. They count towards the cluster's limit, too.
  absl::StatusOr<uint32_t> HiddenKeyspaces();
  /// The cluster's time, in milliseconds since 1970. A node of 0.4 tells its own clock, and an older one 0.
  absl::StatusOr<uint64_t> NowMs();
  /// Which nodes hold a key.
  absl::StatusOr<Location> Locate(const std::string& keyspace, const std::string& key);
  /// Makes one; needs a majority of the voters, as the two below. A client with the permission `manage` may
  /// create and drop.
  absl::StatusOr<KeyspaceResult> CreateKeyspace(const KeyspaceInfo& keyspace);
  /// Changes one.
  absl::StatusOr<KeyspaceResult> SetKeyspace(const KeyspaceChange& change);
  /// Deletes one with all its keys, for good.
  absl::StatusOr<KeyspaceResult> DropKeyspace(const std::string& name);

  /// Changes nothing.
  absl::StatusOr<ClusterPlan> Plan(const ClusterChanges& changes);
  /// Makes a planned change, if it still is what the asked node computes; `force`: although keys may be lost.
  /// Returns the epoch of the new layout; then data moves. To apply once more what is applied changes
  /// nothing. FAILED_PRECONDITION: the layout changed since, data still moves, keys may be lost, or the plan
  /// has obstacles. UNAVAILABLE: nothing was changed. UNKNOWN: it may yet be.
  absl::StatusOr<uint64_t> Apply(const ClusterPlan& plan, bool force);
  /// Back to the placement before the movement under way; returns the epoch of the new layout.
  absl::StatusOr<uint64_t> AbortMove();

  /// Only say what would happen; do it, which cannot be undone.
  enum class Deciding : uint8_t { kPreview, kApply };
  /// Records that `nodes` (ids, or their beginnings) never return. The members refuse them from then on, and
  /// nothing waits for them any more. Needs a majority of the voters. With kApply it blocks for up to 15
  /// seconds, also where the timeout is shorter. To repeat it changes nothing.
  /// FAILED_PRECONDITION: one of them is up, no majority would be left, or a member still runs 0.2 or older.
  /// UNKNOWN, DEADLINE_EXCEEDED: it may yet take effect.
  absl::StatusOr<GiveUpResult> GiveUp(const std::vector<std::string>& nodes, Deciding deciding);
  /// For a lost majority: the nodes in `keep` go on as the only voters, under a new cluster id, and all other
  /// members are given up. The asked node must be one of `keep`. Blocks as long as GiveUp.
  /// FAILED_PRECONDITION: a kept node is down, a member that is up is not kept, or one runs 0.2 or older.
  /// UNKNOWN, DEADLINE_EXCEEDED: it may yet take effect.
  absl::StatusOr<GiveUpResult> TakeOver(const std::vector<std::string>& keep, Deciding deciding);

  /// What it fetches. This and the following concern the asked node alone: give its address as the only
  /// endpoint.
  absl::StatusOr<NodeMoves> Moves();
  /// Pauses, resumes or slows what the node fetches.
  absl::Status ControlMoves(const MovesControl& control);
  /// The sums of all its ranges; an empty name: of all keyspaces.
  absl::StatusOr<std::vector<RangeDigest>> Digests(const std::string& keyspace);
  /// Look at the totals only; begin a round; begin one and wait until it has ended.
  // NOLINTNEXTLINE(performance-enum-size): its size was released
  enum class Repairing { kLook, kStart, kStartAndWait };
  /// Compares the node with its peers, and makes equal what differs: all that they share, or of that a range.
  absl::StatusOr<RepairTotals> Repair(Repairing what, const std::optional<RepairRange>& range = std::nullopt);
  /// The node that is asked, which is closed, goes on with what is left of linearizable keys: acknowledged
  /// writes may be undone. FAILED_PRECONDITION when it is not closed.
  absl::Status AcceptLoss();
  /// Lets the asked node, whose whole id is `node`, rebuild its damaged store although some keyspace has no
  /// second replica. The unreadable rows are lost, and older values may reappear. Returns before the rebuild
  /// begins. FAILED_PRECONDITION unless the status advises "accept-damage" for that node.
  absl::Status AcceptDamage(const std::string& node);
  /// With `wait`, when all hints of now are delivered or the time is nearly over.
  absl::StatusOr<HolderHints> Hints(bool wait);
  /// The record of a key as it is on the node.
  absl::StatusOr<RecordDump> NodeDump(const std::string& keyspace, const std::string& key);
  /// Recounts the Merkle sums from disk. That reads all rows, and ends at the timeout. So give a large store
  /// hours, also for Digests and for a Repair that waits.
  absl::StatusOr<Verification> NodeVerify();
  /// With `start`, the node begins to rewrite its files without what was deleted or replaced. That goes on
  /// without the caller: ask again without `start` to see whether it has ended. Fails with the compaction's
  /// error, with ABORTED if the node was restarted meanwhile, and with UNIMPLEMENTED before 0.3.0.
  absl::StatusOr<Compaction> NodeCompact(bool start);
  /// The numbers that /metrics shows.
  absl::StatusOr<NodeCounters> NodeStats();
  /// A stream for all that the node has on disk, in chunks of so many rows on average (a power of two, 16
  /// to 16,384). Not bound by the timeout.
  absl::StatusOr<std::unique_ptr<NodeBackup>> Backup(uint32_t chunk_rows);
  /// Tells the node that a complete backup of this age was stored. UNIMPLEMENTED before 0.4.0.
  absl::Status NoteBackup(std::chrono::milliseconds age);

 private:
  struct Stubs;
  /// A channel to an endpoint that answered just now.
  absl::StatusOr<std::unique_ptr<Stubs>> Reach();

  const std::vector<std::string> endpoints_;
  const std::chrono::milliseconds timeout_;
  const std::optional<TlsFiles> tls_;
};

}  // namespace sdk_v1
}  // namespace gyre
