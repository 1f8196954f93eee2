// The rows of a backup: a merge of sorted runs.
#include "client/backup/merged_rows.h"

#include <absl/container/inlined_vector.h>
#include <algorithm>
#include <set>
#include <utility>

#include "storage/format/register_codec.h"
#include "storage/format/row_key.h"

namespace gyre::backup {
namespace {

constexpr size_t kKeyBytesShown = 100;
constexpr size_t kLoadedMax = 4096;  // names of chunks that may still be loaded

ConflictRule RuleOf(const KeyspaceInfo& keyspace) {
  return keyspace.conflict == "last-write-wins" ? ConflictRule::kLastWriteWins : ConflictRule::kSiblings;
}

// Of a chunk that is not there, as a backup's own loss.
absl::Status Missing(const Manifest::Chunk& chunk, const absl::Status& status) {
  if (!absl::IsNotFound(status)) return status;
  return absl::DataLossError("the chunk " + chunk.name +
                             " of the backup is missing: " + std::string(status.message()));
}

}  // namespace

absl::StatusOr<std::string> ReadChunk(const Directory& directory, const Manifest::Chunk& chunk) {
  absl::StatusOr<std::string> content = directory.ReadChunk(chunk.name);
  if (!content.ok()) return Missing(chunk, content.status());
  if (content->size() != chunk.bytes) {
    return absl::DataLossError("the chunk " + chunk.name + " of the backup has " +
                               std::to_string(content->size()) + " bytes, and its manifest says " +
                               std::to_string(chunk.bytes));
  }
  return content;
}

MergedRows::MergedRows(const Directory& directory, const Manifest& manifest, Differs differs)
    : directory_(directory), manifest_(manifest), differs_(std::move(differs)) {
  for (const KeyspaceInfo& keyspace : manifest.keyspaces) keyspaces_[keyspace.id] = &keyspace;
  for (size_t place = 0; place < manifest.nodes.size(); ++place) {
    const Manifest::Node& node = manifest.nodes[place];
    auto& complete = complete_.emplace_back();
    for (const BackupRange& range : node.complete) {
      std::vector<Span>& spans = complete[range.keyspace];
      if (range.begin < range.end) {
        spans.push_back({range.begin + 1, range.end});
        continue;
      }
      spans.push_back({0, range.end});
      if (range.begin != UINT64_MAX) spans.push_back({range.begin + 1, UINT64_MAX});
    }
    for (auto& [keyspace, spans] : complete) std::ranges::sort(spans, {}, &Span::first);
    for (const Manifest::Run& run : node.runs) {
      sources_.push_back({.node = &node, .place = place, .run = &run});
    }
  }
}

absl::StatusOr<std::shared_ptr<const MergedRows::Loaded>> MergedRows::Load(const Manifest::Chunk& chunk) {
  if (std::shared_ptr<const Loaded> held = loaded_[chunk.name].lock()) return held;
  if (loaded_.size() > kLoadedMax) {
    absl::erase_if(loaded_,
                   [&](const auto& entry) { return entry.first != chunk.name && entry.second.expired(); });
  }
  absl::StatusOr<std::string> content = ReadChunk(directory_, chunk);
  if (!content.ok()) return content.status();
  auto loaded = std::make_shared<Loaded>();
  loaded->content = *std::move(content);
  absl::StatusOr<std::vector<ChunkRow>> rows = DecodeChunk(loaded->content);
  if (!rows.ok()) {
    return absl::Status(rows.status().code(), chunk.name + ": " + std::string(rows.status().message()));
  }
  if (rows->size() != chunk.rows) {
    return absl::DataLossError("the chunk " + chunk.name + " of the backup has " +
                               std::to_string(rows->size()) + " rows, and its manifest says " +
                               std::to_string(chunk.rows));
  }
  loaded->rows = *std::move(rows);
  loaded_[chunk.name] = loaded;
  return loaded;
}

// To the next row of the source, which comes after the one before.
absl::Status MergedRows::Advance(Source& source) {
  const std::shared_ptr<const Loaded> before = source.chunk;
  const std::string_view last = before ? source.row_key() : std::string_view();
  if (before && ++source.at < before->rows.size()) return absl::OkStatus();
  source.chunk = nullptr;
  source.at = 0;
  if (source.next_chunk == source.run->chunks.size()) return absl::OkStatus();
  const Manifest::Chunk& chunk = source.run->chunks[source.next_chunk++];
  absl::StatusOr<std::shared_ptr<const Loaded>> loaded = Load(chunk);
  if (!loaded.ok()) return loaded.status();
  source.chunk = *std::move(loaded);
  if (source.row_key() <= last) {
    return absl::DataLossError("the chunk " + chunk.name +
                               " of the backup is not in its place: the rows of node " + source.node->id +
                               " are not in order");
  }
  return absl::OkStatus();
}

absl::Status MergedRows::Begin() {
  for (size_t i = 0; i < sources_.size(); ++i) {
    if (absl::Status status = Advance(sources_[i]); !status.ok()) return status;
    if (sources_[i].chunk) heap_.push_back(i);
  }
  std::ranges::make_heap(
      heap_, [this](size_t a, size_t b) { return sources_[a].row_key() > sources_[b].row_key(); });
  begun_ = true;
  return absl::OkStatus();
}

bool MergedRows::IsComplete(size_t node, uint32_t keyspace, uint64_t token) const {
  const auto spans = complete_[node].find(keyspace);
  if (spans == complete_[node].end()) return false;
  const auto behind = std::ranges::upper_bound(spans->second, token, {}, &Span::first);
  return behind != spans->second.begin() && std::prev(behind)->last >= token;
}

// Whether all sources of same_ hold the same, and all nodes that should have the row are among them.
bool MergedRows::AllAgree(uint32_t keyspace, uint64_t token) const {
  const auto record_of = [this](size_t i) { return sources_[i].chunk->rows[sources_[i].at].record; };
  const std::string_view first = record_of(same_.front());
  if (std::ranges::any_of(same_, [&](size_t i) { return record_of(i) != first; })) return false;
  for (size_t node = 0; node < manifest_.nodes.size(); ++node) {
    const auto is_its = [&](size_t i) {
      return sources_[i].place == node && sources_[i].run->hints_for.empty();
    };
    if (std::ranges::none_of(same_, is_its) && IsComplete(node, keyspace, token)) return false;
  }
  return true;
}

// A node erases tombstones only below its cut of all. So a full replica whose cut has reached the cut of all
// of each other one is *current*: it has seen every delete that they have forgotten. 0 without full replicas.
uint64_t MergedRows::LowestCurrentCut(uint32_t keyspace, uint64_t token) const {
  absl::InlinedVector<uint64_t, 8> cuts;
  uint64_t forgotten = 0;
  for (size_t place = 0; place < manifest_.nodes.size(); ++place) {
    if (!IsComplete(place, keyspace, token)) continue;
    const Manifest::Node& node = manifest_.nodes[place];
    cuts.push_back(node.stable_cut);
    forgotten = std::max(forgotten, std::min(node.stable_cut, node.cut_of_all.value_or(UINT64_MAX)));
  }
  std::ranges::sort(cuts);
  return cuts.empty() ? 0 : *std::ranges::lower_bound(cuts, forgotten);
}

// Current replicas merge by version vectors alone: if one lacks a value that another has, it has lost it.
// Any other source loses an old value only if all current replicas lack it. One's word is not enough, because
// that source's vector would then cover the value, and erase it in the merge with the others.
absl::StatusOr<RecordBytes> MergedRows::MergeNext(const KeyspaceInfo& keyspace, uint64_t token) const {
  CutRecord current = {EmptyRecord(), LowestCurrentCut(keyspace.id, token)};
  CutRecord behind;
  for (const size_t i : same_) {
    const Source& source = sources_[i];
    const bool full = source.run->hints_for.empty() && IsComplete(source.place, keyspace.id, token);
    RecordBytes& merged = full && source.node->stable_cut >= current.cut ? current.record : behind.record;
    const std::string_view record = source.chunk->rows[source.at].record;
    if (merged != nullptr && *merged == record) continue;
    absl::StatusOr<RecordBytes> next = std::make_shared<const std::string>(record);
    if (merged != nullptr && !IsEmptyRecord(merged)) next = MergeBytes(merged, *next, RuleOf(keyspace));
    if (!next.ok()) return next.status();
    merged = *std::move(next);
  }
  const absl::StatusOr<CutRecord> both = MergeAtCuts(current, behind, RuleOf(keyspace));
  if (!both.ok()) return both.status();
  return both->record;
}

absl::StatusOr<bool> MergedRows::Next(MergedRow& row) {
  if (!begun_) {
    if (absl::Status status = Begin(); !status.ok()) return status;
  }
  const auto later = [this](size_t a, size_t b) { return sources_[a].row_key() > sources_[b].row_key(); };
  while (!heap_.empty()) {
    row.row_key = std::string(sources_[heap_.front()].row_key());
    same_.clear();
    while (!heap_.empty() && sources_[heap_.front()].row_key() == row.row_key) {
      std::ranges::pop_heap(heap_, later);
      same_.push_back(heap_.back());
      heap_.pop_back();
    }
    rows_read_ += same_.size();
    RowKeyParts parts;
    const bool whole = ParseRowKey(row.row_key, parts);
    const auto keyspace = whole ? keyspaces_.find(parts.keyspace) : keyspaces_.end();
    absl::StatusOr<RecordBytes> merged = RecordBytes();
    if (keyspace != keyspaces_.end()) merged = MergeNext(*keyspace->second, parts.token);
    if (differs_ && whole && !AllAgree(parts.keyspace, parts.token)) differs_(row.row_key);
    absl::StatusOr<Record> record = Record{};
    if (!merged.ok()) {
      record = merged.status();
    } else if (*merged != nullptr && !IsEmptyRecord(*merged)) {
      record = DecodeRecord(**merged);
      if (record.ok() && keyspace->second->conflict == "linearizable") record = ShownRecord(*record);
    }
    row.key = std::string(parts.key);
    if (!record.ok()) {
      return absl::Status(record.status().code(), "key \"" + row.key.substr(0, kKeyBytesShown) +
                                                      "\" of keyspace " + keyspace->second->name + ": " +
                                                      std::string(record.status().message()));
    }
    for (const size_t i : same_) {
      if (absl::Status status = Advance(sources_[i]); !status.ok()) return status;
      if (!sources_[i].chunk) continue;
      heap_.push_back(i);
      std::ranges::push_heap(heap_, later);
    }
    if (record->empty()) continue;  // of a keyspace that was dropped meanwhile, or nothing is left
    row.keyspace = keyspace->second;
    row.record = *std::move(record);
    return true;
  }
  return false;
}

absl::Status VerifyChunks(const Directory& directory, const Manifest& manifest,
                          const std::function<void(std::string_view content)>& visit) {
  std::set<std::string_view> seen;
  for (const Manifest::Node& node : manifest.nodes) {
    for (const Manifest::Run& run : node.runs) {
      for (const Manifest::Chunk& chunk : run.chunks) {
        if (!seen.insert(chunk.name).second) continue;
        const absl::StatusOr<std::string> content = ReadChunk(directory, chunk);
        if (!content.ok()) return content.status();
        visit(*content);
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace gyre::backup
