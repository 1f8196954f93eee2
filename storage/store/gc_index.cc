// Derives the entries from rows, and counts them.
#include "storage/store/gc_index.h"

#include <algorithm>
#include <cassert>
#include <memory>

#include "storage/format/row_key.h"

namespace gyre {
namespace {

Timestamp CollectCut(const RecordBytes& record) {
  return record ? CollectibleFrom(*record) : kNeverCollectible;
}

// An entry may be erased twice, so the count must not wrap.
uint64_t CountAfter(uint64_t count, const EngineWrite& write) {
  return write.value ? count + 1 : count - std::min<uint64_t>(count, 1);
}

}  // namespace

// An entry that stays is written again, because a failed batch that takes effect may have erased it.
void GcIndex::Prepare(std::span<const RowWrite> rows, std::vector<EngineWrite>& batch) {
  static const auto* const kPresent = new RecordBytes(std::make_shared<const std::string>());
  for (const RowWrite& row : rows) {
    if (IsHintKey(row.row_key)) continue;
    const Timestamp was = CollectCut(row.before);
    const Timestamp is = CollectCut(row.after);
    if (was != kNeverCollectible)
      batch.push_back({Table::kCollect, MakeCollectKey(row.row_key, was), nullptr, row.row_key.size()});
    if (is != kNeverCollectible)
      batch.push_back({Table::kCollect, MakeCollectKey(row.row_key, is), *kPresent});
  }
}

void GcIndex::OnCommit(std::span<const EngineWrite> batch) {
  for (const EngineWrite& write : batch) {
    if (write.table != Table::kCollect) continue;
    entries_ = CountAfter(entries_, write);
    if (recount_ && write.key <= recount_->last_key) recount_->entries = CountAfter(recount_->entries, write);
  }
}

bool GcIndex::RecountSome(Engine& engine, uint64_t entries_max) {
  assert(entries_max > 0);
  if (!recount_) return false;
  Recount& recount = *recount_;
  uint64_t read = 0;
  const KeyRange rest = {.begin = recount.last_key + '\0', .end = {}};
  const absl::Status status = engine.Scan(Table::kCollect, rest, [&](std::string_view key, std::string_view) {
    recount.last_key = std::string(key);
    return ++read < entries_max;
  });
  recount.entries += read;
  if (status.ok() && read == entries_max) return true;
  // More entries may follow an unreadable block.
  entries_ = status.ok() ? recount.entries : std::max<uint64_t>(recount.entries, entries_);
  recount_.reset();
  return false;
}

}  // namespace gyre
