// A store's sums equal a recount of its rows, after any commits, and after any restart they do or are in
// doubt.
#include "storage/store/store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/storage/at_once.h"
#include "tests/storage/worlds.h"

namespace gyre {
namespace {

constexpr uint32_t kKeyspaces = 3;

using FailedBatch = MemoryEngine::FailedBatch;
using CrashKind = MemoryEngine::CrashKind;

class StoreTest : public testing::Test {
 protected:
  StoreTest() : store_(std::make_unique<Store>(engine_)) {}

  absl::Status Commit(size_t rows_max = 20, Durability durability = Durability::kDisk) {
    const std::vector<RowWrite> writes = rows_.Writes(*store_, rows_max);
    return store_->Commit(writes, {}, durability);
  }
  void CommitMany(int commits) {
    for (int i = 0; i < commits; ++i) ASSERT_TRUE(Commit().ok());
  }
  void Restart(CrashKind kind) {
    store_.reset();
    engine_.Crash(kind);
    store_ = std::make_unique<Store>(engine_);
  }
  // One row, committed.
  absl::Status Put(uint64_t token, const std::string& value) {
    const std::string key = MakeRowKey(0, token, "k");
    const RecordBytes before = *store_->ReadRow(key);
    const RowWrite write{key, before, Bytes(value)};
    return store_->Commit({&write, 1}, {}, Durability::kDisk);
  }
  size_t InDoubt() { return ExpectExactOrInDoubt(*store_, kKeyspaces); }

  MemoryEngine engine_;
  RowMaker rows_{7, kKeyspaces};
  std::unique_ptr<Store> store_;
};

TEST_F(StoreTest, AnEmptyStoreSumsToNothing) {
  EXPECT_EQ(*SumOfRange(*store_, 0, 0, 0), RowHash{});
  EXPECT_EQ(store_->Tree(0), nullptr);
  EXPECT_FALSE(IsInDoubt(*store_, 0));
  EXPECT_FALSE(store_->RecountSome(1));
  EXPECT_TRUE(store_->SaveSums().ok());
}

// The log is released afterwards, and here no snapshot's own write syncs it.
TEST_F(StoreTest, SavingTheSumsFirstSyncsEarlierCommits) {
  const EngineWrite fact = {Table::kMeta, "fact", Bytes("kept")};
  ASSERT_TRUE(store_->Commit({}, {&fact, 1}, Durability::kMemory).ok());
  ASSERT_TRUE(store_->SaveSums().ok());
  Restart(CrashKind::kPower);
  EXPECT_EQ(engine_.Get(Table::kMeta, "fact").value_or("lost"), "kept");
}

TEST_F(StoreTest, SumsFollowEveryCommit) {
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(Commit().ok());
    ASSERT_EQ(InDoubt(), 0u);
  }
}

TEST_F(StoreTest, ChangesOfOneRowInOneCommitTelescope) {
  const std::string key = MakeRowKey(0, 1, "k");
  const RecordBytes one = Bytes("one"), two = Bytes("two");
  const RowWrite writes[] = {{key, nullptr, one}, {key, one, two}, {key, two, nullptr}, {key, nullptr, two}};
  ASSERT_TRUE(store_->Commit(writes, {}, Durability::kDisk).ok());
  EXPECT_EQ(*SumOfRange(*store_, 0, 0, 0), HashRow(key, "two"));
  EXPECT_EQ(**store_->ReadRow(key), "two");
}

// What the commit changed that left it, nobody knows.
TEST_F(StoreTest, ANoteThatIsMissingFromTheLogPutsSumsInDoubt) {
  CommitMany(3);
  const std::string key = MakeRowKey(0, 1, "of the commit without a note");
  const EngineWrite row{Table::kRows, key, Bytes("v")};
  const SumsNote later{
      .number = 100,
      .previous = 99,
      .keyspaces = {{.keyspace = 0, .deltas = {{.leaf = 7, .sum = {1, 2}}}, .in_doubt = {}}}};
  ASSERT_TRUE(engine_.Apply({&row, 1}, Durability::kDisk, EncodeSumsNote(later)).ok());
  Restart(CrashKind::kProcess);
  EXPECT_GT(InDoubt(), 0u);
}

TEST_F(StoreTest, ReadRowsTellsAbsentFromUnreadable) {
  ASSERT_TRUE(Put(1, "one").ok());
  ASSERT_TRUE(Put(2, "two").ok());
  engine_.Corrupt(Table::kRows, MakeRowKey(0, 2, "k"));
  EXPECT_EQ(*store_->ReadRow(MakeRowKey(0, 3, "k")), nullptr);
  EXPECT_TRUE(absl::IsDataLoss(store_->ReadRow(MakeRowKey(0, 2, "k")).status()));
  EXPECT_EQ(**store_->ReadRow(MakeRowKey(0, 1, "k")), "one");
}

TEST_F(StoreTest, OtherWritesShareTheBatch) {
  const RowWrite row{MakeRowKey(0, 1, "k"), nullptr, Bytes("one")};
  const EngineWrite hint{Table::kHints, "hint", Bytes("h")};
  ASSERT_TRUE(store_->Commit({&row, 1}, {&hint, 1}, Durability::kDisk).ok());
  EXPECT_EQ(*engine_.Get(Table::kHints, "hint"), "h");
  ASSERT_TRUE(store_->Commit({}, {&hint, 1}, Durability::kDisk).ok());
  ASSERT_TRUE(store_->Commit({}, {}, Durability::kDisk).ok());
  Restart(CrashKind::kPower);
  EXPECT_EQ(InDoubt(), 0u);
}

TEST_F(StoreTest, ARestartBringsBackExactSums) {
  CommitMany(20);
  Restart(CrashKind::kProcess);
  EXPECT_EQ(InDoubt(), 0u) << "from notes alone";
  CommitMany(20);
  ASSERT_TRUE(store_->SaveSums().ok());
  EXPECT_EQ(store_->bytes_since_save(), 0u);
  Restart(CrashKind::kPower);
  EXPECT_EQ(InDoubt(), 0u) << "from a snapshot alone";
  CommitMany(20);
  EXPECT_GT(store_->bytes_since_save(), 0u);
  Restart(CrashKind::kPower);
  EXPECT_EQ(InDoubt(), 0u) << "from a snapshot and notes";
}

TEST_F(StoreTest, LossOfPowerTakesRowsAndSumsAlike) {
  CommitMany(10);
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(Commit(20, Durability::kMemory).ok());
  Restart(CrashKind::kPower);
  EXPECT_EQ(InDoubt(), 0u);
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(Commit(20, Durability::kMemory).ok());
  ASSERT_TRUE(store_->SaveSums().ok());
  Restart(CrashKind::kPower);
  EXPECT_EQ(InDoubt(), 0u);
}

TEST_F(StoreTest, AfterAGapInTheLogAllIsInDoubtUntilRecounted) {
  CommitMany(10);
  ASSERT_TRUE(store_->SaveSums().ok());
  CommitMany(10);
  engine_.LoseLog();
  Restart(CrashKind::kProcess);
  EXPECT_EQ(InDoubt(), size_t{kKeyspaces} * kMerkleLeaves);
  EXPECT_TRUE(absl::IsUnavailable(SumOfRange(*store_, 0, 0, 0).status()));

  // Commits and recounts take turns.
  bool more = true;
  for (int step = 0; more && step < 10'000; ++step) {
    more = store_->RecountSome(5);
    if (step < 20) {
      ASSERT_TRUE(Commit().ok());
    }
  }
  EXPECT_FALSE(more);
  EXPECT_EQ(InDoubt(), 0u);
  ASSERT_TRUE(store_->SaveSums().ok());
  CommitMany(3);
  Restart(CrashKind::kPower);
  EXPECT_EQ(InDoubt(), 0u);
}

TEST_F(StoreTest, AGarbledOrLostSnapshotPutsItsKeyspaceInDoubt) {
  CommitMany(10);
  ASSERT_TRUE(store_->SaveSums().ok());
  const EngineWrite changes[] = {{Table::kMeta, "sums/00000000", Bytes("garbage")},
                                 {Table::kMeta, "sums/00000001", nullptr},
                                 {Table::kMeta, "sums/nonsense", Bytes("garbage")}};
  ASSERT_TRUE(engine_.Apply(changes, Durability::kDisk, {}).ok());
  Restart(CrashKind::kProcess);
  EXPECT_TRUE(IsInDoubt(*store_, 0));
  EXPECT_TRUE(IsInDoubt(*store_, 1));
  EXPECT_FALSE(IsInDoubt(*store_, 2));
  CommitMany(5);
  Restart(CrashKind::kProcess);
  EXPECT_EQ(InDoubt(), 2 * size_t{kMerkleLeaves});
  RecountAll(*store_);
  EXPECT_EQ(InDoubt(), 0u);
}

TEST_F(StoreTest, AGarbledNotePutsAllInDoubt) {
  CommitMany(3);
  const EngineWrite write{Table::kMeta, "x", Bytes("y")};
  ASSERT_TRUE(engine_.Apply({&write, 1}, Durability::kDisk, "no note of ours").ok());
  CommitMany(3);
  Restart(CrashKind::kProcess);
  EXPECT_EQ(InDoubt(), size_t{kKeyspaces} * kMerkleLeaves);
}

TEST_F(StoreTest, AnUnreadableTableOfSnapshotsOrRowsMeansDoubt) {
  CommitMany(10);
  ASSERT_TRUE(store_->SaveSums().ok());
  engine_.Corrupt(Table::kMeta, "sums/00000000");
  engine_.Corrupt(Table::kRows, Contents(engine_, Table::kRows).begin()->first);
  Restart(CrashKind::kProcess);
  for (uint32_t keyspace = 0; keyspace < kKeyspaces; ++keyspace) {
    EXPECT_TRUE(IsInDoubt(*store_, keyspace));
    EXPECT_TRUE(absl::IsUnavailable(SumOfRange(*store_, keyspace, 0, 0).status()));
  }
  // Also of a keyspace of which nothing else is known.
  Restart(CrashKind::kProcess);
  EXPECT_TRUE(absl::IsDataLoss(VerifyAll(*store_).status()));
}

TEST_F(StoreTest, AFailedCommitChangesNothingAndPutsItsLeavesInDoubt) {
  ASSERT_TRUE(Put(1, "one").ok());
  engine_.FailNextWrite(kRefused);
  EXPECT_EQ(Put(1, "two"), kRefused);
  EXPECT_EQ(InDoubt(), 1u);
  EXPECT_TRUE(absl::IsUnavailable(SumOfRange(*store_, 0, 0, 0).status()));
  RecountAll(*store_);
  EXPECT_EQ(InDoubt(), 0u);
  EXPECT_EQ(*SumOfRange(*store_, 0, 0, 0), HashRow(MakeRowKey(0, 1, "k"), "one"));
}

TEST_F(StoreTest, AFailedCommitThatTurnsUpWithResumeIsDoubtedAgain) {
  ASSERT_TRUE(Put(1, "one").ok());
  engine_.FailNextWrite(kRefused, FailedBatch::kInLog);
  EXPECT_EQ(Put(1, "two"), kRefused);
  RecountAll(*store_);
  EXPECT_EQ(InDoubt(), 0u);
  ASSERT_TRUE(store_->Resume().ok());
  EXPECT_EQ(*engine_.Get(Table::kRows, MakeRowKey(0, 1, "k")), "two");
  EXPECT_EQ(InDoubt(), 1u);
  RecountAll(*store_);
  EXPECT_EQ(InDoubt(), 0u);
}

TEST_F(StoreTest, AFailedFirstCommitOfAKeyspaceIsNoTrap) {
  engine_.FailNextWrite(kRefused, FailedBatch::kInLog);
  EXPECT_EQ(Put(1, "one"), kRefused);
  ASSERT_TRUE(Put(uint64_t{9} << 48, "nine").ok());
  RecountAll(*store_);
  EXPECT_EQ(InDoubt(), 0u);
  Restart(CrashKind::kPower);
  EXPECT_EQ(InDoubt(), 1u);
  RecountAll(*store_);
  EXPECT_EQ(InDoubt(), 0u);
}

TEST_F(StoreTest, AFailedCommitStaysUndoneOnceAnotherHasSucceeded) {
  ASSERT_TRUE(Put(1, "one").ok());
  engine_.FailNextWrite(kRefused, FailedBatch::kInLog);
  EXPECT_EQ(Put(1, "two"), kRefused);
  ASSERT_TRUE(Put(2, "another row").ok());
  Restart(CrashKind::kPower);
  EXPECT_EQ(*engine_.Get(Table::kRows, MakeRowKey(0, 1, "k")), "one");
}

// The failed commit turns up in the log, before commits that did not know of it.
TEST_F(StoreTest, AFailedCommitThatTurnsUpAfterACrashIsDoubted) {
  for (const bool save : {false, true}) {
    ASSERT_TRUE(Put(1, "one").ok());
    engine_.FailNextWrite(kRefused, FailedBatch::kInLog);
    EXPECT_EQ(Put(1, save ? "two" : "three"), kRefused);
    RecountAll(*store_);
    if (save) {
      ASSERT_TRUE(store_->SaveSums().ok());
    }
    ASSERT_TRUE(Put(2, "another row of that leaf").ok());
    Restart(CrashKind::kPower);
    EXPECT_EQ(InDoubt(), 1u);
    RecountAll(*store_);
    EXPECT_EQ(InDoubt(), 0u);
  }
}

TEST_F(StoreTest, AFullDiskIsSurvived) {
  CommitMany(5);
  engine_.SetDiskFull(true);
  for (int i = 0; i < 5; ++i) EXPECT_TRUE(absl::IsResourceExhausted(Commit()));
  EXPECT_TRUE(absl::IsResourceExhausted(store_->SaveSums()));
  RecountAll(*store_);
  EXPECT_EQ(InDoubt(), 0u);
  engine_.SetDiskFull(false);
  CommitMany(5);
  EXPECT_EQ(InDoubt(), 0u);
}

TEST_F(StoreTest, VerifyFindsAndCorrectsWhatChangedBehindItsBack) {
  CommitMany(20);
  absl::StatusOr<Verifier::Findings> verified = VerifyAll(*store_);
  ASSERT_TRUE(verified.ok());
  EXPECT_EQ(verified->differences, 0u);
  EXPECT_EQ(verified->leaves, size_t{kKeyspaces} * kMerkleLeaves);
  EXPECT_EQ(verified->rows, engine_.EstimateSize().keys);

  const EngineWrite planted[] = {{Table::kRows, MakeRowKey(0, uint64_t{9} << 48, "planted"), Bytes("x")},
                                 {Table::kRows, MakeRowKey(77, 1, "planted"), Bytes("x")}};
  ASSERT_TRUE(engine_.Apply(planted, Durability::kDisk, {}).ok());
  verified = VerifyAll(*store_);
  ASSERT_TRUE(verified.ok());
  EXPECT_EQ(verified->differences, 2u);
  EXPECT_EQ(InDoubt(), 0u);
  EXPECT_EQ(*SumOfRange(*store_, 77, 0, 0), HashRow(planted[1].key, "x"));
  Restart(CrashKind::kPower);
  EXPECT_EQ(InDoubt(), 0u);
  EXPECT_EQ(VerifyAll(*store_)->differences, 0u);
}

// Rows change behind the place where it is, there, and before it: none of that is a difference.
TEST_F(StoreTest, VerifyingLeavesRoomForCommitsAndIsExactAllTheSame) {
  CommitMany(100);
  const EngineWrite planted[] = {{Table::kRows, MakeRowKey(0, uint64_t{9} << 48, "planted"), Bytes("x")},
                                 {Table::kRows, MakeRowKey(2, uint64_t{9} << 48, "planted"), Bytes("x")}};
  ASSERT_TRUE(engine_.Apply(planted, Durability::kDisk, {}).ok());
  const uint64_t rows = engine_.EstimateSize().keys;
  Verifier verifier;
  uint64_t steps = 0;
  for (uint64_t read = 0; store_->VerifySome(verifier, 10); read = verifier.findings().rows) {
    ASSERT_LT(++steps, rows) << "it does not end";
    ASSERT_LE(verifier.findings().rows - read, 10 + 12) << "a leaf has at most twelve rows";
    ASSERT_TRUE(Commit(5).ok());
  }
  EXPECT_GT(steps, rows / 22);
  EXPECT_TRUE(verifier.first_error().ok());
  EXPECT_EQ(verifier.findings().differences, 2u);
  EXPECT_EQ(verifier.findings().leaves, size_t{kKeyspaces} * kMerkleLeaves);
  EXPECT_EQ(InDoubt(), 0u);
  EXPECT_EQ(VerifyAll(*store_)->differences, 0u);
}

// The keyspace that is being verified, and one that was not yet.
TEST_F(StoreTest, KeyspacesMayBeDroppedWhileTheyAreVerified) {
  CommitMany(100);
  Verifier verifier;
  while (verifier.keyspace() == 0) ASSERT_TRUE(store_->VerifySome(verifier, 50));
  ASSERT_LT(verifier.leaf(), kMerkleLeaves);
  ASSERT_TRUE(DropAll(*store_, 1).ok());
  ASSERT_TRUE(store_->VerifySome(verifier, 50));
  EXPECT_EQ(verifier.keyspace(), 2u);
  ASSERT_TRUE(DropAll(*store_, 2).ok());
  EXPECT_FALSE(store_->VerifySome(verifier, 50));
  EXPECT_TRUE(verifier.first_error().ok());
  EXPECT_EQ(verifier.findings().differences, 0u);
}

TEST_F(StoreTest, ACorrectionThatCouldNotBeSavedIsDoubtedByTheNextLife) {
  ASSERT_TRUE(Put(1, "one").ok());
  const EngineWrite planted{Table::kRows, MakeRowKey(0, 2, "planted"), Bytes("x")};
  ASSERT_TRUE(engine_.Apply({&planted, 1}, Durability::kDisk, {}).ok());
  engine_.SetDiskFull(true);
  EXPECT_EQ(VerifyAll(*store_)->differences, 1u);
  EXPECT_EQ(InDoubt(), 0u);
  engine_.SetDiskFull(false);
  ASSERT_TRUE(Put(uint64_t{9} << 48, "nine").ok());
  Restart(CrashKind::kPower);
  EXPECT_EQ(InDoubt(), 1u);
}

TEST_F(StoreTest, AnUnreadableLeafStaysInDoubtAndHoldsUpNoOther) {
  for (uint64_t leaf = 0; leaf < 10; ++leaf) ASSERT_TRUE(Put(leaf << 48, "value").ok());
  engine_.LoseLog();
  Restart(CrashKind::kProcess);
  const std::string key = MakeRowKey(0, uint64_t{4} << 48, "k");
  engine_.Corrupt(Table::kRows, key);
  RecountAll(*store_);
  ASSERT_EQ(store_->Tree(0)->in_doubt().size(), 1u);
  EXPECT_TRUE(store_->Tree(0)->in_doubt().Contains(4));
  EXPECT_TRUE(absl::IsDataLoss(VerifyAll(*store_).status()));
  EXPECT_EQ(store_->Tree(0)->in_doubt().size(), 1u);

  // Repaired from a replica: the old bytes are not known, so the sum stays in doubt until it is recounted.
  const RowWrite repair{key, nullptr, Bytes("value")};
  ASSERT_TRUE(store_->Commit({&repair, 1}, {}, Durability::kDisk).ok());
  ASSERT_TRUE(store_->SaveSums().ok());
  RecountAll(*store_);
  EXPECT_EQ(InDoubt(), 0u);
}

TEST_F(StoreTest, SumOfRangeIsTheSumOfTheRowsInIt) {
  CommitMany(60);
  for (int i = 0; i < 300; ++i) {
    const uint32_t keyspace = static_cast<uint32_t>(rows_.Next(kKeyspaces));
    const auto token = [&] {
      switch (rows_.Next(4)) {
        case 0:
          return rows_.Next(8) << 48 | rows_.Next(4) << 40;  // on a row of a crowded leaf
        case 1:
          return (rows_.Next(kMerkleLeaves) << 48) - rows_.Next(2);  // around the edge of a leaf
        case 2:
          return rows_.Next(2) ? uint64_t{0} : UINT64_MAX;
        default:
          return rows_.Next(UINT64_MAX);
      }
    };
    const uint64_t begin = token();
    const uint64_t end = i % 10 == 0 ? begin : token();
    RowHash naive;
    for (const auto& [key, value] : Contents(engine_, Table::kRows)) {
      RowKeyParts parts;
      ASSERT_TRUE(ParseRowKey(key, parts));
      if (parts.keyspace != keyspace) continue;
      // How far clockwise: `begin` itself is the last token of its own range.
      const uint64_t distance = parts.token - begin - 1;
      if (begin == end || distance <= end - begin - 1) naive += HashRow(key, value);
    }
    EXPECT_EQ(ToString(*SumOfRange(*store_, keyspace, begin, end)), ToString(naive)) << begin << " " << end;
  }
}

TEST_F(StoreTest, ADroppedKeyspaceIsForgotten) {
  CommitMany(20);
  ASSERT_TRUE(store_->SaveSums().ok());
  ASSERT_TRUE(DropAll(*store_, 1).ok());
  EXPECT_EQ(store_->Tree(1), nullptr);
  EXPECT_EQ(*SumOfRange(*store_, 1, 0, 0), RowHash{});
  EXPECT_EQ(InDoubt(), 0u);
  CommitMany(3);
  Restart(CrashKind::kPower);
  EXPECT_EQ(InDoubt(), 0u);
  ASSERT_TRUE(DropAll(*store_, 4711).ok());
}

TEST_F(StoreTest, ADropThatFailsHalfWayLeavesDoubt) {
  CommitMany(20);
  engine_.FailNextWrite(kRefused);
  EXPECT_EQ(DropAll(*store_, 1), kRefused);
  EXPECT_EQ(InDoubt(), 0u) << "nothing was done yet";
  Restart(CrashKind::kPower);
  EXPECT_EQ(InDoubt(), 0u);
}

TEST_F(StoreTest, ADropErasesWhatIsCommittedWhereItHasBeen) {
  CommitMany(200);
  const KeyRange all = {RowKeyFloor(0, 0), RowKeyCeiling(0, UINT64_MAX)};
  const size_t rows = Contents(engine_, Table::kRows, all).size();
  while (Contents(engine_, Table::kRows, all).size() > rows / 2) ASSERT_FALSE(*store_->DropSome(0));
  ASSERT_TRUE(Put(0, "late").ok());
  ASSERT_TRUE(DropAll(*store_, 0).ok());
  EXPECT_EQ(Contents(engine_, Table::kRows, all).size(), 0u);
}

TEST_F(StoreTest, ADropLeavesRoomForCommitsAndGoesOnAfterACrash) {
  CommitMany(200);
  ASSERT_TRUE(store_->SaveSums().ok());
  const auto rows_of = [&](uint32_t keyspace) {
    return Contents(engine_, Table::kRows, {RowKeyFloor(keyspace, 0), RowKeyCeiling(keyspace, UINT64_MAX)})
        .size();
  };
  const size_t rows = rows_of(1);
  ASSERT_FALSE(*store_->DropSome(1));
  CommitMany(3);
  EXPECT_FALSE(store_->RecountSome(1'000'000)) << "what is on its way out is not counted";
  EXPECT_EQ(IsInDoubt(*store_, 1), true);
  EXPECT_FALSE(store_->counts().totals().contains(1));
  ASSERT_FALSE(*store_->DropSome(1));
  EXPECT_EQ(VerifyAll(*store_)->differences, 0u);
  ASSERT_TRUE(store_->SaveSums().ok());
  Restart(CrashKind::kPower);
  EXPECT_LT(rows_of(1), rows);
  EXPECT_GT(rows_of(1), 0u);
  EXPECT_EQ(InDoubt(), kMerkleLeaves);
  ASSERT_THAT(store_->keyspaces(), testing::Contains(1u));
  ASSERT_TRUE(DropAll(*store_, 1).ok());
  EXPECT_EQ(rows_of(1), 0u);
  EXPECT_GT(rows_of(0), 0u);
  Restart(CrashKind::kPower);
  EXPECT_EQ(InDoubt(), 0u);
  EXPECT_THAT(store_->keyspaces(), testing::Not(testing::Contains(1u)));
}

}  // namespace
}  // namespace gyre
