// A merge of sorted runs.
#include "client/backup/repository/merged_rows.h"

#include <algorithm>
#include <utility>

#include "client/backup/format/chunk_content.h"
#include "storage/format/row_key.h"

namespace gyre::backup {
namespace {

constexpr size_t kKeyBytesShown = 100;

constexpr auto kComesLater = [](const auto* a, const auto* b) {
  const int order = a->row_key().compare(b->row_key());
  return order != 0 ? order > 0 : a->loaded && !b->loaded;
};

ConflictRule RuleOf(const KeyspaceInfo& keyspace) {
  return keyspace.conflict == "last-write-wins" ? ConflictRule::kLastWriteWins : ConflictRule::kSiblings;
}

}  // namespace

MergedRows::MergedRows(const Manifest& manifest, OnDamage on_damage, TakesWhole takes_whole)
    : manifest_(manifest),
      on_damage_(std::move(on_damage)),
      takes_whole_(std::move(takes_whole)),
      cache_(*manifest.store),
      current_(manifest.nodes) {
  for (size_t node = 0; node < manifest.nodes.size(); ++node) {
    for (const NodeManifest::Run& run : manifest.nodes[node].runs)
      sources_.push_back({.node = node, .hints = !run.hints_for.empty(), .run = {manifest, run}});
  }
}

absl::StatusOr<bool> MergedRows::Next(MergedRow& row) {
  absl::Status status;
  while (status.ok() && begun_ < sources_.size()) status = NextChunk(sources_[begun_++]);
  row.record = {};
  while (status.ok() && row.record.empty() && !heap_.empty()) {
    PopLowest();
    current_.MoveTo(PositionOf(lowest_.front()->row_key()));
    status = lowest_.front()->loaded ? MergeRow(row) : BeginChunks();
  }
  if (!status.ok()) return status;
  return !row.record.empty();
}

void MergedRows::Push(Source& source) {
  heap_.push_back(&source);
  std::ranges::push_heap(heap_, kComesLater);
}

void MergedRows::PopLowest() {
  lowest_.clear();
  do {
    std::ranges::pop_heap(heap_, kComesLater);
    lowest_.push_back(heap_.back());
    heap_.pop_back();
  } while (!heap_.empty() && !kComesLater(heap_.front(), lowest_.front()));
}

// A row that cannot be read must not count as one that its node has deleted.
OnDamage MergedRows::OnDamageOf(const Source& source) {
  return [this, &source](const absl::Status& why, const Stretch& rows) {
    if (!source.hints) current_.Doubt(source.node, rows.last);
    return on_damage_(why, rows);
  };
}

absl::Status MergedRows::NextChunk(Source& source) {
  source.loaded = nullptr;
  source.at = 0;
  absl::Status status = source.run.Advance(OnDamageOf(source));
  if (!status.ok() || source.run.ahead().empty()) return status;
  source.floor = RowKeyFloor(source.chunk().mark.keyspace, source.chunk().mark.first);
  Push(source);
  return status;
}

absl::Status MergedRows::Load(Source& source) {
  // Where most chunks are taken whole, reading ahead would be a waste.
  std::span<const ChunkRef> ahead = source.run.ahead();
  if (takes_whole_) ahead = ahead.first(std::min(ahead.size(), 1 + source.loaded_in_a_row++ / 2));
  ChunkCache::Loaded loaded = cache_.Load(ahead);
  if (loaded.ok() && (*loaded)->rows.front().row_key <= last_)
    loaded = absl::DataLossError("the rows of node " + manifest_.nodes[source.node].id + " are not in order");
  if (!loaded.ok()) {
    absl::Status status = Passing(OnDamageOf(source), loaded.status(), source.chunk().stretch());
    return status.ok() ? NextChunk(source) : status;
  }
  source.loaded = *std::move(loaded);
  Push(source);
  return absl::OkStatus();
}

absl::Status MergedRows::BeginChunks() {
  const ChunkRef& chunk = lowest_.front()->chunk();
  const Position last = chunk.stretch().last;
  const bool alone = heap_.empty() || last < PositionOf(heap_.front()->row_key());
  const auto has_it = [&](const Source* source) { return source->chunk().sha256 == chunk.sha256; };
  const bool taken = takes_whole_ && alone && std::ranges::all_of(lowest_, has_it) &&
                     last <= current_.good_until() && NoCutApplies() && takes_whole_(chunk);
  if (taken) rows_read_ += chunk.rows * lowest_.size();
  for (Source* const source : lowest_) {
    if (taken) source->loaded_in_a_row = 0;
    if (absl::Status status = taken ? NextChunk(*source) : Load(*source); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status MergedRows::MergeRow(MergedRow& row) {
  row.row_key = last_ = lowest_.front()->row_key();
  row.key.assign(row.row_key, kRowKeyPrefixBytes);
  const Position position = PositionOf(row.row_key);
  row.keyspace = manifest_.generation.Keyspace(position.keyspace);
  rows_read_ += lowest_.size();
  absl::Status status;
  if (absl::StatusOr<Record> record = MergeRecords(*row.keyspace); record.ok()) {
    row.record = *std::move(record);
  } else {
    const std::string what = "key \"" + row.key.substr(0, kKeyBytesShown) + "\" of keyspace " +
                             row.keyspace->name + ": " + std::string(record.status().message());
    status = Passing(on_damage_, {record.status().code(), what}, {position, position});
  }
  for (Source* const source : lowest_) {
    if (++source->at < source->loaded->rows.size()) {
      Push(*source);
    } else {
      status.Update(NextChunk(*source));
    }
  }
  return status;
}

// Whether a record that all of lowest_ hold stays as it is.
bool MergedRows::NoCutApplies() const {
  return current_.cut().is_zero() ||
         std::ranges::any_of(lowest_, [&](const Source* each) { return IsCurrent(*each); });
}

// Current replicas merge by version vectors alone: if one lacks a value that another has, it has lost it.
// Any other source loses an old value only if all current replicas lack it. One's word is not enough, because
// that source's vector would then cover the value, and erase it in the merge with the others.
absl::StatusOr<Record> MergedRows::MergeRecords(const KeyspaceInfo& keyspace) const {
  const std::string_view first = lowest_.front()->record();
  if (NoCutApplies() &&
      std::ranges::all_of(lowest_, [&](const Source* each) { return each->record() == first; }))
    return RecordForClients(keyspace, first);
  CutRecord current = {EmptyRecord(), current_.cut()};
  CutRecord behind;
  for (const Source* const source : lowest_) {
    RecordBytes& merged = IsCurrent(*source) ? current.record : behind.record;
    absl::StatusOr<RecordBytes> next = std::make_shared<const std::string>(source->record());
    if (merged != nullptr && !IsEmptyRecord(merged)) next = MergeBytes(merged, *next, RuleOf(keyspace));
    if (!next.ok()) return next.status();
    merged = *std::move(next);
  }
  const absl::StatusOr<CutRecord> both = MergeAtCuts(current, behind, RuleOf(keyspace));
  if (!both.ok()) return both.status();
  return both->record == nullptr ? Record{} : RecordForClients(keyspace, *both->record);
}

absl::StatusOr<std::map<uint32_t, uint64_t>> CountKeys(const Manifest& manifest, uint64_t now_ms,
                                                       uint64_t rows, const Progress& progress) {
  std::map<uint32_t, uint64_t> keys;
  MergedRows merged(manifest, StopAtDamage, [&](const ChunkRef& chunk) {
    if (chunk.keys_until_ms != 0 && chunk.keys_until_ms <= now_ms) return false;
    keys[chunk.mark.keyspace] += chunk.keys;
    return true;
  });
  for (MergedRow row;;) {
    const absl::StatusOr<bool> more = merged.Next(row);
    if (!more.ok()) return more.status();
    if (!*more) return keys;
    if (!VisibleVersions(row.record, now_ms).empty()) ++keys[row.keyspace->id];
    progress("counting keys", merged.rows_read(), rows);
  }
}

}  // namespace gyre::backup
