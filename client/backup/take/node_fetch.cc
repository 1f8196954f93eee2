// Tells the node what is at hand, and stores what it sends.
#include "client/backup/take/node_fetch.h"

#include <algorithm>

#include "client/backup/encryption/sealed.h"
#include "client/backup/format/chunk_content.h"
#include "client/backup/take/earlier.h"
#include "client/backup/take/pack_writer.h"
#include "client/backup/take/silence_watch.h"
#include "client/backup/take/snapshots.h"

namespace gyre::backup {
namespace {

class NodeFetch {
 public:
  NodeFetch(const FetchInto& into, NodeBackup& stream) : into_(into), stream_(stream), head_(stream.head()) {}

  absl::StatusOr<FetchedNode> Run(std::span<const Stretch> rows) {
    absl::Status status = Offer(rows);
    if (status.ok()) status = Receive();
    // Also of a broken stream, because other nodes may have been told of its chunks.
    if (status.ok() || !result_.broken.ok()) status = packs_.Finish();
    if (status.ok()) status = pages_.Flush();
    if (status.ok() && result_.broken.ok()) status = ShareSums();
    if (!status.ok()) return status;
    result_.written = packs_.written();
    return std::move(result_);
  }

 private:
  absl::Status OfStream(const absl::Status& status) {
    if (MeansAway(status) || absl::IsDataLoss(status)) result_.broken = AboutNode(head_.node, status);
    return AboutNode(head_.node, status);
  }

  template <typename Field>
  absl::Status Send(std::span<const ChunkIndex::Id> ids, Field ChunkRef::* field,
                    absl::Status (NodeBackup::*skip)(std::span<const Field>)) {
    std::vector<Field> fields;
    for (const ChunkIndex::Id& id : ids) {
      const absl::StatusOr<ChunkRef> chunk = into_.index.Get(id);
      if (!chunk.ok()) return chunk.status();
      fields.push_back(*chunk.*field);
      if (fields.size() < NodeBackup::kSkippedAtOnceMax && &id != &ids.back()) continue;
      if (absl::Status status = (stream_.*skip)(std::exchange(fields, {})); !status.ok())
        return OfStream(status);
    }
    return absl::OkStatus();
  }

  absl::Status Offer(std::span<const Stretch> rows) {
    absl::StatusOr<ChunkIndex::Offer> offer = into_.index.OfferFor(head_.node, rows);
    if (!offer.ok()) return offer.status();
    marked_ = std::move(offer->marked);
    absl::Status status = Send(offer->known, &ChunkRef::sha256, &NodeBackup::SkipKnown);
    return status.ok() ? Send(marked_, &ChunkRef::mark, &NodeBackup::SkipUnchanged) : status;
  }

  absl::Status Receive() {
    SilenceWatch watch(into_.silence_max, [this] { stream_.Cancel(); });
    for (BackupChunk sent;; watch.Heard()) {
      const absl::StatusOr<bool> more = stream_.Next(sent);
      if (!more.ok() || !*more) return OfStream(more.status());
      absl::StatusOr<ChunkRef> chunk =
          sent.unchanged ? into_.index.Get(marked_[*sent.unchanged]) : Store(sent);
      if (!chunk.ok()) return chunk.status();
      if (sent.unchanged) {
        ++result_.unread[chunk->pack];
      } else {
        chunk->mark.next = sent.mark ? sent.mark->next : std::nullopt;
        chunk->mark.sum = sent.mark && sent.mark->first == chunk->mark.first ? sent.mark->sum : "";
      }
      if (!into_.on_chunk(chunk->rows)) return absl::CancelledError();
      if (absl::Status status = pages_.Add(sent.hints_for, *std::move(chunk)); !status.ok()) return status;
    }
  }

  absl::StatusOr<ChunkRef> Store(const BackupChunk& sent) {
    if (sent.content.empty()) return into_.index.Find(sent.sha256);
    absl::StatusOr<ChunkRef> chunk =
        DescribeChunk(sent.content, head_.keyspaces, into_.manifest.generation.made_at_ms);
    if (chunk.ok() && chunk->sha256 != sent.sha256)
      chunk = absl::DataLossError("a chunk was corrupted in transit; take the backup again");
    if (!chunk.ok()) return AboutNode(head_.node, chunk.status());
    const SecretKey* const key = into_.manifest.store->key();
    const std::string sealed = key != nullptr ? SealChunk(*key, sent.content, *chunk) : "";
    if (absl::Status status = packs_.SwitchTo(chunk->mark.keyspace); !status.ok()) return status;
    chunk->pack = packs_.pack();
    chunk->offset = packs_.offset();
    absl::StatusOr<ChunkRef> stored = into_.index.FindOrAdd(*chunk);
    if (!stored.ok() || *stored != *chunk) return stored;
    if (absl::Status status = packs_.Append(key != nullptr ? sealed : sent.content); !status.ok())
      return status;
    return chunk;
  }

  // Only at the end of the stream is it known which sums are void.
  absl::Status ShareSums() {
    for (const BackupMismatch& each : stream_.mismatches())
      result_.manifest.mismatches.push_back({{each.keyspace, each.first}, {each.keyspace, each.last}});
    if (!into_.shares_sums) return absl::OkStatus();
    Manifest so_far = into_.manifest;  // it has no keyspaces yet, so a reader would skip all pages
    for (const KeyspaceInfo& keyspace : head_.keyspaces) so_far.generation.keyspaces.push_back({keyspace});
    return ForChunksOf(so_far, result_.manifest, StopAtDamage, [&](const ChunkRef& chunk) {
      return into_.index.Add(chunk, head_.node, ChunkIndex::From::kThisBackup);
    });
  }

  const FetchInto& into_;
  NodeBackup& stream_;
  const BackupHead& head_;
  FetchedNode result_ = {.filling = head_.filling,
                         .manifest = {.id = head_.node,
                                      .stable_cut = Timestamp(head_.stable_cut),
                                      .cut_of_all = Timestamp(head_.cut_of_all),
                                      .complete = head_.complete},
                         .keyspaces = head_.keyspaces};
  std::vector<ChunkIndex::Id> marked_;
  PackWriter packs_{*into_.manifest.store};
  RunWriter pages_{result_.manifest, *into_.manifest.store, into_.manifest.generation.manifest};
};

}  // namespace

absl::StatusOr<FetchedNode> FetchNode(const FetchInto& into, NodeBackup& stream,
                                      std::span<const Stretch> rows) {
  return NodeFetch(into, stream).Run(rows);
}

}  // namespace gyre::backup
