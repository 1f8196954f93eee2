// The number of keys of a backup, and what a second count reads for it. A chunk that is gone shows that it
// was not read.
#include <map>

#include "client/backup/key_count.h"
#include "tests/client/backup/backup_world.h"

namespace gyre::backup {
namespace {

constexpr uint64_t kNow = 1'700'000'000'000;
// NOLINTNEXTLINE(bugprone-throwing-static-initialization): only a lack of memory can throw here.
const std::vector<BackupRange> kAll = {{1, 0, 0}};

using KeyRecords = std::map<std::string, Record>;  // the token of a key is its first byte

class KeyCountTest : public testing::Test {
 protected:
  KeyCountTest() : directory_(*Directory::Open((world_.path() / "backup").string(), true)) {}

  static Record Put(uint64_t counter, uint64_t expires_ms = 0) {
    Record record;
    ApplyPut(record, {.dot = {{1, 1}, counter}, .expires_ms = expires_ms, .value = "v"}, nullptr);
    return record;
  }
  void Add(const std::string& id, const std::vector<KeyRecords>& chunks,
           const std::vector<BackupRange>& complete = kAll) {
    Manifest::Node node = {.id = id, .stable_cut = 9, .complete = complete, .runs = {{}}};
    NodeMarks marks;
    for (const KeyRecords& records : chunks) {
      Rows rows;
      for (const auto& [key, record] : records) {
        rows.emplace_back(MakeRowKey(1, static_cast<uint8_t>(key[0]), key), EncodeRecord(record));
      }
      node.runs[0].chunks.push_back(WriteChunkOf(directory_, rows));
      marks.push_back({.keyspace = 1,
                       .first = static_cast<uint8_t>(records.begin()->first[0]),
                       .last = static_cast<uint8_t>(records.rbegin()->first[0]),
                       .next = {},
                       .sum = ""});
    }
    nodes_.push_back(std::move(node));
    marks_.push_back(std::move(marks));
  }
  void Remove(size_t node, size_t chunk) {
    ASSERT_TRUE(directory_.RemoveChunk(nodes_[node].runs[0].chunks[chunk].name).ok());
  }
  // Keeps what the next count need not read.
  absl::StatusOr<uint64_t> Count(uint64_t now_ms = kNow) {
    absl::StatusOr<CountedKeys> counted =
        CountKeys(directory_, ManifestOf(nodes_), marks_, counts_, now_ms, [](uint64_t, uint64_t) {});
    if (!counted.ok()) return counted.status();
    counts_ = std::move(counted->counts);
    return counted->keys;
  }

  const TemporaryDirectory world_;
  Directory directory_;
  std::vector<Manifest::Node> nodes_;
  std::vector<NodeMarks> marks_;
  KeyCounts counts_;
};

TEST_F(KeyCountTest, WhatDidNotChangeIsNotReadAgain) {
  const KeyRecords low = {{"a", Put(1)}, {"b", Put(2)}};
  const KeyRecords high = {{"c", Put(3)}, {"d", Put(4)}, {"e", Put(5)}};
  Add("n1", {low, high});
  Add("n2", {low, high});
  EXPECT_EQ(*Count(), 5u);
  EXPECT_EQ(counts_.size(), 2u);
  Remove(0, 0);
  EXPECT_EQ(*Count(), 5u);
  // One more key in the upper chunk: that one is read, and the lower one is not.
  nodes_.clear();
  marks_.clear();
  KeyRecords more = high;
  more["f"] = Put(6);
  Add("n1", {low, more});
  Add("n2", {low, more});
  Remove(0, 0);
  EXPECT_EQ(*Count(), 6u);
  counts_.clear();
  EXPECT_TRUE(absl::IsDataLoss(Count().status()));
}

TEST_F(KeyCountTest, ChunksThatOverlapAreCountedTogether) {
  Add("n1", {{{"a", Put(1)}, {"c", Put(3)}}, {{"d", Put(4)}}}, {});
  Add("n2", {{{"b", Put(2)}}, {{"c", Put(3)}, {"d", Put(4)}}, {{"x", Put(7)}}}, {});
  EXPECT_EQ(*Count(), 5u);
  EXPECT_EQ(counts_.size(), 2u);
  Remove(1, 1);
  EXPECT_EQ(*Count(), 5u);
}

TEST_F(KeyCountTest, AValueThatExpiresIsCountedUntilThen) {
  const KeyRecords keys = {{"a", Put(1)}, {"b", Put(2, kNow + 10)}, {"c", Put(3, kNow + 20)}};
  Add("n1", {keys});
  Add("n2", {keys});
  EXPECT_EQ(*Count(), 3u);
  EXPECT_EQ(*Count(kNow + 9), 3u);
  EXPECT_EQ(*Count(kNow + 10), 2u);
  EXPECT_EQ(*Count(kNow + 20), 1u);
  Remove(0, 0);
  EXPECT_EQ(*Count(kNow + 99), 1u);
}

// What comes of them depends on the stable cuts, which are others each time.
TEST_F(KeyCountTest, RowsOfWhichNodesHoldDifferentThingsAreReadEachTime) {
  Add("n1", {{{"a", Put(10)}}, {{"x", Put(12)}}});
  Add("n2", {{{"x", Put(12)}}});
  EXPECT_EQ(*Count(), 2u);
  nodes_[1].stable_cut = 11;  // by now "a" was deleted, and n2 has let go of that
  EXPECT_EQ(*Count(), 1u);
  EXPECT_EQ(counts_.size(), 1u);
}

TEST_F(KeyCountTest, OtherRangesOrHintsOrNoMarksAndAllIsRead) {
  const KeyRecords keys = {{"a", Put(1)}};
  Add("n1", {keys});
  EXPECT_EQ(*Count(), 1u);
  const KeyCounts counts = counts_;
  Remove(0, 0);
  EXPECT_EQ(*Count(), 1u);
  nodes_[0].complete = {{1, 5, 6}};
  EXPECT_TRUE(absl::IsDataLoss(Count().status()));
  nodes_[0].complete = kAll;
  nodes_[0].runs.push_back({.hints_for = "n2", .chunks = nodes_[0].runs[0].chunks});
  EXPECT_TRUE(absl::IsDataLoss(Count().status()));
  nodes_[0].runs.pop_back();
  EXPECT_EQ(*Count(), 1u);
  marks_[0].clear();
  EXPECT_TRUE(absl::IsDataLoss(Count().status()));
}

}  // namespace
}  // namespace gyre::backup
