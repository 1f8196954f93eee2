// Takes a backup.
#include "client/backup/take.h"

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <absl/time/clock.h>
#include <absl/time/time.h>
#include <algorithm>
#include <bit>
#include <map>
#include <memory>
#include <utility>

#include "client/admin/admin_backup.h"
#include "client/backup/directory.h"
#include "client/backup/key_count.h"
#include "client/backup/manifest.h"
#include "client/backup/marks.h"
#include "storage/format/backup_chunk.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

constexpr uint64_t kChunksOfANode = 8192;  // about so many, until chunks have their largest size
constexpr uint64_t kShowAfterChunks = 64;  // chunks

absl::Status About(const std::string& node, const absl::Status& status) {
  return absl::Status(status.code(), "node " + node + ": " + std::string(status.message()));
}

// Ranges of chunks of a size, whatever the number of rows; that of the backup before, so that its chunks can
// be used again, unless there are many more or fewer rows now.
uint32_t ChunkRows(const ClusterInfo& cluster, uint32_t before) {
  uint64_t rows = 0;
  for (const NodeStatus& node : cluster.nodes) rows = std::max(rows, node.keys);
  const uint64_t wanted = std::bit_ceil(std::max<uint64_t>(rows / kChunksOfANode, 1));
  const auto fits = static_cast<uint32_t>(std::clamp<uint64_t>(wanted, kChunkRowsMin, kChunkRowsMax));
  const bool near = before != 0 && before <= 8 * uint64_t{fits} && fits <= 8 * uint64_t{before};
  return near ? before : fits;
}

class Taking {
 public:
  Taking(const TakeOptions& options, Directory directory)
      : options_(options), directory_(std::move(directory)) {}

  absl::StatusOr<TakeResult> Run();
  // A file that was used again turned out to be damaged.
  bool met_damage() const { return met_damage_; }

 private:
  absl::Status ReadBefore();
  absl::Status CheckSameCluster(const ClusterInfo& cluster) const;
  absl::Status CheckChunks();
  bool IsTrusted(const ChunkFile& file, absl::Time manifest_written) const;
  absl::Status BeginAll(const ClusterInfo& cluster);
  std::vector<BackupChunk> AtHandFor(const std::string& node) const;
  absl::Status Fetch(NodeBackup& stream);
  absl::Status Add(BackupChunk chunk, Manifest::Node& node);
  absl::Status Publish();
  absl::Status CountAll();
  absl::Status RemoveUnused();
  void Tell(const char* doing, uint64_t done, uint64_t total) const {
    if (options_.progress) options_.progress(doing, done, total);
  }

  const TakeOptions& options_;
  Directory directory_;
  Manifest before_;  // of the backup that the directory has; without a cluster: none
  Marks marks_before_;
  absl::flat_hash_map<std::string_view, uint64_t> bytes_before_;  // of each chunk that it names
  absl::flat_hash_set<std::string> there_;  // chunks, by name: whole when this began, or written since
  absl::flat_hash_set<std::string> reused_;
  std::vector<std::unique_ptr<NodeBackup>> streams_;
  uint64_t rows_expected_ = 0;
  uint64_t rows_ = 0;
  uint64_t chunks_ = 0;
  absl::flat_hash_set<std::string> written_;
  Manifest manifest_;
  Marks marks_;
  bool met_damage_ = false;
  TakeResult result_;
};

absl::Status Taking::ReadBefore() {
  const absl::StatusOr<std::optional<std::string>> text = directory_.ReadFile(kManifestName);
  if (!text.ok()) return text.status();
  if (!*text) return absl::OkStatus();
  absl::StatusOr<Manifest> manifest = DecodeManifest(**text);
  // A damaged manifest is replaced by this backup's; its chunks can be used for what they are.
  if (absl::IsDataLoss(manifest.status())) {
    ++result_.damaged;
    return absl::OkStatus();
  }
  if (!manifest.ok()) return manifest.status();
  before_ = *std::move(manifest);
  if (options_.verify) return absl::OkStatus();
  for (const Manifest::Node& node : before_.nodes) {
    for (const Manifest::Run& run : node.runs) {
      for (const Manifest::Chunk& chunk : run.chunks) bytes_before_.emplace(chunk.name, chunk.bytes);
    }
  }
  const absl::StatusOr<std::optional<std::string>> noted = directory_.ReadFile(kMarksName);
  if (!noted.ok() || !*noted) return absl::OkStatus();
  std::optional<Marks> marks = DecodeMarks(**noted);
  if (marks && marks->manifest == IdOfManifest(**text) && marks->nodes.size() == before_.nodes.size()) {
    marks_before_ = *std::move(marks);
  }
  return absl::OkStatus();
}

// A backup replaces the one before it, which may be the last copy of what a take-over lost.
absl::Status Taking::CheckSameCluster(const ClusterInfo& cluster) const {
  if (before_.cluster_id == 0 || before_.cluster_id == cluster.cluster_id) return absl::OkStatus();
  if (std::ranges::count(cluster.former_cluster_ids, before_.cluster_id) > 0) {
    return absl::FailedPreconditionError(
        directory_.path() +
        " has a backup from before a take-over, which changed the cluster id. It can still be restored, and "
        "may hold keys that the cluster has lost: keep it, and name a new directory");
  }
  return absl::FailedPreconditionError(directory_.path() +
                                       " has a backup of another cluster; name another directory");
}

// What a manifest names was durable before it was written. Who changes a file later leaves a later time.
bool Taking::IsTrusted(const ChunkFile& file, absl::Time manifest_written) const {
  const auto named = bytes_before_.find(file.name);
  return named != bytes_before_.end() && named->second == file.bytes && file.written < manifest_written;
}

// What is used again must be what its name says: the disk may have lost some of it meanwhile, and what was
// written before a crash need not have got there whole.
absl::Status Taking::CheckChunks() {
  const absl::Time manifest_written = directory_.WrittenAt(kManifestName);
  const absl::StatusOr<std::vector<ChunkFile>> files = directory_.ListChunks();
  if (!files.ok()) return files.status();
  uint64_t checked = 0;
  for (const ChunkFile& file : *files) {
    if (++checked % kShowAfterChunks == 0) Tell("checking what is there", checked, files->size());
    const absl::Status status =
        IsTrusted(file, manifest_written) ? absl::OkStatus() : directory_.ReadChunk(file.name).status();
    if (status.ok()) {
      there_.insert(file.name);
      continue;
    }
    if (!absl::IsDataLoss(status)) return status;
    ++result_.damaged;
    if (absl::Status removed = directory_.RemoveChunk(file.name); !removed.ok()) return removed;
  }
  return absl::OkStatus();
}

// The moments of all nodes lie close to one another, for each begins before anything is fetched.
absl::Status Taking::BeginAll(const ClusterInfo& cluster) {
  for (const NodeStatus& node : cluster.nodes) {
    if (!node.member || std::ranges::find(options_.without, node.id) != options_.without.end()) continue;
    if (node.given_up) {
      result_.given_up.push_back(node.id);
      continue;
    }
    const absl::Time give_up = absl::Now() + absl::FromChrono(options_.timeout);
    for (;;) {
      auto stream = AdminClient({node.address}, options_.timeout, options_.tls).Backup(manifest_.chunk_rows);
      if (stream.ok()) {
        streams_.push_back(*std::move(stream));
        break;
      }
      // One that was killed just now may not have ended on the node.
      if (absl::IsResourceExhausted(stream.status()) && absl::Now() < give_up) {
        absl::SleepFor(absl::Milliseconds(50));
        continue;
      }
      const absl::Status status = About(node.id, stream.status());
      if (!absl::IsUnavailable(status) && !absl::IsDeadlineExceeded(status)) return status;
      return absl::UnavailableError(std::string(status.message()) +
                                    "; a backup needs all members: start it, or take the backup --without " +
                                    node.id + ", in which what only that node has is missing");
    }
    if (streams_.back()->head().cluster_id != cluster.cluster_id) {
      return About(node.id, absl::FailedPreconditionError("it belongs to another cluster"));
    }
    rows_expected_ += node.keys;
  }
  if (streams_.empty()) return absl::InvalidArgumentError("there is no member left to take a backup of");
  return absl::OkStatus();
}

absl::Status Taking::Add(BackupChunk chunk, Manifest::Node& node) {
  std::string name = ToHexDigits(chunk.sha256);
  if (!IsChunkName(name)) return absl::InternalError("it sent a chunk without a SHA-256");
  const bool there = there_.contains(name);
  if (chunk.known && !there) return absl::InternalError("it left out a chunk that it was not told of");
  if (!chunk.known) {
    if (Sha256(chunk.content) != chunk.sha256 || chunk.content.size() != chunk.bytes) {
      return absl::DataLossError("a chunk changed on its way; take the backup again");
    }
    if (!there) {
      if (absl::Status status = directory_.WriteChunk(name, chunk.content); !status.ok()) return status;
      there_.insert(name);
      written_.insert(name);
    }
  }
  if (!written_.contains(name)) reused_.insert(name);
  if (chunk.unread && bytes_before_.contains(name) && !written_.contains(name)) ++result_.unread;
  if (chunk.mark) marks_.nodes.back().push_back(*std::move(chunk.mark));
  if (node.runs.empty() || node.runs.back().hints_for != chunk.hints_for) {
    node.runs.push_back({.hints_for = chunk.hints_for, .chunks = {}});
  }
  rows_ += chunk.rows;
  node.runs.back().chunks.push_back({.name = std::move(name), .rows = chunk.rows, .bytes = chunk.bytes});
  if (++chunks_ % kShowAfterChunks == 0) Tell("fetching rows", rows_, std::max(rows_, rows_expected_));
  return absl::OkStatus();
}

// The chunks that the node need not read if its rows are the same, in the order of rows: its own of the
// backup before, and those that other nodes have just sent. So most ranges are read from one replica only.
std::vector<BackupChunk> Taking::AtHandFor(const std::string& node) const {
  std::map<std::pair<uint32_t, uint64_t>, BackupChunk> at_hand;  // by keyspace and first token
  const auto add = [&](const Manifest::Node& of, const NodeMarks& marks) {
    if (of.runs.empty() || !of.runs[0].hints_for.empty() || of.runs[0].chunks.size() != marks.size()) return;
    for (size_t at = 0; at < marks.size(); ++at) {
      const Manifest::Chunk& chunk = of.runs[0].chunks[at];
      BackupChunk known;
      if (marks[at].sum.empty() || !there_.contains(chunk.name) || !FromHexDigits(chunk.name, known.sha256))
        continue;
      known.rows = chunk.rows;
      known.bytes = chunk.bytes;
      known.mark = marks[at];
      // Another node's chunk may begin with the same row and hold other ones. So it takes the place of the
      // node's own only if it has changed since the backup before.
      const std::pair place(marks[at].keyspace, marks[at].first);
      if (!at_hand.contains(place) || !bytes_before_.contains(chunk.name)) at_hand[place] = std::move(known);
    }
  };
  for (size_t i = 0; i < marks_before_.nodes.size() && manifest_.chunk_rows == before_.chunk_rows; ++i) {
    if (before_.nodes[i].id == node) add(before_.nodes[i], marks_before_.nodes[i]);
  }
  for (size_t i = 0; i < manifest_.nodes.size() && !options_.verify; ++i)
    add(manifest_.nodes[i], marks_.nodes[i]);
  std::vector<BackupChunk> chunks;
  chunks.reserve(at_hand.size());
  for (auto& [place, chunk] : at_hand) chunks.push_back(std::move(chunk));
  return chunks;
}

absl::Status Taking::Fetch(NodeBackup& stream) {
  const BackupHead& head = stream.head();
  for (const KeyspaceInfo& keyspace : head.keyspaces) {
    const auto same = [&](const KeyspaceInfo& other) { return other.id == keyspace.id; };
    if (std::ranges::none_of(manifest_.keyspaces, same)) manifest_.keyspaces.push_back(keyspace);
  }
  Manifest::Node node = {.id = head.node,
                         .stable_cut = head.stable_cut,
                         .complete = head.complete,
                         .runs = {},
                         .cut_of_all = head.cut_of_all};
  std::vector<std::string> known;
  known.reserve(there_.size());
  for (const std::string& name : there_) {
    std::string sha256;
    if (FromHexDigits(name, sha256)) known.push_back(std::move(sha256));
  }
  marks_.nodes.emplace_back();
  absl::Status status = stream.SkipKnown(known);
  if (status.ok()) status = stream.SkipUnchanged(AtHandFor(head.node));
  if (!status.ok()) return About(head.node, status);
  for (;;) {
    BackupChunk chunk;
    const absl::StatusOr<bool> more = stream.Next(chunk);
    if (!more.ok()) return About(head.node, more.status());
    if (!*more) break;
    if (status = Add(std::move(chunk), node); !status.ok()) return About(head.node, status);
  }
  for (BackupMark& mark : marks_.nodes.back()) {
    if (stream.IsVoid(mark)) mark.sum.clear();  // so the other replicas read these rows themselves
  }
  if (stream.mismatched()) result_.mismatched.push_back(head.node);
  manifest_.nodes.push_back(std::move(node));
  return absl::OkStatus();
}

absl::Status Taking::CountAll() {
  const auto now_ms = static_cast<uint64_t>(absl::ToUnixMillis(absl::Now()));
  absl::StatusOr<CountedKeys> counted =
      CountKeys(directory_, manifest_, marks_.nodes, marks_before_.counts, now_ms,
                [this](uint64_t done, uint64_t total) { Tell("reading it back", done, total); });
  met_damage_ = absl::IsDataLoss(counted.status());
  if (!counted.ok()) return counted.status();
  result_.keys = counted->keys;
  marks_.counts = std::move(counted->counts);
  return absl::OkStatus();
}

// From here on this is the backup that the directory has.
absl::Status Taking::Publish() {
  std::ranges::sort(manifest_.keyspaces, {}, &KeyspaceInfo::id);
  if (absl::Status status = directory_.Sync(); !status.ok()) return status;
  const std::string text = EncodeManifest(manifest_);
  if (absl::Status status = directory_.WriteFile(kManifestName, text); !status.ok()) return status;
  marks_.manifest = IdOfManifest(text);
  // The backup is complete without them: the next one then reads everything.
  directory_.WriteFile(kMarksName, EncodeMarks(marks_)).IgnoreError();
  return absl::OkStatus();
}

absl::Status Taking::RemoveUnused() {
  for (const Manifest::Node& node : manifest_.nodes) {
    for (const Manifest::Run& run : node.runs) {
      for (const Manifest::Chunk& chunk : run.chunks) there_.erase(chunk.name);
    }
  }
  for (const std::string& name : there_) {
    if (absl::Status status = directory_.RemoveChunk(name); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::StatusOr<TakeResult> Taking::Run() {
  absl::StatusOr<ClusterInfo> cluster =
      AdminClient(options_.endpoints, options_.timeout, options_.tls).ClusterStatus();
  if (!cluster.ok()) return cluster.status();
  if (cluster->cluster_id == 0) return absl::UnavailableError("the cluster has not formed yet");
  for (const std::string& id : options_.without) {
    const auto is = [&](const NodeStatus& node) { return node.member && node.id == id; };
    if (std::ranges::none_of(cluster->nodes, is)) {
      return absl::InvalidArgumentError("--without " + id + ": there is no such member");
    }
  }
  for (const NodeStatus& node : cluster->nodes) {
    if (!node.closed || node.given_up || std::ranges::count(options_.without, node.id) > 0) continue;
    return absl::FailedPreconditionError("node " + node.id +
                                         " is closed: linearizable keys may lack writes that the last backup "
                                         "has. Keep that one, and see gyre cluster accept-loss");
  }
  absl::Status status = ReadBefore();
  if (status.ok()) status = CheckSameCluster(*cluster);
  if (status.ok()) status = CheckChunks();
  if (!status.ok()) return status;
  manifest_.cluster_id = cluster->cluster_id;
  manifest_.chunk_rows = ChunkRows(*cluster, before_.chunk_rows);
  manifest_.made_at_ms = static_cast<uint64_t>(absl::ToUnixMillis(absl::Now()));
  if (status = BeginAll(*cluster); !status.ok()) return status;
  for (std::unique_ptr<NodeBackup>& stream : streams_) {
    if (status = Fetch(*stream); !status.ok()) return status;
    stream.reset();  // the node need not keep that moment any more
  }
  if (status = CountAll(); !status.ok()) return status;
  if (status = Publish(); !status.ok()) return status;
  if (status = RemoveUnused(); !status.ok()) return status;
  const Totals totals = TotalsOf(manifest_);
  result_.nodes = manifest_.nodes.size();
  result_.files = totals.files;
  result_.bytes = totals.bytes;
  result_.reused = reused_.size();
  return result_;
}

}  // namespace

absl::StatusOr<TakeResult> Take(const TakeOptions& options) {
  TakeOptions with = options;
  for (;;) {
    absl::StatusOr<Directory> directory = Directory::Open(options.directory, /*create=*/true);
    if (!directory.ok()) return directory.status();
    Taking taking(with, *std::move(directory));
    absl::StatusOr<TakeResult> taken = taking.Run();
    if (!taking.met_damage() || std::exchange(with.verify, true)) return taken;
  }
}

}  // namespace gyre::backup
