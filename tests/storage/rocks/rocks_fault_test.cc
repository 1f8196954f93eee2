// A disk that refuses: the engine says so, acknowledges nothing that is not durable, and goes on when it may.
#include <gtest/gtest.h>

#include "storage/rocks/rocks_engine.h"
#include "tests/storage/at_once.h"
#include "tests/storage/fault_file_system.h"
#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

class RocksFault : public testing::Test {
 protected:
  RocksFault() { Open(); }

  absl::Status TryOpen() {
    absl::StatusOr<std::unique_ptr<Engine>> engine = RocksEngine::Open(files_->store(), {.env = &env_});
    if (!engine.ok()) return engine.status();
    engine_ = *std::move(engine);
    store_ = std::make_unique<Store>(*engine_);
    return absl::OkStatus();
  }
  void Open() { ASSERT_EQ(TryOpen(), absl::OkStatus()); }
  void Close() {
    store_.reset();
    engine_.reset();
  }
  void Fail(unsigned ops, const rocksdb::IOStatus& status, uint64_t count = 1) {
    files_->Inject({.ops = ops, .after = 0, .count = count, .status = status});
  }
  absl::Status Put(const std::string& before, const std::string& after,
                   Durability durability = Durability::kDisk) {
    const RowWrite row{kKey, before.empty() ? nullptr : Bytes(before), Bytes(after)};
    return store_->Commit({&row, 1}, {}, durability);
  }
  std::string Row() { return engine_->Get(Table::kRows, kKey).value_or("none"); }

  const std::string kKey = MakeRowKey(0, 1, "k");
  const rocksdb::IOStatus kBroken = rocksdb::IOStatus::IOError("it is broken");
  const rocksdb::IOStatus kFull = rocksdb::IOStatus::NoSpace("there is no room");

  TemporaryDirectory directory_;
  std::shared_ptr<FaultFileSystem> files_ = std::make_shared<FaultFileSystem>(directory_.path(), /*seed=*/1);
  ImpatientEnv env_{files_};
  std::unique_ptr<Engine> engine_;
  std::unique_ptr<Store> store_;
};

// RocksDB would abort the process: at a sync of a log to which a write failed, and the other way round.
TEST_F(RocksFault, AfterAFailureTheLogIsLeftAloneUntilResume) {
  std::string row;
  for (const unsigned op : {kOpAppend, kOpSync}) {
    for (const bool broken : {true, false}) {
      ASSERT_TRUE(Put(row, "one").ok());
      Fail(op, broken ? kBroken : kFull);
      const absl::Status status = Put("one", "two");
      EXPECT_EQ(status.code(),
                broken ? absl::StatusCode::kUnavailable : absl::StatusCode::kResourceExhausted);
      EXPECT_EQ(Row(), "one");
      // The reason stays the same, also when the disk would be willing again.
      EXPECT_EQ(engine_->Sync(), status);
      EXPECT_EQ(Put("one", "three"), status);
      EXPECT_EQ(Put("one", "three", Durability::kMemory), status);
      EXPECT_EQ(store_->SaveSums(), status);
      EXPECT_EQ(DropAll(*store_, 0), status);
      EXPECT_EQ(Row(), "one");
      ASSERT_EQ(store_->Resume(), absl::OkStatus());
      row = Row();
      EXPECT_TRUE(row == "one" || row == "two") << row;
      ASSERT_TRUE(Put(row, "four").ok());
      row = "four";
    }
  }
}

TEST_F(RocksFault, AFailedSyncIsNotForgotten) {
  ASSERT_TRUE(Put("", "one", Durability::kMemory).ok());
  Fail(kOpSync, kBroken);
  const absl::Status status = engine_->Sync();
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_EQ(Put("one", "two"), status) << "the kernel may have dropped what lies before it in the log";
  ASSERT_EQ(store_->Resume(), absl::OkStatus());
  EXPECT_EQ(Row(), "one");
  ASSERT_TRUE(Put("one", "two").ok());
  Close();
  files_->Restart();
  Open();
  EXPECT_EQ(Row(), "two");
}

// The batch is whole in the log, and only the sync failed.
TEST_F(RocksFault, AFailedCommitThatTurnsUpWithResumeIsDoubtedAgain) {
  ASSERT_TRUE(Put("", "one").ok());
  Fail(kOpSync, kBroken);
  EXPECT_FALSE(Put("one", "two").ok());
  RecountAll(*store_);
  EXPECT_EQ(ExpectExactOrInDoubt(*store_, 1), 0u);
  ASSERT_EQ(store_->Resume(), absl::OkStatus());
  EXPECT_EQ(Row(), "two");
  EXPECT_EQ(ExpectExactOrInDoubt(*store_, 1), 1u);
  RecountAll(*store_);
  EXPECT_EQ(ExpectExactOrInDoubt(*store_, 1), 0u);
  EXPECT_EQ(store_->counts().totals().at(0).bytes, kKey.size() + 3);
}

TEST_F(RocksFault, WhileTheDiskIsFullResumeIsRefusedAndReadsGoOnAfterwards) {
  ASSERT_TRUE(Put("", "one").ok());
  Fail(kOpAppend | kOpCreate, kFull, /*count=*/1'000'000);
  EXPECT_TRUE(absl::IsResourceExhausted(Put("one", "two")));
  EXPECT_EQ(Row(), "one");
  EXPECT_TRUE(absl::IsResourceExhausted(store_->Resume()));
  files_->Calm();
  ASSERT_EQ(store_->Resume(), absl::OkStatus());
  EXPECT_EQ(Row(), "one");
  EXPECT_TRUE(Put("one", "two").ok());
}

// It was mounted read-only, say. Without an open store its node would answer no reads.
TEST_F(RocksFault, WhileTheDiskTakesNoFilesTheStoreStaysOpenForReads) {
  ASSERT_TRUE(Put("", "one").ok());
  Fail(kOpsThatWrite, kBroken, /*count=*/1'000'000);
  EXPECT_TRUE(absl::IsUnavailable(Put("one", "two")));
  EXPECT_TRUE(absl::IsUnavailable(store_->Resume()));
  EXPECT_EQ(Row(), "one");
  files_->Calm();
  ASSERT_EQ(store_->Resume(), absl::OkStatus());
  EXPECT_EQ(Row(), "one");
  EXPECT_TRUE(Put("one", "two").ok());
}

// A transient error of a read is not damage, for which a node would rebuild its store.
TEST_F(RocksFault, AReadThatFailsIsNoDamage) {
  ASSERT_TRUE(Put("", "one").ok());
  for (uint64_t after = 0; after < 30; ++after) {
    Close();
    files_->Inject({.ops = kOpReadAll | kOpRead, .after = after, .count = 1, .status = kBroken});
    const absl::Status status = TryOpen();
    EXPECT_TRUE(status.ok() || absl::IsUnavailable(status)) << "read " << after << ": " << status;
    files_->Calm();
    if (!status.ok()) Open();
    EXPECT_EQ(Row(), "one");
  }
}

}  // namespace
}  // namespace gyre
