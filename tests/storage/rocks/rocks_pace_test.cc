// How fast flushes and compactions may write, and that their limit always has a way out.
#include "storage/rocks/rocks_pace.h"

#include <absl/time/clock.h>
#include <gtest/gtest.h>
#include <string>

#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_pressure.h"
#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

constexpr uint64_t kPaceMiB = 1 << 20;

// Level 0 has just become due: eight flushes, and as much in the level below.
constexpr WriteLoad kSteadyLoad = {.bytes_per_second = 3 * kPaceMiB,
                                   .flush_bytes = 128 * kPaceMiB,
                                   .full_memtables = kMemtablesPerFlush,
                                   .level0_files = kFlushesPerCompaction,
                                   .pending_bytes = 1536 * kPaceMiB};

BackgroundRates RatesWith(uint64_t WriteLoad::* field, uint64_t value) {
  WriteLoad load = kSteadyLoad;
  load.*field = value;
  return RatesFor(load);
}

TEST(RocksPace, TheRatesFollowWhatIsWrittenAndWhatWaits) {
  EXPECT_EQ(RatesFor(kSteadyLoad), (BackgroundRates{16 * kPaceMiB, 12 * kPaceMiB}));
  EXPECT_EQ(RatesWith(&WriteLoad::bytes_per_second, 30 * kPaceMiB),
            (BackgroundRates{160 * kPaceMiB, 120 * kPaceMiB}));
  EXPECT_EQ(RatesWith(&WriteLoad::bytes_per_second, 100 << 10),
            (BackgroundRates{4 * kPaceMiB, 4 * kPaceMiB}));
  EXPECT_EQ(RatesWith(&WriteLoad::pending_bytes, 15360 * kPaceMiB),
            (BackgroundRates{16 * kPaceMiB, 120 * kPaceMiB}));
}

TEST(RocksPace, FewWritesDoNotDrawOutALargeBacklog) {
  WriteLoad load = kSteadyLoad;
  load.bytes_per_second = 100 << 10;
  load.pending_bytes = 24'000 * kPaceMiB;
  EXPECT_EQ(RatesFor(load).compactions, 40 * kPaceMiB);
}

TEST(RocksPace, WorkThatIsBehindHasNoLimit) {
  EXPECT_EQ(RatesWith(&WriteLoad::full_memtables, 18), RatesFor(kSteadyLoad));
  EXPECT_EQ(RatesWith(&WriteLoad::full_memtables, 19), (BackgroundRates{0, 12 * kPaceMiB}));
  EXPECT_EQ(RatesWith(&WriteLoad::level0_files, 10), RatesFor(kSteadyLoad));
  EXPECT_EQ(RatesWith(&WriteLoad::level0_files, 11), (BackgroundRates{16 * kPaceMiB, 0}));
}

TEST(RocksPace, NorHasWorkThatIsSmallOrNotCausedByWrites) {
  EXPECT_EQ(RatesWith(&WriteLoad::flush_bytes, 16 * kPaceMiB), BackgroundRates());
  EXPECT_EQ(RatesWith(&WriteLoad::bytes_per_second, 1000), BackgroundRates());
  EXPECT_EQ(RatesWith(&WriteLoad::pending_bytes, 0), (BackgroundRates{16 * kPaceMiB, 0}));
}

TEST(RocksPace, AWriteWaitsForTheRateOfItsKind) {
  BackgroundPace pace;
  for (const auto priority : {rocksdb::Env::IO_HIGH, rocksdb::Env::IO_LOW}) {
    const absl::Time begun = absl::Now();
    pace.Set(priority == rocksdb::Env::IO_HIGH ? BackgroundRates{.flushes = 1000}
                                               : BackgroundRates{.compactions = 1000});
    for (int write = 0; write < 4; ++write) pace.Request(10, priority);
    EXPECT_GE(absl::Now() - begun, absl::Milliseconds(20));
  }
}

// At a byte a second, the second write would take twelve days.
TEST(RocksPace, ALimitThatNobodyRenewsEnds) {
  BackgroundPace pace;
  pace.Set({.flushes = 1});
  for (int write = 0; write < 3; ++write) pace.Request(kPaceMiB, rocksdb::Env::IO_HIGH);
  EXPECT_EQ(pace.rates(), BackgroundRates());
}

TEST(RocksPace, TidySetsTheRatesUnlessSpaceIsShort) {
  const TemporaryDirectory directory;
  const RocksOptions options;
  const std::shared_ptr<OpenedRocks> opened = OpenRocks(directory.path(), options).value();
  const std::unique_ptr<Engine> engine = MakeRocksEngine(directory.path(), options, opened);
  ASSERT_EQ(opened->db->GetDBOptions().rate_limiter, opened->pace);
  const auto rate_after_write = [&](const Engine::Space& space) {
    const EngineWrite write = {Table::kRows, "key", Bytes(std::string(kPaceMiB, 'v'))};
    EXPECT_TRUE(engine->Apply({&write, 1}, Durability::kMemory, {}).ok());
    engine->Tidy(space);
    return opened->pace->rates().flushes;
  };
  EXPECT_GE(rate_after_write({}), 4 * kPaceMiB);
  EXPECT_EQ(rate_after_write({.free_bytes = 600 * kPaceMiB, .budget = BudgetFor({256 * kPaceMiB})}), 0U);
}

}  // namespace
}  // namespace gyre
