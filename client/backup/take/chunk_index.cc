// One row for each chunk and sum.
#include "client/backup/take/chunk_index.h"

#include "storage/format/row_key.h"

namespace gyre::backup {
namespace {

constexpr size_t kOfferedMax = size_t{1} << 21;  // marks, and twice as many hashes (proto/admin.proto)
constexpr char kBySha256[] = "SELECT chunk FROM chunks WHERE sha256 = ? LIMIT 1";

std::string SortKeyOf(const Position& position) { return RowKeyFloor(position.keyspace, position.token); }

}  // namespace

ChunkIndex::ChunkIndex()
    : table_(
          "CREATE TABLE chunks(sha256, sum, first, nodes, is_new, chunk, UNIQUE(sha256, sum));"
          "CREATE INDEX by_first ON chunks(first)") {}

// Nodes share bits in a large cluster. A wrong guess only makes a node read a chunk.
int64_t ChunkIndex::BitOf(const std::string& node) {
  return int64_t{1} << nodes_.try_emplace(node, nodes_.size()).first->second % 63;
}

absl::Status ChunkIndex::Insert(const ChunkRef& chunk, int64_t nodes, From from) {
  if (!chunk.mark.sum.empty()) {
    // It was added without its sum when it arrived. Its id may be in an offer by now, and has to stay.
    absl::Status status =
        table_.Run("UPDATE OR IGNORE chunks SET sum = ?, chunk = ? WHERE sha256 = ? AND sum = x''",
                   {chunk.mark.sum, EncodePage({&chunk, 1}), chunk.sha256});
    if (!status.ok()) return status;
  }
  return table_.Run(
      "INSERT INTO chunks VALUES(?, ?, ?, ?, ?, ?) ON CONFLICT DO UPDATE SET nodes = nodes | ?4",
      {chunk.sha256, chunk.mark.sum, SortKeyOf(chunk.stretch().first), nodes,
       int64_t{from == From::kThisBackup}, EncodePage({&chunk, 1})});
}

absl::StatusOr<ChunkRef> ChunkIndex::Select(const char* sql, Scratch::Arguments key) {
  std::optional<std::vector<ChunkRef>> found;
  absl::Status status = table_.Run(sql, key, [&](Scratch::Row row) { found = DecodePage(row.Bytes(0)); });
  if (!status.ok()) return status;
  if (!found) return absl::NotFoundError("a node has left out a chunk that the backup does not have");
  return std::move(found->front());
}

absl::Status ChunkIndex::Add(const ChunkRef& chunk, const std::string& node, From from) {
  const absl::MutexLock lock(&mutex_);
  return Insert(chunk, BitOf(node), from);
}

absl::StatusOr<ChunkRef> ChunkIndex::FindOrAdd(const ChunkRef& chunk) {
  const absl::MutexLock lock(&mutex_);
  absl::StatusOr<ChunkRef> found = Select(kBySha256, {chunk.sha256});
  if (!absl::IsNotFound(found.status())) return found;
  if (absl::Status status = Insert(chunk, 0, From::kThisBackup); !status.ok()) return status;
  return chunk;
}

absl::StatusOr<ChunkRef> ChunkIndex::Find(std::string_view sha256) {
  const absl::MutexLock lock(&mutex_);
  return Select(kBySha256, {sha256});
}

absl::StatusOr<ChunkRef> ChunkIndex::Get(Id id) {
  const absl::MutexLock lock(&mutex_);
  return Select("SELECT chunk FROM chunks WHERE rowid = ?", {id});
}

// Another node's chunk may begin with the same row and hold other ones. So it comes before the node's own
// only if it is new.
absl::StatusOr<ChunkIndex::Offer> ChunkIndex::OfferFor(const std::string& node,
                                                       std::span<const Stretch> rows) {
  Offer offer;
  std::string last_marked;
  const auto add = [&](Scratch::Row row) {
    if (offer.known.size() < 2 * kOfferedMax) offer.known.push_back(row.Number(0));
    if (row.Bytes(2).empty() || row.Bytes(1) == last_marked || offer.marked.size() == kOfferedMax) return;
    last_marked = row.Bytes(1);
    offer.marked.push_back(row.Number(0));
  };
  for (const Stretch& stretch : rows) {
    const absl::MutexLock lock(&mutex_);
    absl::Status status = table_.Run(
        "SELECT rowid, first, sum FROM chunks WHERE first BETWEEN ? AND ? "
        "ORDER BY first, is_new DESC, nodes & ? DESC, rowid DESC",
        {SortKeyOf(stretch.first), SortKeyOf(stretch.last), BitOf(node)}, add);
    if (!status.ok()) return status;
  }
  return offer;
}

}  // namespace gyre::backup
