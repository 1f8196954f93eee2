// The readers answer every row once, many at a time, within their bounds of memory and of waiting.
#include "server/lane/readers.h"

#include <absl/synchronization/mutex.h>
#include <atomic>
#include <gtest/gtest.h>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "storage/format/row_key.h"
#include "storage/rescue/watched_engine.h"
#include "tests/storage/memory_engine.h"

namespace gyre {
namespace {

class ReadersTest : public testing::Test, protected Clock {
 protected:
  ~ReadersTest() override { Open(); }

  static std::string KeyAt(size_t i) { return MakeRowKey(1, i, "k"); }
  static std::vector<std::string> Keys(size_t first, size_t count) {
    std::vector<std::string> keys;
    for (size_t i = first; i < first + count; ++i) keys.push_back(KeyAt(i));
    return keys;
  }
  void Fill(size_t rows, size_t bytes) {
    const auto value = std::make_shared<const std::string>(bytes, 'v');
    for (size_t i = 0; i < rows; ++i) {
      const EngineWrite write = {Table::kRows, KeyAt(i), value};
      ASSERT_TRUE(engine_.Apply({&write, 1}, Durability::kMemory, {}).ok());
    }
  }
  // A read of these rows does not end before Open, and then fails.
  void Block(size_t rows) {
    Fill(rows, 1);
    for (size_t i = 0; i < rows; ++i) memory_->Corrupt(Table::kRows, KeyAt(i));
  }
  void Blocked() {
    const absl::MutexLock lock(&mutex_);
    ++blocked_;
    mutex_.Await(absl::Condition(&open_));
  }
  void AwaitBlocked(size_t threads) {
    const absl::MutexLock lock(&mutex_);
    const auto all = [&]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return blocked_ == threads; };
    mutex_.Await(absl::Condition(&all));
  }
  void Open() {
    const absl::MutexLock lock(&mutex_);
    open_ = true;
  }
  // Waits for more answers, and returns their bytes.
  size_t Take() {
    std::vector<Input> inputs;
    inbox_.Drain(Seconds(3600), inputs);
    size_t bytes = 0;
    for (const Input& input : inputs) {
      const auto& read = std::get<RowRead>(input);
      EXPECT_TRUE(answers_.emplace(read.row_key, read.record.status().code()).second);
      bytes += BytesRead(read.record);
    }
    return bytes;
  }
  Now Read() override { return {.steady = Instant(Duration(micros_.load()))}; }

  absl::Mutex mutex_;
  size_t blocked_ ABSL_GUARDED_BY(mutex_) = 0;
  bool open_ ABSL_GUARDED_BY(mutex_) = false;
  std::atomic<int64_t> micros_ = 0;
  MemoryEngine* const memory_ = new MemoryEngine();
  WatchedEngine engine_{std::unique_ptr<Engine>(memory_), [this](const absl::Status&) { Blocked(); }};
  Store store_{engine_};
  LaneInbox inbox_;
  std::map<std::string, absl::StatusCode> answers_;
  Readers readers_{store_, *this, inbox_};
};

TEST_F(ReadersTest, AllThreadsWaitForTheDiskAtOnce) {
  Block(100);
  readers_.ReadRows(Keys(0, 100));
  AwaitBlocked(Readers::kRowThreads);
  Open();
  while (answers_.size() < 100) Take();
  for (const auto& [key, code] : answers_) EXPECT_EQ(code, absl::StatusCode::kDataLoss);
}

TEST_F(ReadersTest, AllPageThreadsWaitForTheDiskAtOnce) {
  Block(1);
  for (OpId op = 1; op <= 2 * PageReaders::kClientThreads; ++op)
    readers_.ReadPage({.op = op, .page = {RowKeyFloor(1, 0), RowKeyFloor(2, 0), 10, 1000}});
  AwaitBlocked(PageReaders::kClientThreads);
}

TEST_F(ReadersTest, BackgroundPagesLeaveTheFurtherThreadsToClients) {
  Block(1);
  for (OpId op = 1; op <= 100; ++op) {
    readers_.ReadPage({.op = op,
                       .use = PageRequest::Use::kExchange,
                       .page = {RowKeyFloor(1, 0), RowKeyFloor(2, 0), 10, 1000}});
  }
  AwaitBlocked(PageReaders::kBackgroundThreads);
  // A free thread prefers background work, so it reads this page only because it may take no more of that.
  readers_.ReadPage({.op = 101, .page = {RowKeyFloor(2, 0), RowKeyFloor(3, 0), 10, 1000}});
  std::vector<Input> inputs;
  inbox_.Drain(Seconds(3600), inputs);
  ASSERT_EQ(inputs.size(), 1u);
  EXPECT_EQ(std::get<PageRead>(inputs[0]).request.op, 101u);
  const absl::MutexLock lock(&mutex_);
  EXPECT_EQ(blocked_, PageReaders::kBackgroundThreads);
}

TEST_F(ReadersTest, APageDoesNotWaitForRows) {
  Block(100);
  readers_.ReadRows(Keys(0, 100));
  AwaitBlocked(Readers::kRowThreads);
  readers_.ReadPage({.op = 7, .page = {RowKeyFloor(2, 0), RowKeyFloor(3, 0), 10, 1000}});
  std::vector<Input> inputs;
  inbox_.Drain(Seconds(3600), inputs);
  ASSERT_EQ(inputs.size(), 1u);
  EXPECT_EQ(std::get<PageRead>(inputs[0]).request.op, 7u);
}

TEST_F(ReadersTest, RowsThatHaveWaitedTooLongAreRefused) {
  Block(Readers::kRowThreads);
  readers_.ReadRows(Keys(0, Readers::kRowThreads + 2));
  AwaitBlocked(Readers::kRowThreads);
  micros_ = Readers::kWaitMax.count();
  readers_.ReadRows(Keys(100, 1));
  EXPECT_EQ(readers_.refused(), 0u);
  ++micros_;
  readers_.ReadRows(Keys(101, 1));
  Take();
  EXPECT_EQ(answers_, (std::map<std::string, absl::StatusCode>{
                          {KeyAt(Readers::kRowThreads), absl::StatusCode::kUnavailable},
                          {KeyAt(Readers::kRowThreads + 1), absl::StatusCode::kUnavailable}}));
  Open();
  while (answers_.size() < Readers::kRowThreads + 4) Take();
  EXPECT_EQ(answers_.at(KeyAt(100)), absl::StatusCode::kOk);
}

TEST_F(ReadersTest, LargeRowsWaitUntilTheLaneHasTakenThoseBefore) {
  constexpr size_t kRowBytes = 1 << 20;
  constexpr size_t kLimit = Readers::kUntakenBytesMax;
  Fill(200, kRowBytes);
  readers_.ReadRows(Keys(0, 200));
  size_t untaken = 0;
  while (untaken < kLimit) untaken += Take();
  readers_.RowsTaken(std::exchange(untaken, 0));
  while (untaken < kLimit) untaken += Take();
  readers_.Stop();
  inbox_.Close();
  EXPECT_LE(untaken + Take(), kLimit + Readers::kRowThreads * kRowBytes);
}

}  // namespace
}  // namespace gyre
