// Scrubs of a store on real files: when they run, where they go on, and what they find.
#include "server/datadir/scrubber.h"

#include <absl/synchronization/blocking_counter.h>
#include <future>
#include <gmock/gmock.h>
#include <spdlog/sinks/ostream_sink.h>

#include "server/core/base/headroom.h"
#include "server/observe/healed_rows.h"
#include "tests/storage/rocks/rocks_world.h"
#include "tests/storage/rot.h"

namespace gyre {
namespace {

class Scrubs : public testing::Test, public Clock {
 protected:
  static constexpr uint64_t kScrubbedRows = 5000;
  static constexpr uint64_t kWeekMs = 604'800'000;

  // One row a leaf, or all in one.
  void Fill(int token_shift = 48) {
    std::vector<RowWrite> rows(kScrubbedRows);
    for (uint64_t i = 0; RowWrite& row : rows)
      row = {MakeRowKey(1, i++ << token_shift, "k"), nullptr, Bytes("value")};
    ASSERT_TRUE(Store(world_.engine()).Commit(rows, {}, Durability::kDisk).ok());
    world_.Reopen();
    store_.emplace(world_.engine());
    RecountAll(*store_);
    disk_.emplace(*store_, CommitThread::Options{.path = world_.path()}, lane_);
  }
  ScrubbedStore Parts() { return {world_.path(), world_.engine(), *disk_, damage_}; }
  void Restart(std::function<void()> step = [] {}) {
    scrubber_.reset();
    damage_.Forget();
    const auto spend = [this, step = std::move(step)](uint64_t) {
      step();
      return rate_;
    };
    scrubber_.emplace(
        Parts(), *this,
        Scrubber::Options{.interval_ms = kWeekMs, .spend = spend, .looks_every = absl::Milliseconds(250)});
    scrubber_->Start();
  }
  absl::StatusOr<Verifier::Findings> Verify() {
    const auto answer = std::make_shared<std::promise<absl::StatusOr<Verifier::Findings>>>();
    scrubber_->Verify([answer](auto found) { answer->set_value(std::move(found)); }, absl::OkStatus);
    return answer->get_future().get();
  }
  void LoseRow(uint64_t leaf) {
    const EngineWrite erasure = {Table::kRows, MakeRowKey(1, leaf << 48, "k"), nullptr};
    EXPECT_TRUE(disk_
                    ->Run([&](Store& store) {
                      EXPECT_TRUE(store.engine().Apply({&erasure, 1}, Durability::kDisk, "").ok());
                    })
                    .ok());
  }
  static bool Soon(absl::FunctionRef<bool()> holds) {
    const absl::Time deadline = absl::Now() + absl::Seconds(20);
    while (!holds() && absl::Now() < deadline) absl::SleepFor(absl::Milliseconds(5));
    return holds();
  }
  bool Completes() {
    return Soon([&] { return scrubber_->completed_ms() == now_ms_; });
  }
  bool FindsDamage() {
    return Soon([&] { return !damage_.first().ok(); });
  }
  Now Read() override {
    return {.steady = Instant(Millis(static_cast<int64_t>(now_ms_))), .wall_ms = now_ms_};
  }

  std::atomic<uint64_t> now_ms_ = 1000;
  uint64_t rate_ = Headroom::kRateMax;
  RocksWorld world_;
  StoreDamage damage_;
  LaneInbox lane_;
  std::optional<Store> store_;
  std::optional<CommitThread> disk_;
  std::optional<Scrubber> scrubber_;
};

TEST_F(Scrubs, OneComesEachIntervalAndARestartDoesNotPutItOff) {
  Fill();
  Restart();
  for (int week = 0; week < 2; ++week) {
    now_ms_ += kWeekMs - 1;
    Restart();
    scrubber_->Stop();
    EXPECT_EQ(LoadScrubState(world_.path())->place, std::nullopt);
    now_ms_ += 8;
    EXPECT_EQ(scrubber_->overdue_ms(), 7u);
    Restart();
    ASSERT_TRUE(Completes());
    EXPECT_EQ(scrubber_->overdue_ms(), 0u);
  }
  EXPECT_EQ(damage_.met(), 0u);
}

TEST_F(Scrubs, OnlyTheFirstIsSpread) {
  EXPECT_EQ(ScrubState{.rests_since_ms = 1000}.DueMs(400, 300), 1100u);
  EXPECT_EQ(ScrubState{.rests_since_ms = 1000}.DueMs(400, 301), 1400u);
  EXPECT_EQ((ScrubState{.rests_since_ms = 1000, .completed_ms = 1000}.DueMs(400, 300)), 1400u);
}

TEST_F(Scrubs, AfterAKillItGoesOnFromWhereItWas) {
  Fill();
  std::vector<ScrubState> left;  // by a kill at each step
  Restart([&] {
    now_ms_ += 10'000;
    left.push_back(LoadScrubState(world_.path()).value_or(ScrubState()));
  });
  now_ms_ += kWeekMs;
  ASSERT_TRUE(Completes());
  uint64_t cost = scrubber_->cost();
  for (const ScrubState& state : {left.at(3), left.at(7), left.at(13), left.back()}) {
    scrubber_.reset();
    ASSERT_TRUE(state.place && SaveScrubState(world_.path(), state));
    Restart();
    ASSERT_TRUE(Completes());
    EXPECT_LT(scrubber_->cost(), cost);
    cost = scrubber_->cost();
  }
  EXPECT_GT(cost, 0u);
}

TEST_F(Scrubs, ItIsNoFasterThanClientsAllow) {
  Fill();
  rate_ = Headroom::kRateMin;
  Restart();
  const absl::Time begun = absl::Now();
  ASSERT_TRUE(Verify().ok());
  EXPECT_GE(absl::Now() - begun, absl::Seconds(1) * (kScrubbedRows * kRowCostMin) / rate_);
}

TEST_F(Scrubs, RotBelowTheBlockCacheIsFoundAndFoundAgainAfterARestart) {
  Fill();
  Restart();
  ASSERT_TRUE(world_.engine().ReadRange({}, Direction::kForward, [](auto, auto) { return true; }).ok());
  const std::filesystem::path file = Largest(world_.path(), ".sst");
  FlipByte(file, std::filesystem::file_size(file) / 3);
  EXPECT_TRUE(absl::IsDataLoss(Verify().status()));
  Restart();
  ASSERT_TRUE(FindsDamage());
  EXPECT_THAT(damage_.first().ToString(), testing::HasSubstr(file.string()));
  EXPECT_EQ(scrubber_->completed_ms(), 0u);
}

TEST_F(Scrubs, FilesThatACompactionRemovesMeanwhileAreNoDamage) {
  Fill();
  const ScrubbedStore parts = Parts();
  const std::filesystem::path file = Largest(world_.path(), ".sst");
  const auto compact = [&](uint64_t) {
    if (std::filesystem::exists(file)) disk_->StartCompaction();
    EXPECT_TRUE(Soon([&] { return !std::filesystem::exists(file); }));
    return absl::OkStatus();
  };
  EXPECT_EQ(Scrub(parts, {.last_file = 1000}).Run(compact), absl::OkStatus());
  EXPECT_EQ(damage_.met(), 0u);
}

TEST_F(Scrubs, SumsThatDifferFromTheirRowsAreDamage) {
  Fill();
  Restart();
  LoseRow(4000);
  EXPECT_EQ(Verify().value().differences, 1u);
  EXPECT_TRUE(absl::IsDataLoss(damage_.first()));
  EXPECT_EQ(scrubber_->completed_ms(), 0u);
}

TEST_F(Scrubs, AWrongSumIsCorrectedOnlyWhenTheRebuildHasToWait) {
  Fill();
  Restart();
  LoseRow(4000);
  const auto corrected = [&] {
    std::optional<RowHash> sum;
    EXPECT_TRUE(disk_->Run([&](Store& store) { sum = store.Tree(1)->SumOfLeaf(4000); }).ok());
    return sum == RowHash();
  };
  EXPECT_EQ(Verify().value().differences, 1u);
  EXPECT_FALSE(corrected());
  damage_.SetObstacle({"a member is down"});
  EXPECT_TRUE(Soon(corrected));
}

TEST_F(Scrubs, HealedRowsBringOneScrubAnHour) {
  Fill();
  Restart([&] { damage_.Healed(1); });
  damage_.Healed(1);
  ASSERT_TRUE(Completes()) << "further rows do not begin it anew";
  damage_.SetObstacle({"a member is down"});
  LoseRow(4000);
  now_ms_ += 3'600'000;
  EXPECT_TRUE(FindsDamage());

  Restart();
  ASSERT_TRUE(Completes());
  ++now_ms_;
  damage_.Healed(1);
  ASSERT_TRUE(Completes());
  damage_.Healed(1);
  scrubber_->Stop();
  EXPECT_EQ(LoadScrubState(world_.path())->place, std::nullopt);
}

TEST_F(Scrubs, HealedRowsAreLoggedOnceAMinuteAndCountedAcrossRebuilds) {
  std::ostringstream log;
  const auto usual = spdlog::default_logger();
  spdlog::set_default_logger(
      std::make_shared<spdlog::logger>("test", std::make_shared<spdlog::sinks::ostream_sink_mt>(log)));
  HealedRows healed(damage_);
  for (int second = 0; second <= 61; ++second)
    healed.Look(static_cast<uint64_t>(second), Instant(Seconds(second)));
  EXPECT_THAT(log.str(), testing::MatchesRegex("[^\n]*error[^\n]* lost 1 [^\n]*\n[^\n]* lost 60 [^\n]*\n"));
  HealedRows(damage_).Look(4, Instant(Seconds(62)));
  spdlog::set_default_logger(usual);
  EXPECT_EQ(damage_.healed(), 65u);
}

TEST_F(Scrubs, ALeafWhoseRowsAreComparedIsRecountedOnEitherSide) {
  Fill();
  for (uint64_t leaf = 1000; const auto use : {PageRequest::Use::kExchange, PageRequest::Use::kCompare}) {
    Restart();
    LoseRow(++leaf);
    disk_->ReadPage({.use = use,
                     .page = {.after = RowKeyFloor(1, leaf << 48),
                              .end = RowKeyFloor(1, (leaf + 1) << 48),
                              .rows_max = 10,
                              .bytes_max = 1000}});
    EXPECT_TRUE(FindsDamage());
    scrubber_->Stop();
    EXPECT_LT(scrubber_->cost(), kScrubbedRows * kRowCostMin / 2);
    std::filesystem::remove(world_.path() + "/SCRUB");  // or the next start would scrub all
  }
}

TEST_F(Scrubs, VerifyingLeavesRoomForOtherWork) {
  Fill();
  const ScrubbedStore parts = Parts();
  Scrub scrub(parts, {});
  std::set<uint64_t> rows_before_a_job;
  EXPECT_TRUE(scrub
                  .Run([&](uint64_t) {
                    return disk_->Run([&](Store&) { rows_before_a_job.insert(scrub.found().rows); });
                  })
                  .ok());
  EXPECT_THAT(rows_before_a_job, testing::ElementsAre(0, 1000, 2000, 3000, 4000, 5000));
  EXPECT_EQ(scrub.found().differences, 0u);
}

// All rows lie in one leaf. The callers of the first and the third verification leave after two steps.
TEST_F(Scrubs, VerificationsAtTheSameTimeEachReadAllRowsOnce) {
  Fill(/*token_shift=*/0);
  Restart();
  std::vector<std::string> results(4);
  absl::BlockingCounter running(4);
  for (size_t i = 0; i < results.size(); ++i) {
    const auto done = [&, i](const absl::StatusOr<Verifier::Findings>& found) {
      results[i] = found.ok() ? std::to_string(found->rows) : std::string(found.status().message());
      running.DecrementCount();
    };
    scrubber_->Verify(done, [i, steps = 0]() mutable {
      return i % 2 == 0 && ++steps > 2 ? absl::CancelledError("left") : absl::OkStatus();
    });
  }
  running.Wait();
  EXPECT_THAT(results, testing::ElementsAre("left", "5000", "left", "5000"));
}

TEST_F(Scrubs, OnlySoManyVerificationsWaitAndAStopAnswersThem) {
  Fill();
  scrubber_.emplace(Parts(), *this, Scrubber::Options());
  size_t stopped = 0;
  for (size_t i = 0; i < Scrubber::kWaitingMax; ++i)
    scrubber_->Verify([&](const auto& found) { stopped += absl::IsUnavailable(found.status()); },
                      absl::OkStatus);
  EXPECT_TRUE(absl::IsResourceExhausted(Verify().status()));
  scrubber_->Stop();
  EXPECT_EQ(stopped, Scrubber::kWaitingMax);
  EXPECT_TRUE(absl::IsUnavailable(Verify().status()));
}

}  // namespace
}  // namespace gyre
