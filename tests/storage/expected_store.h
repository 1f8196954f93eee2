// What a store must hold: batches that are made from a seed and a number, and a model of what they leave.
//
// Each batch leaves a marker beside its rows. So whichever batches are in a store, it says itself; and then
// every byte of it follows.
#pragma once

#include <cstdio>
#include <functional>
#include <set>
#include <vector>

#include "storage/format/record_codec.h"
#include "tests/storage/at_once.h"
#include "tests/storage/worlds.h"

namespace gyre {

constexpr uint32_t kExpectedKeyspaces = 2;

struct NumberedBatch {
  uint64_t number = 0;
  std::vector<RowWrite> rows;
};

inline std::string MarkerOf(uint64_t number) {
  char key[32];
  std::snprintf(key, sizeof key, "batch/%08llu", static_cast<unsigned long long>(number));
  return key;
}

inline std::string RandomRowKey(std::mt19937_64& random) {
  const uint64_t place = random() % 300;
  const std::string key = MakeRowKey(static_cast<uint32_t>(place % kExpectedKeyspaces),
                                     place * 0x9e3779b97f4a7c15, "key" + std::to_string(place));
  return random() % 10 ? key : MakeHintKey(1 + random() % 3, key);
}

// Values, some that expire and some that are longer than two blocks of a log; tombstones; nothing.
inline RecordBytes RandomRecord(std::mt19937_64& random, Timestamp counter) {
  const uint64_t kind = random() % 10;
  if (kind == 0) return nullptr;
  Record record;
  if (kind == 1) {
    record.seen.Add({{1, 0}, counter});
  } else {
    const size_t bytes_max = random() % 40 == 0 ? 80'000 : random() % 4 == 0 ? 6'000 : 300;
    std::string value(random() % bytes_max, '\0');
    for (char& byte : value) byte = static_cast<char>(random());
    const uint64_t expires_ms = kind == 2 ? 1 + random() % 100 : 0;
    ApplyPut(record, {.dot = {{1, 0}, counter}, .expires_ms = expires_ms, .value = value}, nullptr);
  }
  return Bytes(EncodeRecord(record));
}

using ReadRow = std::function<RecordBytes(const std::string& row_key)>;

// Up to twelve changes, of one row in eight more than one. `read` gives what the store holds of a row.
inline NumberedBatch MakeBatch(uint64_t seed, uint64_t number, const ReadRow& read) {
  std::mt19937_64 random(seed * 1'000'003 + number);
  NumberedBatch batch{.number = number, .rows = {}};
  std::map<std::string, RecordBytes> changed;
  const size_t changes = 1 + random() % 12;
  while (batch.rows.size() < changes) {
    const bool again = !batch.rows.empty() && random() % 8 == 0;
    const std::string key = again ? batch.rows[random() % batch.rows.size()].row_key : RandomRowKey(random);
    const RecordBytes after = RandomRecord(random, Timestamp(number * 16 + batch.rows.size()));
    const auto found = changed.find(key);
    batch.rows.push_back({key, found == changed.end() ? read(key) : found->second, after});
    changed[key] = after;
  }
  return batch;
}

inline absl::Status CommitBatch(Store& store, const NumberedBatch& batch, Durability durability) {
  const EngineWrite marker{Table::kMeta, MarkerOf(batch.number), Bytes("")};
  return store.Commit(batch.rows, {&marker, 1}, durability);
}

inline bool HasBatch(Engine& engine, uint64_t number) {
  const absl::StatusOr<std::string> marker = engine.Get(Table::kMeta, MarkerOf(number));
  EXPECT_TRUE(marker.ok() || absl::IsNotFound(marker.status())) << marker.status();
  return marker.ok();
}

class ExpectedStore {
 public:
  RecordBytes RowAt(const std::string& row_key) const {
    const auto found = rows_.find(row_key);
    return found == rows_.end() ? nullptr : found->second;
  }
  const std::map<std::string, RecordBytes>& rows() const { return rows_; }  // and hints

  void Apply(const NumberedBatch& batch) {
    markers_[MarkerOf(batch.number)];
    for (const RowWrite& row : batch.rows) {
      if (row.after) {
        rows_[row.row_key] = row.after;
      } else {
        rows_.erase(row.row_key);
      }
      if (IsHintKey(row.row_key)) continue;
      if (const auto key = CollectKeyOf(row.row_key, row.before)) collect_.erase(*key);
      if (const auto key = CollectKeyOf(row.row_key, row.after)) collect_[*key];
    }
  }

  // Expects every byte, and of each sum that it is exact or, as long as it was not recounted, in doubt.
  // Returns how many were in doubt.
  size_t ExpectIs(Store& store) const {
    Engine& engine = store.engine();
    Entries rows, hints, markers;
    for (const auto& [key, record] : rows_) {
      (IsHintKey(key) ? hints : rows)[key] = *record;
      const auto collect_key = IsHintKey(key) ? std::nullopt : CollectKeyOf(key, record);
      EXPECT_TRUE(!collect_key || collect_.contains(*collect_key)) << "a row that is never collected";
    }
    for (const auto& [key, value] : Contents(engine, Table::kMeta)) {
      if (key.starts_with("batch/")) markers[key] = value;
    }
    EXPECT_EQ(Difference(Contents(engine, Table::kRows), rows), "");
    EXPECT_EQ(Difference(Contents(engine, Table::kHints), hints), "");
    EXPECT_EQ(Difference(Contents(engine, Table::kCollect), collect_), "");
    EXPECT_EQ(Difference(markers, markers_), "");

    const size_t in_doubt = ExpectExactOrInDoubt(store, kExpectedKeyspaces);
    RecountAll(store);
    const absl::StatusOr<Verifier::Findings> verification = VerifyAll(store);  // also what was unreadable
    EXPECT_TRUE(verification.ok()) << verification.status();
    EXPECT_EQ(verification.ok() ? verification->differences : 0, 0u);
    EXPECT_EQ(ExpectExactOrInDoubt(store, kExpectedKeyspaces), 0u);
    RecountAll(store);
    EXPECT_EQ(store.collectible(), collect_.size());
    ExpectTotals(store, rows);
    return in_doubt;
  }

 private:
  using Entries = std::map<std::string, std::string>;

  static std::optional<std::string> CollectKeyOf(const std::string& row_key, const RecordBytes& record) {
    const Timestamp cut = record ? CollectibleFrom(*record) : kNeverCollectible;
    if (cut == kNeverCollectible) return std::nullopt;
    return MakeCollectKey(row_key, cut);
  }

  // The first, for people; empty when there is none.
  static std::string Difference(const Entries& are, const Entries& expected) {
    const auto [is, ought] = std::mismatch(are.begin(), are.end(), expected.begin(), expected.end());
    if (is == are.end() && ought == expected.end()) return "";
    const auto say = [](const Entries& entries, const Entries::const_iterator& entry) {
      if (entry == entries.end()) return std::string("nothing more");
      return testing::PrintToString(entry->first) + " with " + std::to_string(entry->second.size()) +
             " bytes";
    };
    return "there is " + say(are, is) + ", where there ought to be " + say(expected, ought);
  }

  static void ExpectTotals(const Store& store, const Entries& rows) {
    std::map<uint32_t, RowTotals> expected;
    for (const auto& [key, record] : rows) {
      RowKeyParts parts;
      EXPECT_TRUE(ParseRowKey(key, parts));
      expected[parts.keyspace].rows += 1;
      expected[parts.keyspace].bytes += key.size() + record.size();
    }
    std::map<uint32_t, RowTotals> totals = store.counts().totals();
    for (uint32_t keyspace = 0; keyspace < kExpectedKeyspaces; ++keyspace) {
      EXPECT_EQ(totals[keyspace].rows, expected[keyspace].rows) << "keyspace " << keyspace;
      EXPECT_EQ(totals[keyspace].bytes, expected[keyspace].bytes) << "keyspace " << keyspace;
    }
  }

  std::map<std::string, RecordBytes> rows_;  // and hints
  Entries collect_;
  Entries markers_;
};

}  // namespace gyre
