// A damaged store is rebuilt, at whatever moment that is interrupted, and nothing readable is lost on the
// way.
#include "server/datadir/node_store.h"

#include <filesystem>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/core/membership/base/codec.h"
#include "server/core/membership/membership.h"
#include "server/core/movement/movement_task.h"
#include "storage/format/meta_codec.h"
#include "tests/server/core/turns.h"
#include "tests/storage/rocks/rocks_world.h"
#include "tests/storage/rot.h"

namespace gyre {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

constexpr int kRows = 3000;

bool GoOn() { return true; }
const absl::Status kDamage = absl::DataLossError("a block is rotten");

std::string RowKeyOf(int i) {
  return MakeRowKey(1, static_cast<uint64_t>(i) * 0x9e3779b97f4a7c15, "key" + std::to_string(i));
}

class NodeStoreTest : public testing::Test {
 protected:
  void SetUp() override {
    identity_.emplace(*OpenIdentity(directory_.path() + "/data"));
    ASSERT_TRUE(identity_->SetCluster(7).ok());
  }
  // A first store, of a member of a cluster of three.
  void Fill(int n = 3) {
    const absl::StatusOr<NodeStore> opened = Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    Store store(*opened->engine);
    Layout layout = ThreeNodes()->layout;
    layout.keyspaces[0].n = n;
    const EngineWrite facts[] = {{Table::kMeta, MembershipKey("layout"), Bytes(EncodeLayout(layout))},
                                 {Table::kMeta, std::string(kMetaFilling), nullptr}};
    ASSERT_TRUE(store.Commit({}, facts, Durability::kDisk).ok());
    for (int i = 0; i < kRows; ++i) {
      Record record;
      ApplyPut(record,
               {.dot = {{1, 0}, Timestamp(100 + static_cast<uint64_t>(i))}, .value = std::string(500, 'v')},
               nullptr);
      const RowWrite write{RowKeyOf(i), nullptr, Bytes(EncodeRecord(record))};
      ASSERT_TRUE(store.Commit({&write, 1}, {}, Durability::kMemory).ok());
    }
    stores_ = identity_->stores();
  }
  absl::StatusOr<NodeStore> Open() { return OpenNodeStore(*identity_, damage_, GoOn); }
  std::string Path(const std::string& name) const { return identity_->data_dir() + "/" + name; }
  bool Exists(const std::string& name) const { return fs::exists(Path(name)); }

  fs::path Manifest() const {
    for (const fs::directory_entry& entry : fs::directory_iterator(Path("store"))) {
      if (entry.path().filename().string().starts_with("MANIFEST")) return entry.path();
    }
    return {};
  }

  // It was rebuilt once since Fill, of all rows.
  void ExpectRebuilt(const absl::StatusOr<NodeStore>& opened, size_t rows_least = kRows) {
    ASSERT_TRUE(opened.ok()) << opened.status();
    EXPECT_TRUE(opened->filling);
    EXPECT_TRUE(opened->set_aside);
    EXPECT_GT(opened->rebuilt_ms, 0u);
    EXPECT_GE(Contents(*opened->engine, Table::kRows).size(), rows_least);
    EXPECT_GT(identity_->stores(), stores_);
    const auto actor = DecodeActorState(*opened->engine->Get(Table::kMeta, kMetaActor));
    ASSERT_TRUE(actor.ok());
    EXPECT_EQ(actor->incarnation, FirstIncarnationOf(identity_->stores()));
    // Votes may be among what was not read.
    const auto [votes, forgotten] = Membership::VotesForgotten();
    EXPECT_EQ(*opened->engine->Get(Table::kMeta, votes), forgotten);
    EXPECT_TRUE(damage_.first().ok());
    EXPECT_TRUE(Exists("store.damaged"));
    EXPECT_FALSE(Exists("store.new"));
  }

  TemporaryDirectory directory_;
  std::optional<Identity> identity_;
  StoreDamage damage_;
  uint64_t stores_ = 0;
};

TEST_F(NodeStoreTest, AWholeStoreIsOpenedAsItIs) {
  Fill();
  const absl::StatusOr<NodeStore> opened = Open();
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_FALSE(opened->filling);
  EXPECT_FALSE(opened->set_aside);
  EXPECT_EQ(opened->rebuilt_ms, 0u);
  EXPECT_EQ(identity_->stores(), stores_);
}

// After each lost disk, the operator puts back the same copy of the identity file.
TEST_F(NodeStoreTest, NewStoresBesideAnOldIdentityHaveDifferentIncarnations) {
  const std::string data_dir = identity_->data_dir();
  const std::string copy = directory_.path() + "/copy";
  fs::copy_file(Path("identity"), copy);
  std::vector<uint32_t> incarnations;
  for (int disk = 0; disk < 2; ++disk) {
    identity_.reset();
    fs::remove_all(data_dir);
    fs::create_directory(data_dir);
    fs::copy_file(copy, data_dir + "/identity");
    identity_.emplace(*OpenIdentity(data_dir));
    const absl::StatusOr<NodeStore> opened = Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    incarnations.push_back(DecodeActorState(*opened->engine->Get(Table::kMeta, kMetaActor))->incarnation);
  }
  EXPECT_NE(incarnations[0], incarnations[1]);
}

TEST(NextStoreNumber, LeavesRoomForTheLastStoreIfTheClockIsBehind) {
  constexpr uint64_t kLast = 1'700'000'000'000;
  EXPECT_EQ(NextStoreNumber(kLast, /*set_back=*/true, kLast + 5000), kLast + 5000);
  EXPECT_EQ(NextStoreNumber(kLast, /*set_back=*/true, kLast - 5000), kLast + (1 << 20));
}

MoveState HalfFetched() {
  return {.fence = 4,
          .digest = 9,
          .ready = true,
          .progress = {{.source = NodeId{2}, .fetched = true, .done = true}, {}}};
}

// It does not clear its new ranges a second time.
MoveState FetchesAgain() {
  return {.fence = 4, .digest = 9, .ready = true, .progress = {{.mixed = true}, {.mixed = true}}};
}

// Of a process that is over, and whose writes others counted on.
TEST_F(NodeStoreTest, AStoreThatIsBehindKeepsItsRowsAndFills) {
  Fill();
  {
    const absl::StatusOr<NodeStore> opened = Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    const EngineWrite facts[] = {
        {Table::kMeta, std::string(kMetaStableCut),
         Bytes(EncodeCutMarks({.confirmed = Timestamp(7), .cut = Timestamp(5)}))},
        {Table::kMeta, std::string(kMetaMoves), Bytes(EncodeMoveState(HalfFetched()))}};
    ASSERT_TRUE(opened->engine->Apply(facts, Durability::kDisk, "").ok());
  }
  damage_.Outlived(1'700'000'000'000);
  ASSERT_TRUE(damage_.behind());
  uint64_t number = 0;
  for (int start = 0; start < 2; ++start) {
    const absl::StatusOr<NodeStore> opened = Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    EXPECT_TRUE(opened->filling);
    EXPECT_FALSE(opened->set_aside);
    EXPECT_EQ(Contents(*opened->engine, Table::kRows).size(), kRows);
    if (start == 0) number = identity_->stores();
    EXPECT_GT(number, 1'700'000'000'000u) << "from the clock: the count may have gone back with the store";
    EXPECT_EQ(identity_->stores(), number) << "once is enough";
    EXPECT_EQ(DecodeActorState(*opened->engine->Get(Table::kMeta, kMetaActor))->incarnation,
              FirstIncarnationOf(number));
    const absl::StatusOr<CutMarks> marks = DecodeCutMarks(*opened->engine->Get(Table::kMeta, kMetaStableCut));
    ASSERT_TRUE(marks.ok());
    EXPECT_EQ(marks->confirmed, Timestamp(7)) << "a promise";
    EXPECT_EQ(marks->cut, Timestamp());
    EXPECT_EQ(*DecodeMoveState(*opened->engine->Get(Table::kMeta, kMetaMoves)), FetchesAgain());
    EXPECT_FALSE(damage_.behind());
    EXPECT_EQ(damage_.outlived(), 1'700'000'000'000u);
  }
}

TEST_F(NodeStoreTest, AStoreThatIsRebuiltDuringARebalanceFetchesAgain) {
  Fill();
  const EngineWrite moves = {Table::kMeta, std::string(kMetaMoves), Bytes(EncodeMoveState(HalfFetched()))};
  ASSERT_TRUE(Open()->engine->Apply({&moves, 1}, Durability::kDisk, "").ok());
  damage_.Met(kDamage);
  const absl::StatusOr<NodeStore> opened = Open();
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_EQ(*DecodeMoveState(*opened->engine->Get(Table::kMeta, kMetaMoves)), FetchesAgain());
}

TEST_F(NodeStoreTest, DamageThatWasMetLeadsToANewStoreOfWhatCanBeRead) {
  Fill();
  damage_.Met(kDamage);
  ExpectRebuilt(Open());
  // Once is enough: from now on it fills.
  const uint64_t stores = identity_->stores();
  ExpectRebuilt(Open());
  EXPECT_EQ(identity_->stores(), stores);
  ASSERT_TRUE(RemoveSetAside(*identity_).ok());
  EXPECT_FALSE(Exists("store.damaged"));
  EXPECT_FALSE(Exists("store.discarded"));
}

TEST_F(NodeStoreTest, ARebuildThatIsInterruptedAnywhereIsBegunAnewOrOver) {
  Fill();
  fs::rename(Path("store"), Path("store.damaged"));
  const auto whole = FilesOf(Path("store.damaged"));
  {
    SCOPED_TRACE("set aside, and no more");
    ExpectRebuilt(Open());
    EXPECT_TRUE(FilesOf(Path("store.damaged")) == whole);
  }
  int left_half_made = 0;
  for (int steps = 0; left_half_made < 2; ++steps) {
    SCOPED_TRACE("ended in the middle of the reading or the copying");
    fs::remove_all(Path("store"));
    int asked = 0;
    const auto go_on = [&] { return asked++ < steps; };
    ASSERT_TRUE(absl::IsCancelled(OpenNodeStore(*identity_, damage_, go_on).status()));
    EXPECT_FALSE(Exists("store"));
    left_half_made += Exists("store.new") ? 1 : 0;
    ExpectRebuilt(Open());
    EXPECT_TRUE(FilesOf(Path("store.damaged")) == whole);
  }
  {
    SCOPED_TRACE("copied, and not yet in its place");
    fs::rename(Path("store"), Path("store.new"));
    ExpectRebuilt(Open());
  }
  {
    SCOPED_TRACE("ended in the middle of the removal");
    fs::rename(Path("store.damaged"), Path("store.discarded"));
    fs::remove(Path("store.discarded/CURRENT"));
    const absl::StatusOr<NodeStore> opened = Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    EXPECT_FALSE(opened->set_aside);
    EXPECT_FALSE(Exists("store.discarded"));
    EXPECT_EQ(Contents(*opened->engine, Table::kRows).size(), size_t{kRows});
  }
}

TEST_F(NodeStoreTest, Case84_ALogThatIsDamagedInTheMiddleIsNoReasonToStandStill) {
  Fill();
  const fs::path log = Largest(Path("store"), ".log");
  FlipByte(log, fs::file_size(log) / 2);
  ExpectRebuilt(Open(), kRows - 100);
  EXPECT_GE(damage_.met(), 1u);
}

TEST_F(NodeStoreTest, Case90_WhatCannotBeOpenedAtAllIsRefusedWithTheWayOut) {
  Fill();
  const fs::path manifest = Manifest();
  for (const bool current : {false, true}) {
    if (current) {
      fs::rename(Path("store/CURRENT"), Path("kept"));
    } else {
      FlipByte(manifest, 3);
    }
    const absl::Status status = Open().status();
    EXPECT_TRUE(absl::IsDataLoss(status)) << status;
    EXPECT_THAT(std::string(status.message()), HasSubstr("move that directory away")) << status;
    EXPECT_FALSE(Exists("store.damaged"));
    if (current) {
      fs::rename(Path("kept"), Path("store/CURRENT"));
    } else {
      FlipByte(manifest, 3);
    }
  }
  damage_.Forget();
  const absl::StatusOr<NodeStore> opened = Open();
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_FALSE(opened->filling);
  EXPECT_EQ(Contents(*opened->engine, Table::kRows).size(), size_t{kRows});
}

TEST_F(NodeStoreTest, WhatNobodyElseHasIsNotGivenUp) {
  Fill(/*n=*/1);
  const fs::path log = Largest(Path("store"), ".log");
  FlipByte(log, fs::file_size(log) / 2);
  const absl::Status status = Open().status();
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("has no second replica")) << status;
  EXPECT_TRUE(Exists("store"));
  EXPECT_FALSE(Exists("store.damaged"));
}

RebuildObstacle LackOfConsent() { return {.why = "there is no other replica", .awaits_consent = true}; }

TEST_F(NodeStoreTest, ConsentCountsOnlyWhileNothingElseIsInTheWay) {
  EXPECT_TRUE(absl::IsFailedPrecondition(damage_.Accept()));
  damage_.SetObstacle(LackOfConsent());
  EXPECT_FALSE(damage_.accepted());
  EXPECT_TRUE(damage_.Accept().ok());
  for (const RebuildObstacle& obstacle : {LackOfConsent(), RebuildObstacle()}) damage_.SetObstacle(obstacle);
  EXPECT_TRUE(damage_.Accept().ok()) << "a retry";
  damage_.SetObstacle({"a member is down"});
  EXPECT_THAT(std::string(damage_.Accept().message()), HasSubstr("because a member is down"));
  EXPECT_FALSE(damage_.accepted());
}

TEST_F(NodeStoreTest, ConsentCoversOneRebuild) {
  Fill(/*n=*/1);
  damage_.Met(kDamage);
  damage_.SetObstacle(LackOfConsent());
  ASSERT_TRUE(damage_.Accept().ok());
  EXPECT_EQ(*Open()->engine->Get(Table::kMeta, kMetaFilling), kDamageAccepted);
  const uint64_t stores = identity_->stores();
  damage_.Met(kDamage);
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(identity_->stores(), stores);
  EXPECT_EQ(damage_.first(), kDamage);
  damage_.OlderCopy();
  EXPECT_EQ(*Open()->engine->Get(Table::kMeta, kMetaFilling), "") << "another loss";
}

TEST_F(NodeStoreTest, TheOnlyReplicaIsKeptWhereverItsRebuildIsInterrupted) {
  Fill(/*n=*/1);
  fs::rename(Path("store"), Path("store.damaged"));
  const auto whole = FilesOf(Path("store.damaged"));
  for (const char* const moment : {"set aside", "rebuilt, and not yet renamed to be kept"}) {
    SCOPED_TRACE(moment);
    const absl::StatusOr<NodeStore> opened = Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    EXPECT_FALSE(opened->set_aside) << "or it would be removed";
    EXPECT_EQ(Contents(*opened->engine, Table::kRows).size(), size_t{kRows});
    fs::rename(Path("store.kept-" + std::to_string(identity_->stores())), Path("store.damaged"));
    EXPECT_TRUE(FilesOf(Path("store.damaged")) == whole);
  }
}

TEST_F(NodeStoreTest, ConsentWithoutARunningNodeIsOnlyForAStoreThatDoesNotOpen) {
  EXPECT_THAT(std::string(RebuildWithConsent(*identity_).message()), HasSubstr("there is no store"));
  EXPECT_FALSE(Exists("store"));
  Fill(/*n=*/1);
  const fs::path log = Largest(Path("store"), ".log");
  FlipByte(log, fs::file_size(log) / 2);
  EXPECT_EQ(RebuildWithConsent(*identity_), absl::OkStatus());
  EXPECT_THAT(std::string(RebuildWithConsent(*identity_).message()), HasSubstr("opens, and was not rebuilt"));
}

TEST_F(NodeStoreTest, AStoreThatIsDamagedAgainWhileItFillsIsRefused) {
  Fill();
  damage_.Met(kDamage);
  ExpectRebuilt(Open());
  FlipByte(Manifest(), 3);
  const absl::Status status = Open().status();
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("the disk may be failing")) << status;
  EXPECT_TRUE(Exists("store.damaged"));
}

TEST_F(NodeStoreTest, WithoutRoomForASecondStoreNoRebuildIsBegun) {
  Fill();
  const DiskRoom room = RoomToRebuild(*identity_, {});
  EXPECT_GT(room.needed_bytes, size_t{kRows} * 500);
  EXPECT_LT(room.needed_bytes, room.free_bytes);
  std::ofstream(Path("store/filler")).flush();
  fs::resize_file(Path("store/filler"), room.free_bytes * 2);  // which takes nothing
  EXPECT_GT(RoomToRebuild(*identity_, {}).needed_bytes, room.free_bytes);
  const fs::path log = Largest(Path("store"), ".log");
  FlipByte(log, fs::file_size(log) / 2);
  const absl::Status status = Open().status();
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("no room for a second store")) << status;
  EXPECT_FALSE(Exists("store.damaged"));
  FlipByte(log, fs::file_size(log) / 2);
  {
    SCOPED_TRACE("it can be opened: what was met is passed over, as while it ran");
    const absl::StatusOr<NodeStore> opened = Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    EXPECT_FALSE(opened->filling);
    EXPECT_FALSE(damage_.first().ok());
  }
  fs::remove(Path("store/filler"));
  ExpectRebuilt(Open());
}

TEST_F(NodeStoreTest, WholeFilesAreSharedWithTheDamagedStoreAndNeedNoRoom) {
  Fill();
  ASSERT_TRUE(Open().ok());  // which writes the log to SST files
  const fs::path whole = Largest(Path("store"), ".sst");
  const EngineWrite row = {Table::kRows, RowKeyOf(7), Bytes(*Open()->engine->Get(Table::kRows, RowKeyOf(8)))};
  ASSERT_TRUE(Open()->engine->Apply({&row, 1}, Durability::kDisk, "").ok());
  const auto before = FilesOf(Path("store"));
  ASSERT_TRUE(Open().ok());
  for (const auto& [file, content] : FilesOf(Path("store"))) {
    if (file.ends_with(".sst") && !before.contains(file)) FlipByte(file, 10);
  }
  const absl::StatusOr<SstSurvey> survey = SurveySstFiles(Path("store"), GoOn);
  ASSERT_TRUE(survey.ok());
  EXPECT_TRUE(survey->whole.contains(whole.filename()));
  // An SST file that takes no room, and is larger than the disk.
  std::ofstream(Path("store/999999.sst")).flush();
  fs::resize_file(Path("store/999999.sst"), RoomToRebuild(*identity_, {}).free_bytes * 2);
  const DiskRoom room = RoomToRebuild(*identity_, *survey);
  EXPECT_LT(room.needed_bytes, 65u << 20);
  EXPECT_GT(RoomToRebuild(*identity_, {.must_copy = true}).needed_bytes, room.free_bytes);
  damage_.Met(kDamage);
  damage_.Surveyed(*survey);
  const absl::StatusOr<NodeStore> opened = Open();
  ExpectRebuilt(opened);
  EXPECT_EQ(fs::hard_link_count(fs::path(Path("store.damaged")) / whole.filename()), 2u);
  EXPECT_NE(*opened->engine->Get(Table::kRows, RowKeyOf(7)), *row.value) << "the version before it";
}

TEST_F(NodeStoreTest, DamageThatFailsNoChecksumNeedsRoomForACopy) {
  Fill();
  ASSERT_TRUE(Open().ok());
  std::ofstream(Path("store/999999.sst")).flush();
  fs::resize_file(Path("store/999999.sst"), RoomToRebuild(*identity_, {}).free_bytes * 2);
  damage_.Met(kDamage);
  const absl::StatusOr<NodeStore> opened = Open();
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_FALSE(opened->filling || opened->set_aside || Exists("store.reading"));
  EXPECT_TRUE(damage_.survey().must_copy) << "so the node does not go out of service for it again";
}

// An older copy would answer reads without what was confirmed since.
TEST_F(NodeStoreTest, WhatLiesInThePlaceOfALostStoreIsMovedAside) {
  Fill();
  for (const bool rubbish : {false, true}) {
    damage_.Lost();
    if (rubbish) {
      fs::remove_all(Path("store"));
      fs::create_directory(Path("store"));
      std::ofstream(Path("store/000012.log")) << "the end of a batch";
    }
    const std::string left = "store.left-" + std::to_string(identity_->stores());
    const absl::StatusOr<NodeStore> opened = Open();
    ASSERT_TRUE(opened.ok()) << opened.status();
    EXPECT_TRUE(opened->filling);
    EXPECT_FALSE(damage_.lost());
    EXPECT_TRUE(Contents(*opened->engine, Table::kRows).empty());
    EXPECT_TRUE(Exists(left + (rubbish ? "/000012.log" : "/CURRENT")));
  }
}

TEST_F(NodeStoreTest, AStoreOfAnotherNodeIsNotSalvaged) {
  Fill();
  fs::rename(Path("store"), directory_.path() + "/store");
  identity_.emplace(*OpenIdentity(directory_.path() + "/another"));
  fs::rename(directory_.path() + "/store", Path("store"));
  damage_.Met(kDamage);
  EXPECT_TRUE(absl::IsFailedPrecondition(Open().status()));
}

TEST(ObstacleToRebuildTest, EachHasItsOwnWords) {
  constexpr uint64_t kNow = 1'700'000'000'000;
  constexpr uint64_t kHour = 3'600'000;
  const NodeStore store;
  constexpr DiskRoom kRoom = {.needed_bytes = 1, .free_bytes = 1};
  EXPECT_EQ(ObstacleToRebuild(store, kRoom, kNow), "");
  EXPECT_EQ(ObstacleToRebuild(store, {(700 << 20) + 1, 700 << 20}, kNow),
            "the disk has no room for a second store beside it, which may take 768 MiB: free some space");
  NodeStore filling;
  filling.set_aside = true;
  EXPECT_THAT(ObstacleToRebuild(filling, kRoom, kNow), HasSubstr("is still refilling"));
  NodeStore rebuilt;
  for (const auto& [ago, allowed] : {std::pair(kHour - 1, false), {kHour, true}, {-kHour + 1, false}}) {
    rebuilt.rebuilt_ms = kNow - ago;
    EXPECT_EQ(ObstacleToRebuild(rebuilt, kRoom, kNow).empty(), allowed) << ago;
  }
}

}  // namespace
}  // namespace gyre
