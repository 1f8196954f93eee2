// The steps of a backup, in their order.
#include "client/backup/take/take.h"

#include <algorithm>
#include <bit>

#include "client/backup/format/names.h"
#include "client/backup/repository/publish.h"
#include "client/backup/take/earlier.h"
#include "client/backup/take/fetch_all.h"
#include "client/common/store/side_by_side.h"
#include "storage/format/backup_chunk.h"
#include "storage/time/steady_now.h"

namespace gyre::backup {
namespace {

// That of the generation before, so that its chunks can be used again, unless there are many more or fewer
// rows now.
uint32_t ChunkRows(const ClusterInfo& cluster, const Generation* latest, bool compressed) {
  constexpr uint64_t kCompressedRowsMin = 128;  // each chunk is compressed alone, and few rows repeat little
  constexpr uint64_t kChunksOfANode = 8192;     // about so many, until chunks have their largest size
  uint64_t rows = 0;
  for (const NodeStatus& node : cluster.nodes) rows = std::max(rows, node.keys);
  const uint64_t wanted =
      std::bit_ceil(std::max<uint64_t>(rows / kChunksOfANode, compressed ? kCompressedRowsMin : 1));
  const auto fits = static_cast<uint32_t>(std::clamp<uint64_t>(wanted, kChunkRowsMin, kChunkRowsMax));
  const uint32_t before = latest != nullptr ? latest->chunk_rows : fits;
  return before <= 8 * fits && fits <= 8 * before ? before : fits;
}

absl::Status CheckSameCluster(const ObjectStore& store, const History& history, const ClusterInfo& cluster) {
  const uint64_t id = OwnerOf(history);
  if (id == 0 || id == cluster.cluster_id) return absl::OkStatus();
  if (std::ranges::count(cluster.former_cluster_ids, id) > 0) {
    return absl::FailedPreconditionError(
        store.location() +
        " has a backup from before a take-over, which changed the cluster id. It can still be restored, and "
        "may hold keys that the cluster has lost: name a new directory, or add --adopt once, which keeps "
        "that backup");
  }
  return absl::FailedPreconditionError(AdoptionAdvice(store, history, cluster.cluster_id));
}

std::string AdoptionWarning(const History& history, uint64_t cluster_id) {
  if (OwnerOf(history) == 0 || OwnerOf(history) == cluster_id) {
    return "no other cluster owned this repository. Leave --adopt out of regular backups, or a copy of the "
           "job could take the repository away from this cluster";
  }
  return "the repository now belongs to this cluster, and refuses backups of cluster " +
         ToHex(OwnerOf(history)) +
         ". That cluster's generations stay until you run gyre backups prune. Its last one, generation " +
         std::to_string(history.generations.back().number) +
         ", stays until you remove it with gyre backups forget";
}

void SetRetention(const History& history, const TakeOptions& options, Generation& generation,
                  std::vector<std::string>& warnings) {
  // An owner that takes its repository back must not inherit the retention of the cluster in between.
  const Generation* last = LastOfCluster(history, generation.cluster_id);
  if (last == nullptr || last->is_old()) last = history.Latest();
  const bool had_one = last != nullptr && last->has_retention();
  const Retention before = had_one ? last->retention : Retention();
  generation.retention = options.retention.AppliedTo(before);
  generation.retention_is_given = had_one || options.retention != RetentionChange();
  const std::string longer = FlagsToLengthen(generation.retention, before);
  if (!had_one || longer.empty() ||
      options.may_shorten("This would shorten the repository's retention, which is" + longer +
                          ", and prune the generations beyond it."))
    return;
  generation.retention = LongerOf(generation.retention, before);
  warnings.push_back("the repository keeps its longer retention," + longer + ". To shorten it, add --yes");
}

std::vector<SavedKeyspace> KeyspacesOf(const std::map<std::string, FetchedNode>& nodes,
                                       const std::vector<std::string>& missing_writes) {
  std::map<uint32_t, std::vector<const KeyspaceInfo*>> told;
  for (const auto& [id, node] : nodes) {
    for (const KeyspaceInfo& keyspace : node.keyspaces) told[keyspace.id].push_back(&keyspace);
  }
  std::vector<SavedKeyspace> keyspaces;
  for (const auto& [id, by_nodes] : told) {
    // It was dropped and created again between two snapshots. The next backup has the new one.
    if (std::ranges::count(keyspaces, by_nodes.front()->name, &KeyspaceInfo::name) > 0) continue;
    SavedKeyspace& keyspace = keyspaces.emplace_back(SavedKeyspace{*by_nodes.front()});
    keyspace.whole =
        by_nodes.size() == nodes.size() && std::ranges::count(missing_writes, keyspace.name) == 0;
  }
  return keyspaces;
}

void TellMembers(Members& members, const Moment& moment) {
  const auto tell = [&](size_t i) {
    const NodeStatus& node = moment.cluster.nodes[i];
    const std::chrono::milliseconds age = absl::ToChronoMilliseconds(SteadyNow() - moment.begun);
    if (moment.nodes.contains(node.id)) members.NoteBackup(node, age);
    return absl::OkStatus();
  };
  SideBySide(moment.cluster.nodes.size(), tell).IgnoreError();
}

class Taking {
 public:
  Taking(ObjectStore& store, Members& members, const TakeOptions& options)
      : store_(store),
        members_(members),
        options_(options),
        manifest_(Manifest::Begin(store, {.manifest = RandomId()})) {}

  absl::StatusOr<TakeResult> Run(const ClusterInfo& cluster);
  // A chunk that was used again turned out to be damaged.
  bool met_damage() const { return met_damage_; }

 private:
  absl::Status Prepare(const ClusterInfo& cluster);
  absl::Status Fetch(SnapshotRounds& snapshots);
  absl::Status Finish(const SnapshotRounds& snapshots, const Lease& lease);

  ObjectStore& store_;
  Members& members_;
  const TakeOptions& options_;
  Manifest manifest_;
  ClaimOptions claim_ = {.timeout = options_.claim_timeout};
  ChunkIndex index_;
  std::map<std::string, FetchedNode> nodes_;  // by id
  PackList written_;
  bool met_damage_ = false;
  std::optional<uint64_t> nonempty_previous_;  // The number of the previous generation, if it has keys.
  TakeResult result_;
};

absl::StatusOr<TakeResult> Taking::Run(const ClusterInfo& cluster) {
  const absl::StatusOr<std::unique_ptr<Lease>> lease = Lease::Take(store_, manifest_.generation.manifest);
  if (!lease.ok()) return lease.status();
  if (absl::Status status = Prepare(cluster); !status.ok()) return status;
  SnapshotRounds snapshots(options_, cluster.cluster_id);
  if (absl::Status status = Fetch(snapshots); !status.ok()) return status;
  if (absl::Status status = Finish(snapshots, **lease); !status.ok()) return status;
  return result_;
}

absl::Status Taking::Prepare(const ClusterInfo& cluster) {
  const absl::StatusOr<History> history = ReadHistory(store_);
  if (!history.ok()) return history.status();
  if (options_.adopt) {
    claim_.adopts_from = OwnerOf(*history);
    result_.warnings.push_back(AdoptionWarning(*history, cluster.cluster_id));
  } else if (absl::Status status = CheckSameCluster(store_, *history, cluster); !status.ok()) {
    NoteRefusal(store_, *history, cluster.cluster_id).IgnoreError();
    return status;
  }
  Generation& generation = manifest_.generation;
  generation.cluster_id = cluster.cluster_id;
  generation.number = history->highest_number();
  if (!history->generations.empty()) result_.previous_ms = history->generations.back().made_at_ms;
  if (const Generation* const latest = history->Latest(); latest != nullptr && latest->keys() > 0)
    nonempty_previous_ = latest->number;
  generation.chunk_rows = ChunkRows(cluster, history->Latest(), store_.key() != nullptr);
  generation.sloppy_is_chosen = cluster.sloppy_is_chosen;
  generation.packed_apart = true;
  generation.stops_old_prunes = true;
  SetRetention(*history, options_, generation, result_.warnings);
  const absl::StatusOr<uint64_t> damaged = AddEarlierChunks(
      store_, *history, {generation.chunk_rows, options_.verify, options_.progress, generation.retention},
      index_);
  result_.damaged = damaged.value_or(0);
  return damaged.status();
}

absl::Status Taking::Fetch(SnapshotRounds& snapshots) {
  for (SnapshotRounds::Step step = snapshots.Take(SteadyNow());;) {
    absl::StatusOr<NodeStreams> streams =
        RunRound(snapshots, step, members_, manifest_.generation.chunk_rows, options_.progress);
    if (!streams.ok()) return streams.status();
    std::erase_if(nodes_, [&](const auto& node) { return !snapshots.moment().nodes.contains(node.first); });
    manifest_.generation.made_at_ms = snapshots.moment().last_ms;
    absl::StatusOr<std::vector<FetchedNode>> fetched =
        FetchAll(*std::move(streams), snapshots.moment().cluster, manifest_, index_, options_);
    if (!fetched.ok()) return fetched.status();
    std::set<std::string> broken;
    absl::Status damage;
    for (FetchedNode& node : *fetched) {
      const std::string id = node.manifest.id;
      written_.merge(node.written);
      if (absl::IsDataLoss(node.broken)) {
        damage = absl::DataLossError(std::string(node.broken.message()) +
                                     "; gyre cluster status says how its store gets rebuilt. If other "
                                     "members have its keys, take the backup --without " +
                                     id);
      }
      if (node.broken.ok()) {
        nodes_[id] = std::move(node);
      } else {
        nodes_.erase(*broken.insert(id).first);
      }
    }
    if (broken.empty() || snapshots.LeaveOut(broken)) return absl::OkStatus();
    if (!damage.ok()) return damage;
    step = snapshots.Renew(SteadyNow(), broken);
  }
}

absl::Status Taking::Finish(const SnapshotRounds& snapshots, const Lease& lease) {
  const Moment& moment = snapshots.moment();
  std::set<std::string> lossy;
  for (const auto& [id, node] : nodes_) {
    if (node.filling || !node.manifest.mismatches.empty()) lossy.insert(id);
  }
  const std::vector<std::string> missing_writes = snapshots.MayMissWrites(lossy);
  Generation& generation = manifest_.generation;
  generation.held = moment.held;
  generation.keyspaces = KeyspacesOf(nodes_, missing_writes);
  if (moment.cluster.regions.size() <= 1) {  // `n` then says it all
    for (SavedKeyspace& keyspace : generation.keyspaces) keyspace.copies.clear();
  }
  generation.left_out = {moment.left_out.begin(), moment.left_out.end()};
  for (const auto& [pack, bytes] : written_) generation.added_bytes += bytes;
  for (auto& [id, node] : nodes_) {
    for (const auto& [pack, chunks] : node.unread) result_.unread += written_.contains(pack) ? 0 : chunks;
    if (!node.manifest.mismatches.empty()) result_.mismatched.push_back(id);
    manifest_.nodes.push_back(std::move(node.manifest));
  }
  const auto count = [&](const ChunkRef& chunk) {
    ++result_.chunks;
    if (!written_.contains(chunk.pack)) ++result_.reused;
  };
  absl::StatusOr<Generation> published =
      Publish(std::move(manifest_), lease, options_.progress, count, claim_);
  met_damage_ = absl::IsDataLoss(published.status());
  if (!published.ok()) return published.status();
  result_.generation = *std::move(published);
  if (nonempty_previous_ && result_.generation.keys() == 0) {
    result_.warnings.push_back(
        "this backup has no keys, unlike the previous one. If they were lost, restore them with "
        "--generation " +
        std::to_string(*nonempty_previous_));
  }
  result_.absent_region = moment.absent_region;
  result_.wanted_hold = moment.wants_hold;
  for (const NodeStatus& node : moment.cluster.nodes) {
    if (node.member && node.given_up && !options_.without.contains(node.id))
      result_.given_up.push_back(node.id);
  }
  if (missing_writes.empty()) TellMembers(members_, moment);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<TakeResult> Take(ObjectStore& store, Members& members, const ClusterInfo& cluster,
                                TakeOptions options) {
  const absl::StatusOr<std::string> region = options.cluster.RegionIn(cluster);
  if (!region.ok()) return region.status();
  options.cluster.region = *region;
  for (;;) {
    Taking taking(store, members, options);
    absl::StatusOr<TakeResult> taken = taking.Run(cluster);
    if (!taking.met_damage() || std::exchange(options.verify, true)) return taken;
  }
}

}  // namespace gyre::backup
