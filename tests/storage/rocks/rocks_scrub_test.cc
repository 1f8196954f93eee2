// Damage of real files is found before a start (the MANIFEST) or by a scrub (all), and a crash is no damage.
#include "storage/rocks/rocks_scrub.h"

#include <absl/time/clock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include "storage/rescue/file_check.h"
#include "tests/storage/rocks/rocks_world.h"
#include "tests/storage/rot.h"

namespace gyre {
namespace {

class StoreFiles : public testing::Test {
 protected:
  // An SST file of rows with a blob file, a later one of erasures, and a log.
  StoreFiles() {
    for (int i = 0; i < 20; ++i) Write(i, Bytes(std::string(i < 2 ? 70'000 : 500, 'v')));
    world_.Reopen();
    for (int i = 10; i < 20; ++i) Write(i, nullptr);
    world_.Reopen();
    for (int i = 20; i < 23; ++i) Write(i, Bytes("logged"));
  }

  void Write(int row, RecordBytes value) {
    const EngineWrite write = {Table::kRows, RowKeyOf(row), std::move(value)};
    ASSERT_TRUE(world_.engine().Apply({&write, 1}, Durability::kDisk, "").ok());
  }
  std::string In(const std::string& name) const { return world_.path() + "/" + name; }
  std::string Manifest() const {
    const std::string current = ContentOf(In("CURRENT"));
    return In(current.substr(0, current.size() - 1));
  }
  std::vector<Engine::File> Files() { return world_.engine().ListFiles().value(); }
  ScrubbedFile Scrubbed(const Engine::File& file) const {
    return ScrubFile(world_.path(), file, [](uint64_t) { return absl::OkStatus(); });
  }
  bool StartFindsDamage() const { return absl::IsDataLoss(CheckFiles(world_.path())); }

  void ExpectEachFlippedLengthFound(const std::string& path) const {
    const std::string whole = ContentOf(path);
    const auto byte = [&](size_t at) -> size_t { return static_cast<uint8_t>(whole[at]); };
    ASSERT_FALSE(whole.empty());
    for (size_t at = 0; at < whole.size(); at += 7 + byte(at + 4) + 256 * byte(at + 5)) {
      for (const int bit : {0x10, 0x20, 0x40, 0x80}) {  // beyond the end, which RocksDB takes for a torn one
        FlipByte(path, at + 5, bit);
        EXPECT_TRUE(StartFindsDamage()) << at << " " << bit;
        FlipByte(path, at + 5, bit);
      }
    }
  }

  RocksWorld world_{{.write_buffer_bytes = 8 << 20, .auto_compaction = false, .blob_files = true}};
};

TEST_F(StoreFiles, AStartFindsEveryFlippedBitOfTheManifest) {
  world_.Close();
  const std::string manifest = Manifest();
  for (size_t bit = 0; bit < 8 * std::filesystem::file_size(manifest); ++bit) {
    FlipByte(manifest, bit / 8, 1 << bit % 8);
    ASSERT_TRUE(StartFindsDamage()) << bit;
    FlipByte(manifest, bit / 8, 1 << bit % 8);
  }
  EXPECT_FALSE(StartFindsDamage());
}

TEST_F(StoreFiles, AManifestThatEndsEarlyIsNeitherOpenedNorRebuiltAndNoFileGoes) {
  const std::string note = ContentOf(In(kSyncedFile));
  world_.Close();
  Overwrite(In(kSyncedFile), note);  // as after a kill
  const TemporaryDirectory scratch;
  const size_t files = FilesOf(world_.path()).size();
  for (uintmax_t bytes = std::filesystem::file_size(Manifest()); bytes-- > 0;) {
    std::filesystem::resize_file(Manifest(), bytes);
    ASSERT_TRUE(absl::IsDataLoss(RocksEngine::Open(world_.path()).status())) << bytes;
    ASSERT_TRUE(absl::IsDataLoss(RocksEngine::OpenDamaged(world_.path(), scratch.path()).status())) << bytes;
  }
  EXPECT_EQ(FilesOf(world_.path()).size(), files);
}

TEST_F(StoreFiles, TheRecordOfAFlushIsMissedAfterAKill) {
  const std::string first = ContentOf(In(kSyncedFile));
  const uintmax_t bytes = std::filesystem::file_size(Manifest());
  for (int i = 0; i < 200; ++i) Write(i, Bytes(std::string(50'000, 'v')));
  const absl::Time deadline = absl::Now() + absl::Seconds(20);
  while (ContentOf(In(kSyncedFile)) == first && absl::Now() < deadline) absl::SleepFor(absl::Milliseconds(5));
  const std::string note = ContentOf(In(kSyncedFile));
  world_.Close();
  Overwrite(In(kSyncedFile), note);
  EXPECT_FALSE(StartFindsDamage());
  std::filesystem::resize_file(Manifest(), bytes);
  EXPECT_TRUE(StartFindsDamage());
}

TEST_F(StoreFiles, WithoutTheNoteAFlippedLengthIsFoundEvenInTheLastRecord) {
  world_.Close();
  std::filesystem::remove(In(kSyncedFile));
  ExpectEachFlippedLengthFound(Manifest());
  ExpectEachFlippedLengthFound(Largest(world_.path(), ".log"));
  FlipByte(Manifest(), 5, 0x70);
  EXPECT_TRUE(StartFindsDamage()) << "several bits, with records behind";
}

TEST_F(StoreFiles, WhatACrashLeavesBehindTheSyncedPartIsNoDamage) {
  world_.Close();
  const std::string whole = ContentOf(Manifest());
  for (size_t bytes = 0; bytes < 100; ++bytes) {
    Overwrite(Manifest(), whole + whole.substr(0, bytes));
    EXPECT_FALSE(StartFindsDamage()) << bytes;
    Overwrite(Manifest(), (whole + std::string(bytes, '\0')).append(whole));
    EXPECT_FALSE(StartFindsDamage()) << "a hole of " << bytes;
  }
}

TEST_F(StoreFiles, ANoteThatIsGarbledOrOfAnotherManifestSaysNothing) {
  world_.Close();
  FlipByte(In(kSyncedFile), 2);
  EXPECT_FALSE(StartFindsDamage());
  Overwrite(In(kSyncedFile), EncodeSynced("MANIFEST-000001", 1 << 20));
  EXPECT_FALSE(StartFindsDamage());
}

// A record ends so many bytes before its block does. With 7, the next one begins with an empty fragment.
TEST_F(StoreFiles, RecordsAreSoundWhereverTheirBlocksEnd) {
  for (size_t left = 0; left < 10; ++left) {
    world_.Reopen();
    const auto log_bytes = [&] { return std::filesystem::file_size(Largest(world_.path(), ".log")); };
    Write(0, Bytes(std::string(16'300, 'v')));
    Write(0, Bytes(std::string(1000, 'v')));
    const size_t overhead = (log_bytes() - 17'300) / 2;
    Write(0, Bytes(std::string(RecordCheck::kBlockBytes - left - log_bytes() - overhead, 'v')));
    ASSERT_EQ(log_bytes(), RecordCheck::kBlockBytes - left);
    Write(0, Bytes(std::string(40'000, 'v')));
    RecordCheck check;
    check.Add(ContentOf(Largest(world_.path(), ".log")));
    EXPECT_EQ(check.sound_bytes(), log_bytes()) << left;
  }
}

TEST_F(StoreFiles, AScrubFindsAFlipACutAndARemovalOfEachFile) {
  const std::vector<Engine::File> files = Files();
  world_.Close();
  ASSERT_EQ(files.size(), 5u);
  for (const Engine::File& file : files) {
    SCOPED_TRACE(file.name);
    const std::string path = In(file.name);
    EXPECT_EQ(Scrubbed(file).status, absl::OkStatus());
    const uintmax_t bytes = std::filesystem::file_size(path);
    for (uintmax_t eighth = 1; eighth < 8; ++eighth) {
      FlipByte(path, bytes * eighth / 8);
      const ScrubbedFile found = Scrubbed(file);
      EXPECT_TRUE(absl::IsDataLoss(found.status)) << eighth;
      EXPECT_EQ(found.bars_rebuild, path == Manifest());
      FlipByte(path, bytes * eighth / 8);
    }
    std::filesystem::resize_file(path, bytes - 1);
    EXPECT_EQ(Scrubbed(file).status.ok(), path.ends_with(".log")) << "only a log may be half written";
    std::filesystem::remove(path);
    EXPECT_TRUE(absl::IsDataLoss(Scrubbed(file).status));
  }
}

TEST_F(StoreFiles, AScrubThatIsToldToEndFindsNoDamage) {
  for (const Engine::File& file : Files()) {
    EXPECT_EQ(ScrubFile(world_.path(), file, [](uint64_t) { return kRefused; }).status, kRefused);
  }
}

TEST_F(StoreFiles, AScrubReadsTheDiskAlthoughThePageCacheHasTheFile) {
  const auto usage = [] {
    rusage so_far{};
    getrusage(RUSAGE_THREAD, &so_far);
    return so_far;
  };
  const auto written = usage().ru_oublock;
  Write(0, Bytes(std::string(10'000, 'v')));
  if (usage().ru_oublock == written) GTEST_SKIP() << "the temporary directory lies on no disk";
  for (const Engine::File& file : Files()) {
    const auto bytes = std::ssize(ContentOf(In(file.name)));
    const auto before = usage().ru_inblock;
    EXPECT_EQ(Scrubbed(file).status, absl::OkStatus());
    EXPECT_GE(512 * (usage().ru_inblock - before), bytes) << file.name;
  }
}

}  // namespace
}  // namespace gyre
