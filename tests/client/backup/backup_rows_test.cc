// The rows of a backup: those of all nodes, merged as the nodes would have merged them.
#include <random>

#include "tests/client/backup/backup_world.h"

namespace gyre::backup {
namespace {

constexpr uint64_t kWholeRing = 0;  // begin == end

class RowsTest : public testing::Test {
 protected:
  static Record Delete(uint64_t counter, Record before) {
    ApplyDelete(before, {{9, 1}, Timestamp(counter)}, {.seen = before.seen});
    return before;
  }
  // Each chunk is a pack.
  static uint64_t PackOf(const KeyRecords& records) { return *IdAt(Sha256Hex(ContentOf(records))); }
  void AddRun(NodeManifest& node, const std::string& hints_for, const std::vector<KeyRecords>& chunks) {
    RunWriter writer(node, store_, GenerationOf(1).manifest);
    for (const KeyRecords& records : chunks) {
      ChunkRef chunk = DescribeChunk(ContentOf(records), std::vector<KeyspaceInfo>{{.id = 1}}, kNow).value();
      chunk.pack = PackOf(records);
      EXPECT_TRUE(store_.Create(PackName(chunk.pack), ContentOf(records)).ok());
      EXPECT_TRUE(writer.Add(hints_for, chunk).ok());
    }
    EXPECT_TRUE(writer.Flush().ok());
  }
  NodeManifest Node(const std::string& id, uint64_t cut, const std::vector<KeyRecords>& chunks,
                    std::vector<BackupRange> complete = {{1, kWholeRing, kWholeRing}}) {
    NodeManifest node = {.id = id, .stable_cut = Timestamp(cut), .complete = std::move(complete)};
    AddRun(node, "", chunks);
    return node;
  }
  Manifest ManifestOf(std::vector<NodeManifest> nodes) {
    Manifest manifest = Manifest::Begin(store_, GenerationOf(1));
    manifest.nodes = std::move(nodes);
    return manifest;
  }
  static Merged ReadAll(const Manifest& manifest) {
    Merged all = ReadRows(manifest).value();
    const uint64_t keys = std::ranges::count_if(all, [](const auto& row) { return !row.second.empty(); });
    EXPECT_EQ(CountKeys(manifest, kNow).value()[1], keys);
    return all;
  }
  void Lose(const KeyRecords& records) { store_.objects().erase(PackName(PackOf(records))); }

  MemoryStore store_;
};

TEST_F(RowsTest, EqualReplicasAreOneKeyAndTheirChunksOneFile) {
  const KeyRecords records = {{"a", Put(1, "1")}, {"b", Put(2, "2")}};
  const Manifest manifest =
      ManifestOf({Node("n1", 0, {records}), Node("n2", 0, {records}), Node("n3", 0, {records})});
  EXPECT_EQ(TotalsOf(manifest).chunks, 1u);
  EXPECT_EQ(ReadAll(manifest), (Merged{{"a", {"1"}}, {"b", {"2"}}}));
}

TEST_F(RowsTest, TheNewerOfTwoReplicasAndTheSiblingsOfBothAreKept) {
  const Record old = Put(1, "old");
  const Manifest manifest = ManifestOf(
      {Node("n1", 0, {{{"a", old}, {"c", Put(5, "c1", 1)}}}),
       Node("n2", 0, {{{"a", Put(2, "new", 1, old)}}, {{"b", Put(3, "b")}, {"c", Put(6, "c2", 2)}}})});
  EXPECT_EQ(ReadAll(manifest), (Merged{{"a", {"new"}}, {"b", {"b"}}, {"c", {"c1", "c2"}}}));
}

TEST_F(RowsTest, ATombstoneOfOneReplicaCoversTheValueOfAnother) {
  const Record old = Put(1, "old");
  EXPECT_EQ(ReadAll(ManifestOf({Node("n1", 0, {{{"a", old}}}), Node("n2", 0, {{{"a", Delete(2, old)}}})})),
            (Merged{{"a", {}}}));
}

// The delete was collected on the one before its moment, and had not reached the other at its own.
TEST_F(RowsTest, Case1_ACollectedDeleteCoversTheValueOfAReplicaThatMissedIt) {
  const KeyRecords stale = {{"a", Put(5, "old")}, {"b", Put(20, "young")}};
  const Merged dropped = {{"a", {}}, {"b", {"young"}}};
  const Merged kept = {{"a", {"old"}}, {"b", {"young"}}};
  EXPECT_EQ(ReadAll(ManifestOf({Node("n1", 4, {stale}), Node("n2", 10, {})})), dropped);
  // One that is not complete there proves nothing, nor one whose cut is lower.
  EXPECT_EQ(ReadAll(ManifestOf({Node("n1", 4, {stale}), Node("n2", 10, {}, {})})), kept);
  EXPECT_EQ(ReadAll(ManifestOf({Node("n1", 4, {stale}), Node("n2", 4, {})})), kept);
  EXPECT_EQ(ReadAll(ManifestOf({Node("n1", 4, {stale}), Node("n2", 10, {}, {{1, 'a', 'z'}})})), kept);
  // (begin, end] holds its end and not its begin; one that wraps holds both ends of the ring.
  EXPECT_EQ(ReadAll(ManifestOf({Node("n1", 4, {stale}), Node("n2", 10, {}, {{1, 'a' - 1, 'a'}})})), dropped);
  EXPECT_EQ(ReadAll(ManifestOf({Node("n1", 4, {stale}), Node("n2", 10, {}, {{1, UINT64_MAX, 'a'}})})),
            dropped);
}

TEST_F(RowsTest, AMissingRowCountsOnlyAgainstCutsBelowTheCutOfAll) {
  Manifest manifest = ManifestOf({Node("has", 10, {{{"a", Put(5, "milk")}}}), Node("lacks", 20, {})});
  manifest.nodes[0].cut_of_all = Timestamp(10);
  manifest.nodes[1].cut_of_all = Timestamp(10);
  EXPECT_EQ(ReadAll(manifest), (Merged{{"a", {"milk"}}}));
  manifest.nodes[1].cut_of_all = Timestamp(11);
  EXPECT_EQ(ReadAll(manifest), (Merged{{"a", {}}}));
}

TEST_F(RowsTest, ANodeThatRefillsLosesAValueOnlyIfAllFullReplicasLackIt) {
  const Record milk = Put(5, "milk");
  Manifest manifest =
      ManifestOf({Node("has", 10, {{{"a", milk}}}), Node("lacks", 20, {{{"a", Put(30, "tea", 2)}}}),
                  Node("refills", 0, {{{"a", milk}, {"b", Put(6, "deleted")}}}, {})});
  manifest.nodes[0].cut_of_all = Timestamp(10);
  manifest.nodes[1].cut_of_all = Timestamp(10);
  do {
    EXPECT_EQ(ReadAll(manifest), (Merged{{"a", {"milk", "tea"}}, {"b", {}}}));
  } while (std::ranges::next_permutation(manifest.nodes, {}, &NodeManifest::id).found);
}

TEST_F(RowsTest, WhatOnlyAHintHoldsIsThere) {
  NodeManifest holder = Node("n1", 0, {{{"b", Put(1, "b")}}});
  AddRun(holder, "n2", {{{"a", Put(2, "a")}, {"b", Put(3, "b2", 2)}}});
  EXPECT_EQ(ReadAll(ManifestOf({holder})), (Merged{{"a", {"a"}}, {"b", {"b", "b2"}}}));
}

TEST_F(RowsTest, RowsOfAKeyspaceThatTheManifestLacksAreLeftOut) {
  Manifest manifest = ManifestOf({Node("n1", 0, {{{"a", Put(1, "1")}}})});
  manifest.generation.keyspaces[0].id = 2;
  EXPECT_EQ(ReadAll(manifest), Merged{});
}

TEST_F(RowsTest, ChunksOutOfOrderOrNotAsTheManifestSaysAreDamage) {
  const KeyRecords low = {{"a1", Put(1, "1")}};
  const KeyRecords high = {{"a2", Put(2, "2")}};
  EXPECT_TRUE(absl::IsDataLoss(ReadRows(ManifestOf({Node("n1", 0, {high, low})})).status()));
  const Manifest good = ManifestOf({Node("n1", 0, {low, high})});
  EXPECT_EQ(ReadAll(good).size(), 2U);
  for (uint64_t ChunkRef::* const field : {&ChunkRef::rows, &ChunkRef::bytes, &ChunkRef::pack}) {
    Manifest bad = good;
    bad.read_page = [&](const NodeManifest::Page& page) {
      auto chunks = good.read_page(page);
      --(chunks->back().*field);
      return chunks;
    };
    EXPECT_TRUE(absl::IsDataLoss(ReadRows(bad).status()));
  }
}

TEST_F(RowsTest, ARowThatCannotBeReadIsNotTakenForDeleted) {
  const KeyRecords newer = {{"a", Put(12, "new")}};
  const Manifest manifest = ManifestOf({Node("behind", 4, {{{"a", Put(3, "old")}, {"b", Put(5, "deleted")}}}),
                                        Node("current", 10, {newer, {{"c", Put(6, "c")}}})});
  Lose(newer);
  EXPECT_EQ(ReadRows(manifest, IgnoreDamage).value(), (Merged{{"a", {"old"}}, {"b", {}}, {"c", {"c"}}}));
}

// A chunk that is gone shows that it was not read.
TEST_F(RowsTest, ACountReadsOnlyWhereNodesDifferOrAValueHasExpired) {
  KeyRecords expiring = {{"x", Put(7, "x")}, {"y", Put(8, "y")}};
  expiring["y"].versions[0].expires_ms = kNow + 10;
  const KeyRecords same = {{"a", Put(1, "a")}, {"b", Put(2, "b")}};
  const Manifest manifest =
      ManifestOf({Node("n1", 9, {same, {{"c", Put(3, "c")}}, expiring}),
                  Node("n2", 9, {same, {{"c", Put(3, "c")}, {"d", Put(4, "d")}}, expiring})});
  Lose(same);
  EXPECT_EQ(CountKeys(manifest, kNow + 10).value()[1], 5U);
  Lose(expiring);
  EXPECT_EQ(CountKeys(manifest, kNow + 9).value()[1], 6U);
}

TEST_F(RowsTest, NeitherRowsNorCountsDependOnWhereChunksEnd) {
  for (uint32_t seed = 1; seed <= 150; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    std::vector<NodeManifest> whole;
    std::vector<NodeManifest> cut_up;
    for (int node = 0; node < 4; ++node) {
      const BackupRange range = {1, 'a' + random() % 20, 'a' + random() % 20};
      const uint64_t cut = random() % 12;
      KeyRecords all;
      std::vector<KeyRecords> chunks;
      for (uint64_t i = 0; i < 60; ++i) {  // in partitions of three keys
        if (random() % 16 == 0 || i / 15 == static_cast<uint64_t>(node)) continue;
        const std::string key = {static_cast<char>('a' + i / 3), static_cast<char>('0' + i % 3)};
        if (chunks.empty() || i % (1 + seed % 6) == 0) chunks.emplace_back();
        all[key] = chunks.back()[key] =
            random() % 30 == 0 ? Delete(20, Put(1 + i % 9, "v")) : Put(1 + i % 9, "v");
      }
      whole.push_back(Node("n", cut, {all}, {range}));
      cut_up.push_back(Node("n", cut, chunks, {range}));
    }
    ASSERT_EQ(ReadAll(ManifestOf(cut_up)), ReadAll(ManifestOf(whole)));
  }
}

}  // namespace
}  // namespace gyre::backup
