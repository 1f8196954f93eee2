// Random commits, failures, crashes, drops and verifications of one store.
//
// Each seed records a digest of the engine's writes and of the store's answers. A change that should keep the
// store's behaviour must keep these digests. To compare two builds, run both with STORE_SEEDS=200 and
// --gtest_output=json, and compare the property "trace".
#include <absl/strings/str_cat.h>
#include <cstdlib>
#include <gtest/gtest.h>

#include "storage/store/store.h"
#include "tests/storage/at_once.h"
#include "tests/storage/worlds.h"

namespace gyre {
namespace {

constexpr uint32_t kFaultyKeyspaces = 3;
constexpr uint32_t kPartitioned = 1;
constexpr uint64_t kLargeToken = MerkleTree::FloorOf(3) + 5;
constexpr RowTotals kLimits = {.rows = 32, .bytes = 64 << 20};

class RecordingEngine final : public MemoryEngine {
 public:
  RecordingEngine() : MemoryEngine({.log_batches_max = 40}) {}

  void Record(const auto&... parts) { digest_ = HashRow(ToString(digest_), absl::StrCat(parts...)); }
  std::string digest() const { return ToString(digest_); }

  absl::Status Apply(std::span<const EngineWrite> writes, Durability durability,
                     std::string_view note) override {
    for (const EngineWrite& write : writes) {
      Record(static_cast<int>(write.table), " ", write.key, " ", write.value ? "+" + *write.value : "-", " ",
             write.frees);
    }
    Record("apply ", static_cast<int>(durability), std::string(note));
    return MemoryEngine::Apply(writes, durability, note);
  }
  absl::Status Sync() override {
    Record("sync");
    return MemoryEngine::Sync();
  }
  absl::StatusOr<bool> EraseSome(Table table, KeyRange& range) override {
    Record("erase ", static_cast<int>(table), range.begin, " ", range.end);
    return MemoryEngine::EraseSome(table, range);
  }
  void ForgetLogBefore(uint64_t place) override {
    Record("forget ", place);
    MemoryEngine::ForgetLogBefore(place);
  }

 private:
  RowHash digest_;
};

class StoreUnderFaults : public testing::TestWithParam<int> {
 protected:
  StoreUnderFaults() { Open(); }

  void Open() {
    store_ = std::make_unique<Store>(engine_);
    store_->CountPartitions(kPartitioned, kLimits);
    verifier_ = Verifier();
  }
  uint32_t AnyKeyspace() { return static_cast<uint32_t>(rows_.Next(kFaultyKeyspaces)); }

  // Small rows all over the ring, with some tombstones. Or large rows of one token, which fill a partition,
  // and make scans stop within their leaf.
  std::vector<RowWrite> Writes() {
    if (rows_.Next(3) != 0) {
      std::vector<RowWrite> writes = rows_.Writes(*store_, 5);
      if (rows_.Next(2) == 0) {
        Record tombstone;
        tombstone.seen.Add({{1, 0}, Timestamp(1 + rows_.Next(100))});
        writes.back().after = Bytes(EncodeRecord(tombstone));
      }
      return writes;
    }
    std::vector<RowWrite> writes;
    const uint32_t keyspace = AnyKeyspace();
    for (uint64_t number = rows_.Next(4); number < 48; number += 1 + rows_.Next(4)) {
      const std::string key = MakeRowKey(keyspace, kLargeToken, absl::StrCat("large", number));
      const RecordBytes after = Bytes(std::string((48 << 10) + rows_.Next(100), 'x'));
      writes.push_back({key, store_->ReadRow(key).value(), rows_.Next(6) == 0 ? nullptr : after});
    }
    return writes;
  }

  void FailAWrite() {
    using enum MemoryEngine::FailedBatch;
    engine_.FailNextWrite(kRefused, rows_.Next(2) != 0 ? kInLog : kGone);
    if (rows_.Next(6) == 0) {
      ASSERT_EQ(store_->SaveSums(), kRefused);
    } else if (rows_.Next(6) == 0) {
      ASSERT_EQ(DropAll(*store_, AnyKeyspace()), kRefused);
    } else {
      ASSERT_EQ(store_->Commit(Writes(), {}, Durability::kDisk), kRefused);
    }
  }

  void Drop() {
    if (rows_.Next(8) == 0) {
      ASSERT_TRUE(DropAll(*store_, AnyKeyspace()).ok());
      store_->CountPartitions(kPartitioned, kLimits);
    } else if (rows_.Next(8) == 0) {
      ASSERT_TRUE(store_->DropSome(kFaultyKeyspaces - 1).ok());
    }
  }

  void VerifySome() {
    const bool more = store_->VerifySome(verifier_, 1 + rows_.Next(30));
    engine_.Record(verifier_.keyspace(), " ", verifier_.leaf(), " ", verifier_.findings().rows,
                   verifier_.ahead().begin);
    ASSERT_EQ(verifier_.findings().differences, 0u);
    ASSERT_TRUE(verifier_.first_error().ok());
    if (more && rows_.Next(8) != 0) return;
    if (more) store_->AbandonVerifying(verifier_);
    verifier_ = Verifier();
  }

  void Step() {
    using enum MemoryEngine::CrashKind;
    const uint64_t choice = rows_.Next(22);
    if (choice == 0) {
      ASSERT_TRUE(store_->SaveSums().ok());
    } else if (choice <= 3) {
      engine_.Record(store_->RecountSome(1 + rows_.Next(300)));
    } else if (choice <= 5) {
      FailAWrite();
    } else if (choice == 6) {
      store_.reset();
      engine_.Crash(rows_.Next(2) != 0 ? kPower : kProcess);
      Open();
    } else if (choice == 7) {
      Drop();
    } else if (choice == 8) {
      if (rows_.Next(8) == 0) engine_.LoseLog();
    } else if (choice == 9) {
      ASSERT_TRUE(store_->Resume().ok());
    } else if (choice <= 13) {
      VerifySome();
    } else {
      const Durability durability = rows_.Next(2) != 0 ? Durability::kDisk : Durability::kMemory;
      ASSERT_TRUE(store_->Commit(Writes(), {}, durability).ok());
    }
  }

  void RecordAnswers() {
    engine_.Record(store_->collectible(), " ", store_->bytes_since_save(),
                   store_->counts().totals_are_exact());
    for (const auto& [keyspace, totals] : store_->counts().totals())
      engine_.Record(keyspace, " ", totals.rows, " ", totals.bytes);
    for (const std::string& full :
         store_->counts().TakeFullPartitions().value_or(std::vector<std::string>{"same"}))
      engine_.Record(full);
    for (const LargePartition& large : store_->counts().LargestPartitions())
      engine_.Record(large.key, large.fullness);
    for (uint32_t keyspace = 0; keyspace < kFaultyKeyspaces; ++keyspace) {
      const absl::StatusOr<RowHash> sum =
          SumOfRange(*store_, keyspace, kLargeToken - 2, MerkleTree::FloorOf(7) + 1);
      engine_.Record(sum.ok() ? ToString(*sum) : "in doubt", store_->counts().never_held(keyspace));
    }
  }

  RecordingEngine engine_;
  RowMaker rows_{static_cast<uint64_t>(GetParam()), kFaultyKeyspaces};
  std::unique_ptr<Store> store_;
  Verifier verifier_;
};

// Whatever fails, crashes or is lost, a sum is exact or in doubt; and recounting ends all doubt.
TEST_P(StoreUnderFaults, SumsAreExactOrInDoubt) {
  for (int step = 0; step < 120; ++step) {
    Step();
    RecordAnswers();
    if (step % 5 == 0) ExpectExactOrInDoubt(*store_, kFaultyKeyspaces);
    ASSERT_FALSE(HasFailure()) << "step " << step;
  }
  ASSERT_TRUE(DropAll(*store_, kFaultyKeyspaces - 1).ok()) << "which may have begun";
  RecountAll(*store_);
  EXPECT_EQ(ExpectExactOrInDoubt(*store_, kFaultyKeyspaces), 0u);
  RecordAnswers();
  RecordProperty("trace", engine_.digest());
}

int SeedCount() {
  const char* const count = std::getenv("STORE_SEEDS");
  return count == nullptr ? 40 : std::stoi(count);
}

INSTANTIATE_TEST_SUITE_P(Seeds, StoreUnderFaults, testing::Range(1, SeedCount() + 1));

}  // namespace
}  // namespace gyre
