// The store on a disk that refuses and on one that loses power: what was acknowledged is there, a batch is
// there wholly or not at all, and every sum is exact or in doubt.
//
// A seed is a history of some lives of a store. Seed 17 alone: --gtest_filter='Seeds/StoreUnderFire.*/17'.
#include <gtest/gtest.h>

#include "storage/rocks/rocks_engine.h"
#include "tests/storage/expected_store.h"
#include "tests/storage/fault_file_system.h"
#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

constexpr int kFireSeeds = 50;
constexpr int kLives = 8;
constexpr int kStepsMax = 40;

class StoreUnderFire : public testing::TestWithParam<int> {
 protected:
  void TearDown() override { Close(); }

  uint64_t Random(uint64_t below) { return random_() % below; }
  bool OneIn(uint64_t many) { return Random(many) == 0; }

  // A life of the store, from its start to its end.
  void Live() {
    refused_before_ = files_->refused();
    if (OneIn(3)) BringWeather();
    Start();
    if (HasFailure()) return;
    BringWeather();
    for (uint64_t step = Random(kStepsMax); step > 0 && files_->powered() && !HasFailure(); --step) Step();
    Close();
    if (!files_->powered() || OneIn(2)) LosePower();
    files_->Calm();
  }

  void BringWeather() {
    const uint64_t kind = Random(5);
    if (kind < 2) files_->CutPowerAfter(Random(OneIn(2) ? 40 : 400));
    if (kind == 2 || kind == 3) files_->Inject(RandomFault());
  }

  FaultFileSystem::Fault RandomFault() {
    static constexpr unsigned kKinds[] = {
        kOpAppend,  kOpAppend | kOpCreate,       kOpSync, kOpRename, kOpSyncDirectory, kOpDelete, kOpRead,
        kOpReadAll, kOpsThatWrite & ~kOpSyncLeft};
    FaultFileSystem::Fault fault;
    fault.ops = kKinds[Random(std::size(kKinds))];
    fault.after = Random(OneIn(2) ? 4 : 100);
    fault.count = OneIn(2) ? 1 : 1 + Random(30);
    fault.status = OneIn(2) ? rocksdb::IOStatus::IOError("the disk is made to refuse")
                            : rocksdb::IOStatus::NoSpace("the disk is made to be full");
    fault.status.SetRetryable(fault.status.IsNoSpace());  // as the operating system's file system has it
    return fault;
  }

  // Opens the store in whatever weather, and again in calm if need be.
  void Start() {
    absl::Status status = Open();
    if (!status.ok()) ExpectRefusal(status);
    if (!status.ok() || !files_->powered()) {
      Close();
      if (!files_->powered() || OneIn(2)) LosePower();
      files_->Calm();
      status = Open();
    }
    ASSERT_TRUE(status.ok()) << status;
    files_->Calm();
    store_ = std::make_unique<Store>(*engine_);
    const size_t in_doubt = Reckon();
    // A log that could not be renamed into the archive is missing from what is replayed.
    exact_ = exact_ && files_->refused() == refused_reckoned_;
    EXPECT_TRUE(!exact_ || in_doubt == 0) << in_doubt << " leaves in doubt for no reason";
    // All is recounted now. What is on disk would lead to the same doubt again, or to it now: what was not
    // synced of an old log is still lost with the power.
    if (!exact_) SaveCalmly();
    exact_ = true;
    refused_reckoned_ = files_->refused();
  }

  // What RocksDB's threads met in the weather at the start may have left it refusing.
  void SaveCalmly() {
    absl::Status status = store_->SaveSums();
    if (!status.ok()) {
      ExpectRefusal(status);
      EXPECT_EQ(store_->Resume(), absl::OkStatus());
      status = store_->SaveSums();
    }
    EXPECT_EQ(status, absl::OkStatus());
  }

  absl::Status Open() {
    RocksOptions options{.cache_bytes = 64 << 10, .write_buffer_bytes = 128 << 10, .log_bytes_max = 64 << 20};
    options.env = &env_;
    options.met_damage = [this](const absl::Status& damage) {
      const std::lock_guard lock(damage_mutex_);
      damage_.Update(damage);
    };
    absl::StatusOr<std::unique_ptr<Engine>> engine = RocksEngine::Open(files_->store(), options);
    if (!engine.ok()) return engine.status();
    engine_ = *std::move(engine);
    return absl::OkStatus();
  }
  void Close() {
    store_.reset();
    engine_.reset();
    refuses_ = false;
    const std::lock_guard lock(damage_mutex_);
    EXPECT_TRUE(damage_.ok()) << damage_;
  }
  void LosePower() {
    files_->Restart();
    ++power_losses_;
    power_lost_ = true;
  }

  void Step() {
    switch (Random(16)) {
      case 0:
        return Save();
      case 1:
        store_->RecountSome(1 + Random(100));
        return;
      case 2:
        return Read();
      case 3:
      case 4:
      case 5:
      case 6:
        if (refuses_) return Resume();
        [[fallthrough]];
      default:
        return Commit(OneIn(4) ? Durability::kMemory : Durability::kDisk);
    }
  }

  void Commit(Durability durability) {
    NumberedBatch batch = MakeBatch(static_cast<uint64_t>(GetParam()), next_number_++,
                                    [this](const std::string& key) { return seen_.RowAt(key); });
    const absl::Status status = CommitBatch(*store_, batch, durability);
    Fate fate = Fate::kRefused;
    if (status.ok()) {
      EXPECT_FALSE(refuses_) << "acknowledged after a write that failed";
      seen_.Apply(batch);
      if (files_->powered()) fate = durability == Durability::kDisk ? Fate::kDurable : Fate::kApplied;
    } else {
      ExpectRefusal(status);
      refuses_ = true;
    }
    exact_ = exact_ && (fate == Fate::kDurable || !files_->powered());
    uncertain_.push_back({std::move(batch), fate});
    if (fate == Fate::kDurable) AllIsDurable();
  }

  void Save() {
    const absl::Status status = store_->SaveSums();
    if (!status.ok()) return ExpectRefusal(status);
    if (files_->powered()) AllIsDurable();
  }

  // The log is synced in order.
  void AllIsDurable() {
    for (Uncertain& each : uncertain_) {
      if (each.fate == Fate::kApplied) each.fate = Fate::kDurable;
    }
  }

  // A row is as it is, or cannot be read: it is never another one, or gone.
  void Read() {
    for (int i = 0; i < 8; ++i) {
      const std::string key = RandomRowKey(random_);
      const absl::StatusOr<RecordBytes> row = store_->ReadCachedRow(key).value_or(store_->ReadRow(key));
      if (row.ok()) {
        EXPECT_TRUE(SameRecord(*row, seen_.RowAt(key))) << testing::PrintToString(key);
      } else {
        ExpectRefusal(row.status());
      }
    }
  }

  // As a node does that finds its disk willing again.
  void Resume() {
    if (OneIn(2)) files_->Calm();
    const absl::Status status = store_->Resume();
    if (!status.ok()) return ExpectRefusal(status);
    files_->Calm();
    refuses_ = false;
    if (!files_->powered()) return;
    ++resumptions_;
    Reckon();
    BringWeather();
  }

  // Finds which batches are in the store, and expects it to be what these make it. Returns how many leaves
  // were in doubt.
  size_t Reckon() {
    for (const Uncertain& each : uncertain_) {
      const bool there = HasBatch(*engine_, each.batch.number);
      EXPECT_TRUE(there || each.fate == Fate::kRefused || (each.fate == Fate::kApplied && power_lost_))
          << "batch " << each.batch.number << " was acknowledged and is lost";
      if (there) known_.Apply(each.batch);
      turned_up_ += there && each.fate == Fate::kRefused;
    }
    uncertain_.clear();
    seen_ = known_;
    power_lost_ = false;
    return known_.ExpectIs(*store_);
  }

  // The disk is the reason, and nothing is damaged.
  void ExpectRefusal(const absl::Status& status) {
    EXPECT_TRUE(absl::IsUnavailable(status) || absl::IsResourceExhausted(status)) << status;
    EXPECT_GT(files_->refused(), refused_before_) << "for no reason: " << status;
    ++refusals_;
  }

  enum class Fate : uint8_t { kDurable, kApplied, kRefused };
  struct Uncertain {
    NumberedBatch batch;
    Fate fate;
  };

  std::mt19937_64 random_{static_cast<uint64_t>(GetParam())};
  TemporaryDirectory directory_;
  std::shared_ptr<FaultFileSystem> files_ =
      std::make_shared<FaultFileSystem>(directory_.path(), static_cast<uint64_t>(GetParam()));
  ImpatientEnv env_{files_};
  std::unique_ptr<Engine> engine_;
  std::unique_ptr<Store> store_;

  std::mutex damage_mutex_;
  absl::Status damage_;

  uint64_t next_number_ = 1;
  ExpectedStore known_;               // when it was reckoned last
  std::vector<Uncertain> uncertain_;  // since then, in order
  ExpectedStore seen_;                // what reads must show
  bool refuses_ = false;              // a write failed, and the store was not resumed
  bool power_lost_ = false;           // since the store was reckoned
  bool exact_ = true;                 // no leaf may be in doubt after the next start

  uint64_t refused_reckoned_ = 0;  // operations, before all was exact
  uint64_t refused_before_ = 0;    // this life
  uint64_t power_losses_ = 0;
  uint64_t refusals_ = 0;
  uint64_t resumptions_ = 0;
  uint64_t turned_up_ = 0;
};

TEST_P(StoreUnderFire, WhatWasAcknowledgedIsThereAndSumsAreExact) {
  for (int life = 0; life < kLives && !HasFailure(); ++life) Live();
  if (!HasFailure()) Start();
  RecordProperty("power_losses", static_cast<int>(power_losses_));
  RecordProperty("refusals", static_cast<int>(refusals_));
  RecordProperty("resumptions", static_cast<int>(resumptions_));
  RecordProperty("turned_up", static_cast<int>(turned_up_));
  RecordProperty("tables", static_cast<int>(files_->created(".sst")));
  EXPECT_FALSE(HasFailure()) << "seed " << GetParam();
}

INSTANTIATE_TEST_SUITE_P(Seeds, StoreUnderFire, testing::Range(0, kFireSeeds));

}  // namespace
}  // namespace gyre
