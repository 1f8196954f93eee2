// Chunks of a backup: with the marks of an earlier one they are those that reading everything gives, and what
// did not change is not read.
#include "server/rpc/admin/backup_reader.h"

#include <gtest/gtest.h>

#include "storage/format/backup_chunk.h"
#include "tests/storage/worlds.h"

namespace gyre {
namespace {

constexpr uint32_t kKeyspaces = 2;  // 0 and 1

struct Chunk {
  std::string content;
  uint64_t rows = 0;
  v1::BackupMark mark;
  bool read = true;
};
using Chunks = std::vector<Chunk>;

std::vector<std::string> Contents(const Chunks& chunks) {
  std::vector<std::string> contents;
  for (const Chunk& chunk : chunks) contents.push_back(chunk.content);
  return contents;
}

ptrdiff_t CountRead(const Chunks& chunks) {
  return std::count_if(chunks.begin(), chunks.end(), [](const Chunk& chunk) { return chunk.read; });
}

class BackupReaderTest : public testing::Test {
 protected:
  std::string RowKey(uint64_t i) const {
    const uint64_t token = (shared_tokens_ && i % 50 == 0 ? i + 2 : i) * 0x9e3779b97f4a7c15;
    return MakeRowKey(static_cast<uint32_t>(i % kKeyspaces), token, "key" + std::to_string(i));
  }
  absl::Status Set(uint64_t i, const RecordBytes& record) {
    const std::string key = RowKey(i);
    const RowWrite write{key, *store_.ReadRow(key), record};
    return store_.Commit({&write, 1}, {}, Durability::kDisk);
  }
  void Fill(uint64_t rows) {
    for (uint64_t i = 0; i < rows; ++i) ASSERT_TRUE(Set(i, Bytes("value" + std::to_string(i))).ok());
  }

  // A backup of now.
  Chunks Read(const Chunks& earlier, bool with_sums = true) {
    const auto snapshot = *engine_.Snapshot();
    const MomentSums sums(store_);
    return ReadAt(*snapshot, with_sums ? &sums : nullptr, earlier);
  }
  Chunks ReadAt(EngineSnapshot& snapshot, const MomentSums* sums, const Chunks& earlier) {
    BackupMarks marks;
    for (const Chunk& chunk : earlier) marks.Add(chunk.mark);
    Chunks chunks;
    for (uint32_t keyspace = 0; keyspace < kKeyspaces; ++keyspace) {
      BackupReader reader({.snapshot = snapshot, .sums = sums, .marks = marks, .chunk_rows = kChunkRowsMin},
                          keyspace);
      BackupReader::Part part;
      for (;;) {
        const absl::StatusOr<bool> more = reader.Next(part);
        EXPECT_TRUE(more.ok()) << more.status();
        if (!more.ok() || !*more) break;
        mismatches_.insert(mismatches_.end(), part.mismatches.begin(), part.mismatches.end());
        EXPECT_LT(part.bytes_beside, 2 * kChunkBytesEnough);
        if (!part.same) {
          if (part.rows > 0) chunks.push_back({part.content, part.rows, part.mark, true});
          continue;
        }
        for (size_t i = 0; i < part.same->count; ++i) {
          chunks.push_back(earlier.at(part.same->first + i));
          chunks.back().read = false;
        }
      }
    }
    return chunks;
  }

  void TearDown() override { EXPECT_EQ(mismatches_.size(), 0u) << "a false alarm"; }

  BackupTally::Mismatches mismatches_;  // that the test has not taken
  bool shared_tokens_ =
      false;  // some keys have the token of another: a chunk that one of them ends is always read
  MemoryEngine engine_;
  Store store_{engine_};
};

TEST_F(BackupReaderTest, AMarkSaysWhereAChunkLies) {
  shared_tokens_ = true;
  Fill(1000);
  const Chunks chunks = Read({});
  EXPECT_EQ(CountRead(chunks), static_cast<ptrdiff_t>(chunks.size()));
  EXPECT_GT(chunks.size(), 30u);
  uint64_t rows = 0;
  for (size_t i = 0; i < chunks.size(); ++i) {
    const v1::BackupMark& mark = chunks[i].mark;
    const std::vector<ChunkRow> decoded = *DecodeChunk(chunks[i].content);
    RowKeyParts first;
    RowKeyParts last;
    ASSERT_TRUE(ParseRowKey(decoded.front().row_key, first) && ParseRowKey(decoded.back().row_key, last));
    EXPECT_EQ(mark.keyspace(), first.keyspace);
    EXPECT_EQ(mark.first(), first.token);
    EXPECT_EQ(mark.last(), last.token);
    const bool more = i + 1 < chunks.size() && chunks[i + 1].mark.keyspace() == mark.keyspace();
    ASSERT_EQ(mark.has_next(), more);
    if (more) {
      EXPECT_EQ(mark.next(), chunks[i + 1].mark.first());
    }
    rows += chunks[i].rows;
  }
  EXPECT_EQ(rows, 1000u);
}

TEST_F(BackupReaderTest, WhatDidNotChangeIsNotRead) {
  Fill(2000);
  const Chunks first = Read({});
  const Chunks again = Read(first);
  EXPECT_EQ(Contents(again), Contents(first));
  EXPECT_EQ(CountRead(again), 0);
  // Without sums, or with marks of another node, all is.
  EXPECT_EQ(CountRead(Read(first, false)), static_cast<ptrdiff_t>(first.size()));
  Chunks others = first;
  for (Chunk& chunk : others) chunk.mark.mutable_sum()->back() ^= 1;
  EXPECT_EQ(CountRead(Read(others)), static_cast<ptrdiff_t>(first.size()));
}

TEST_F(BackupReaderTest, AnyChangeIsInItAndLittleElseIsRead) {
  shared_tokens_ = true;
  Fill(4000);
  std::mt19937_64 random(5);
  Chunks last = Read({});
  for (int round = 0; round < 200; ++round) {
    const int changes = 1 + static_cast<int>(random() % 3);
    for (int i = 0; i < changes; ++i) {
      const uint64_t row = random() % 4100;
      ASSERT_TRUE(Set(row, random() % 3 == 0 ? nullptr : Bytes("other" + std::to_string(random()))).ok());
    }
    const Chunks whole = Read({});
    Chunks next = Read(last);
    ASSERT_EQ(Contents(next), Contents(whole)) << round;
    EXPECT_LE(CountRead(next), CountRead(Read(whole)) + ptrdiff_t{6} * changes) << round;
    last = std::move(next);
  }
}

TEST_F(BackupReaderTest, ItIsOfTheMomentWhateverComesLater) {
  Fill(500);
  const Chunks first = Read({});
  const auto snapshot = *engine_.Snapshot();
  const MomentSums sums(store_);
  for (uint64_t i = 0; i < 500; i += 7) ASSERT_TRUE(Set(i, Bytes("later")).ok());
  const Chunks then = ReadAt(*snapshot, &sums, first);
  EXPECT_EQ(Contents(then), Contents(first));
  EXPECT_EQ(CountRead(then), 0);
}

TEST_F(BackupReaderTest, WhatIsInDoubtIsRead) {
  Fill(1000);
  const Chunks first = Read({});
  engine_.FailNextWrite(kRefused);
  EXPECT_FALSE(Set(17, Bytes("lost")).ok());
  const Chunks again = Read(first);
  EXPECT_EQ(Contents(again), Contents(first));
  EXPECT_GT(CountRead(again), 0);
  RecountAll(store_);
  EXPECT_EQ(CountRead(Read(first)), 0);
}

TEST_F(BackupReaderTest, AChunkThatLacksARowIsNeverLeftWithItsSum) {
  // Every other leaf has a single row, or several chunks.
  std::vector<std::string> keys;
  for (uint64_t leaf = 0; leaf < 14; leaf += 2) {
    for (uint64_t i = 0; i < (leaf % 4 == 0 ? 1 : 60); ++i)
      keys.push_back(MakeRowKey(0, (leaf << 48) + i, "key" + std::to_string(keys.size())));
  }
  for (const std::string& key : keys) {
    const RowWrite write{key, nullptr, Bytes("v")};
    ASSERT_TRUE(store_.Commit({&write, 1}, {}, Durability::kDisk).ok());
  }
  const auto behind_the_sums = [&](const std::string& key, const RecordBytes& record) {
    const EngineWrite write{Table::kRows, key, record};
    ASSERT_TRUE(engine_.Apply({&write, 1}, Durability::kDisk, {}).ok());
  };
  const Chunks whole = Read({});
  const MomentSums sums(store_);
  const auto read = [&](const Chunks& earlier) { return ReadAt(**engine_.Snapshot(), &sums, earlier); };
  std::mt19937_64 random(7);
  for (const std::string& key : keys) {
    Chunks some = whole;
    std::erase_if(some, [&](const Chunk&) { return random() % 2 == 0; });
    ASSERT_EQ(Contents(read(some)), Contents(whole));
    ASSERT_EQ(mismatches_.size(), 0u);
    behind_the_sums(key, nullptr);
    Chunks lossy = read(some);
    for (const v1::BackupMismatch& span : std::exchange(mismatches_, {})) {
      std::erase_if(lossy, [&](const Chunk& chunk) {
        return chunk.mark.first() <= span.last() &&
               (!chunk.mark.has_next() || span.first() <= chunk.mark.next());
      });
    }
    behind_the_sums(key, Bytes("v"));  // now it is a healthy replica with the same sums
    ASSERT_EQ(Contents(read(lossy)), Contents(whole));
  }
}

TEST_F(BackupReaderTest, ALargeLeafIsAddedUpInSteps) {
  for (uint64_t token = 0; token < 100; ++token) {
    const RowWrite write{MakeRowKey(0, token, "k" + std::to_string(token)), nullptr,
                         Bytes(std::string(100'000, 'v'))};
    ASSERT_TRUE(store_.Commit({&write, 1}, {}, Durability::kDisk).ok());
  }
  Chunks marked = Read({});
  marked[marked.size() / 2].mark.clear_sum();
  EXPECT_EQ(CountRead(Read(marked)), 1);
}

TEST_F(BackupReaderTest, ManyKeyspacesHaveCoarserSums) {
  Fill(1000);
  for (uint32_t keyspace = 2; keyspace < 40; ++keyspace) {
    const RowWrite write{MakeRowKey(keyspace, 5, "k"), nullptr, Bytes("v")};
    ASSERT_TRUE(store_.Commit({&write, 1}, {}, Durability::kDisk).ok());
  }
  const Chunks first = Read({});
  EXPECT_EQ(CountRead(Read(first)), 0);
  ASSERT_TRUE(Set(17, Bytes("changed")).ok());
  const Chunks again = Read(first);
  EXPECT_EQ(Contents(again), Contents(Read({})));
  EXPECT_GT(CountRead(again), 0);
  EXPECT_LT(CountRead(again), 20);
}

TEST_F(BackupReaderTest, MarksThatLeadBackEndNeverthelessAndNothingIsReadTwiceForThem) {
  Fill(100);
  Chunks marked = Read({});
  for (Chunk& chunk : marked) {
    if (chunk.mark.has_next()) chunk.mark.set_next(0);
  }
  EXPECT_EQ(Contents(Read(marked)), Contents(Read({})));
}

}  // namespace
}  // namespace gyre
