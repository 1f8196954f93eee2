// What a simulated disk does to rows that rest.
#include <algorithm>

#include "storage/format/row_key.h"
#include "tests/sim/world/node.h"
#include "tests/storage/at_once.h"

namespace gyre::sim {

bool SimNode::RotBlock(uint32_t keyspace) {
  std::vector<std::string> keys;
  const size_t rows = 1 + world_.random().Below(6);
  const KeyRange from_anywhere = {RowKeyFloor(keyspace, world_.random().Next()),
                                  RowKeyCeiling(keyspace, UINT64_MAX)};
  engine_
      .Scan(Table::kRows, from_anywhere,
            [&](std::string_view key, std::string_view) {
              keys.emplace_back(key);
              return keys.size() < rows;
            })
      .IgnoreError();
  for (const std::string& key : keys) {
    engine_.Corrupt(Table::kRows, key);
    rotten_.emplace_back(Table::kRows, key);
  }
  // A scrub that meets the block puts its sum in doubt, so no comparison gets past it as equal.
  if (alive() && world_.random().Chance(0.7)) VerifyAll(*store_).IgnoreError();
  if (!keys.empty()) world_.Add(Count::kRottenBlocks);
  world_.Trace(name_, [&] {
    return "cannot read " + std::to_string(keys.size()) + " rows of keyspace " + std::to_string(keyspace);
  });
  return !keys.empty();
}

void SimNode::MarkDamageAccepted() {
  world_.Add(Count::kDamageAccepted);
  const EngineWrite mark = {Table::kMeta, std::string(kMetaFilling),
                            std::make_shared<const std::string>(kDamageAccepted)};
  if (!engine_.Apply({&mark, 1}, Durability::kDisk, "").ok())
    world_.Violated("the consent could not be stored");
}

void SimNode::Unearth(const Copy& copy) {
  for (const EngineWrite& entry : copy.entries) {
    if (entry.table != Table::kRows || CollectibleFrom(*entry.value) != kNeverCollectible) continue;
    if (absl::IsNotFound(engine_.Get(Table::kRows, entry.key).status()) && world_.random().Chance(0.2))
      unearthed_.push_back(entry);
  }
}

void SimNode::LoseRows(bool sums_know) {
  const Timestamp cut = DurableCuts().cut;
  std::vector<EngineWrite> lost;
  engine_
      .Scan(Table::kRows, {},
            [&](std::string_view key, std::string_view record) {
              const bool rests = NewestCounter(record) <= cut && CollectibleFrom(record) == kNeverCollectible;
              if (rests && world_.random().Chance(0.3))
                lost.push_back({Table::kRows, std::string(key), nullptr});
              return true;
            })
      .IgnoreError();
  if (lost.empty()) return;
  world_.Add(Count::kSilentLosses);
  world_.Trace(name_, [&] {
    return "silently loses " + std::to_string(lost.size()) + " rows" +
           (sums_know ? "" : ", which its sums still count");
  });
  if (!engine_.Apply(lost, Durability::kDisk, "").ok()) world_.Violated("the rows could not be taken out");
  needs_scrub_ = true;
  if (sums_know) Scrub();
}

// Without saved sums the next start counts them again.
void SimNode::Scrub() {
  needs_scrub_ = false;
  const std::string sums(kMetaSums);
  EraseRange(engine_, Table::kMeta, {sums, sums + '\xff'}).IgnoreError();
  engine_.LoseLog();
}

}  // namespace gyre::sim
