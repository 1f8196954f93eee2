// A store whose directory goes away while it is in use confirms nothing any more, and says why.
#include <filesystem>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

class RocksPlace : public testing::Test {
 protected:
  void SetUp() override {
    auto engine = RocksEngine::Open(path_);
    ASSERT_TRUE(engine.ok()) << engine.status();
    engine_ = *std::move(engine);
    ASSERT_TRUE(Put("one").ok());
    ASSERT_TRUE(engine_->CheckPlace().ok());
  }
  absl::Status Put(const std::string& value) {
    const EngineWrite write{Table::kRows, "key", Bytes(value)};
    return engine_->Apply({&write, 1}, Durability::kDisk, {});
  }
  void ExpectRefused(const std::string& why) {
    for (const absl::Status& status :
         {engine_->CheckPlace(), Put("two"), Put("three"), engine_->Sync(), engine_->Resume()}) {
      EXPECT_TRUE(absl::IsUnavailable(status)) << status;
      EXPECT_THAT(std::string(status.message()), HasSubstr(path_)) << status;
      EXPECT_THAT(std::string(status.message()), HasSubstr(why)) << status;
    }
  }

  TemporaryDirectory directory_;
  const std::string path_ = directory_.path() + "/store";
  std::unique_ptr<Engine> engine_;
};

TEST_F(RocksPlace, AStoreThatWasRemovedConfirmsNothing) {
  fs::remove_all(path_);
  ExpectRefused("removed or moved away");
  EXPECT_FALSE(fs::exists(path_)) << "nobody begins a new store in its place";
  engine_.reset();
}

TEST_F(RocksPlace, NorDoesOneInWhosePlaceAnotherIs) {
  fs::copy(path_, directory_.path() + "/copy");
  fs::remove_all(path_);
  fs::rename(directory_.path() + "/copy", path_);
  ExpectRefused("replaced");
}

TEST_F(RocksPlace, OneThatWasMovedAwayGoesOnWhenItIsBack) {
  fs::rename(path_, directory_.path() + "/away");
  ExpectRefused("removed or moved away");
  fs::rename(directory_.path() + "/away", path_);
  ASSERT_EQ(engine_->Resume(), absl::OkStatus());
  EXPECT_EQ(Put("four"), absl::OkStatus());
  EXPECT_EQ(*engine_->Get(Table::kRows, "key"), "four");
}

}  // namespace
}  // namespace gyre
