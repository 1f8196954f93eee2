// A disk without a free byte never costs the MANIFEST, or a file that it lists.
#include <absl/status/status.h>
#include <cstdint>
#include <filesystem>
#include <gtest/gtest.h>
#include <memory>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/metadata.h>
#include <rocksdb/version.h>
#include <set>
#include <string>
#include <vector>

#include "storage/rescue/file_check.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_scrub.h"
#include "tests/storage/fault_file_system.h"
#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

// A store with the rows "a" and "b", each in an SST file. The calls are those of the governor and the
// compactor, but on the test's thread.
class StoreThatFillsUp {
 public:
  using Names = std::set<std::string>;

  explicit StoreThatFillsUp(uint64_t seed = 1)
      : files_(std::make_shared<FaultFileSystem>(directory_.path(), seed)) {
    opened_ = OpenRocks(path(), options_).value();
    for (const char* key : {"a", "b"}) {
      EXPECT_TRUE(db().Put({}, rows(), key, key).ok());
      EXPECT_TRUE(db().Flush({}, rows()).ok());
    }
  }

  const std::string& path() const { return files_->store(); }
  FaultFileSystem& files() { return *files_; }
  rocksdb::DB& db() { return *opened_->db; }
  rocksdb::ColumnFamilyHandle* rows() { return opened_->Family(Table::kRows); }

  // All operations of these kinds fail, except for the first `after`.
  void Fill(unsigned ops, uint64_t after = 0) {
    files_->Inject(
        {.ops = ops, .after = after, .count = UINT64_MAX, .status = rocksdb::IOStatus::NoSpace("no room")});
  }
  rocksdb::Status SetOptions() { return db().SetOptions(rows(), {{"disable_auto_compactions", "true"}}); }
  // Tries to edit the MANIFEST, while appends fail. Newer versions of RocksDB do not edit it for SetOptions.
  void FailAnEdit() {
    if (SetOptions().IsNoSpace()) return;
    rocksdb::ColumnFamilyHandle* family = nullptr;
    EXPECT_TRUE(db().CreateColumnFamily({}, "never", &family).IsNoSpace());
  }
  // The first call fails to append to the MANIFEST, and the second to begin a new one.
  void FailToReplaceManifest() {
    Fill(kOpAppend);
    FailAnEdit();
    FailAnEdit();
  }
  rocksdb::Status CompactFiles() {
    const Names all = Files(".sst");
    rocksdb::CompactionOptions compaction;
    compaction.compression = rocksdb::kLZ4Compression;
    return db().CompactFiles(compaction, rows(), {all.begin(), all.end()}, db().NumberLevels(rows()) - 1);
  }
  void Close() { opened_.reset(); }

  // Closes the store, and opens it on a disk with room. Returns the values of all rows, or the error.
  std::string RowsAfterRestart() {
    Close();
    files_->Calm();
    const auto engine = RocksEngine::Open(path(), options_);
    if (!engine.ok()) return engine.status().ToString();
    std::string values;
    for (const auto& [key, value] : Contents(**engine, Table::kRows)) values += value;
    return values;
  }

  Names Files(const std::string& part_of_name) const {
    Names names;
    for (const auto& entry : std::filesystem::directory_iterator(path())) {
      const std::string name = entry.path().filename();
      if (name.find(part_of_name) != std::string::npos) names.insert(name);
    }
    return names;
  }
  std::string Read(const std::string& name) const {
    std::string bytes;
    EXPECT_TRUE(rocksdb::ReadFileToString(rocksdb::Env::Default(), path() + "/" + name, &bytes).ok());
    return bytes;
  }
  std::string CurrentManifest() const {
    const std::string line = Read("CURRENT");
    return line.substr(0, line.find('\n'));
  }

 private:
  TemporaryDirectory directory_;
  const std::shared_ptr<FaultFileSystem> files_;
  ImpatientEnv env_{files_};
  const RocksOptions options_ = {.env = &env_, .auto_compaction = false};
  std::shared_ptr<OpenedRocks> opened_;
};

TEST(RocksManifest, OutlivesAFailedCompaction) {
  StoreThatFillsUp store;
  store.FailToReplaceManifest();
  EXPECT_TRUE(store.CompactFiles().IsNoSpace());
  EXPECT_EQ(store.Files(store.CurrentManifest()).size(), 1u);
  EXPECT_EQ(store.RowsAfterRestart(), "ab");
}

TEST(RocksManifest, IsKeptWhileCurrentCannotBeRead) {
  StoreThatFillsUp store;
  store.FailToReplaceManifest();
  store.Fill(kOpAppend | kOpReadAll);
  EXPECT_TRUE(store.CompactFiles().IsNoSpace());
  EXPECT_EQ(store.RowsAfterRestart(), "ab");
}

TEST(RocksManifest, DoesNotListTheOutputOfACompactionWhoseEditFailed) {
  StoreThatFillsUp store;
  const std::string before = store.Read(store.CurrentManifest());
  store.Fill(kOpSync, /*after=*/1);  // The output is synced first.
  EXPECT_TRUE(store.CompactFiles().IsNoSpace());
  EXPECT_EQ(store.Read(store.CurrentManifest()).size(), before.size());
  EXPECT_EQ(store.RowsAfterRestart(), "ab");
}

TEST(RocksManifest, OtherFilesAreStillDeleted) {
  StoreThatFillsUp store;
  const StoreThatFillsUp::Names tables = store.Files(".sst");
  const std::string manifest = store.CurrentManifest();
  store.FailToReplaceManifest();
  for (int i = 0; i < 5; ++i) store.FailAnEdit();
  EXPECT_TRUE(store.CompactFiles().IsNoSpace());
  EXPECT_EQ(store.Files(".sst"), tables);
  StoreThatFillsUp::Names manifests = store.Files("MANIFEST-");
  ASSERT_EQ(manifests.erase(manifest), 1u);
  // Since 9.5, RocksDB also deletes the last MANIFEST that it could not finish.
  EXPECT_EQ(manifests.size(), ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR < 905 ? 1u : 0u);
  for (const std::string& unfinished : manifests) EXPECT_EQ(store.Read(unfinished), "");

  store.files().Calm();
  EXPECT_TRUE(store.CompactFiles().ok());
  EXPECT_EQ(store.Files(".sst").size(), 1u);
  EXPECT_TRUE(rocksdb::DeleteFilesInRange(&store.db(), store.rows(), nullptr, nullptr).ok());
  EXPECT_EQ(store.Files(".sst").size(), 0u);
  EXPECT_EQ(store.RowsAfterRestart(), "");
  EXPECT_EQ(store.Files("MANIFEST-"), StoreThatFillsUp::Names{store.CurrentManifest()});
}

TEST(RocksManifest, AnUnfinishedOneIsNeitherScrubbedNorNoted) {
  StoreThatFillsUp store;
  const std::string note = store.Read(kSyncedFile);
  store.FailToReplaceManifest();
  store.files().Calm();
  const std::vector<Engine::File> files = FilesInUse(store.db()).value();
  for (const Engine::File& file : files) {
    const auto at_once = [](uint64_t) { return absl::OkStatus(); };
    EXPECT_EQ(ScrubFile(store.path(), file, at_once).status, absl::OkStatus()) << file.name;
  }
  store.Close();
  EXPECT_EQ(store.Read(kSyncedFile), note);
}

TEST(RocksManifest, MayLoseOnlyUnsyncedBytesDuringAScrub) {
  for (const uint64_t lost : {0, 1}) {
    StoreThatFillsUp store;
    const std::string name = store.CurrentManifest();
    const std::string path = store.path() + "/" + name;
    const uint64_t synced = std::filesystem::file_size(path);
    store.Close();
    std::filesystem::resize_file(path, synced + 100);
    const auto truncate = [&](uint64_t) {
      std::filesystem::resize_file(path, synced - lost);
      return absl::OkStatus();
    };
    EXPECT_EQ(ScrubFile(store.path(), {.name = name, .synced_bytes = synced}, truncate).status.code(),
              lost == 0 ? absl::StatusCode::kOk : absl::StatusCode::kDataLoss);
  }
}

// Each round lets one more operation succeed, until the disk refuses none.
TEST(RocksManifest, TheStoreOpensWhereverTheDiskFillsUp) {
  for (const unsigned ops : {kOpCreate, kOpAppend, kOpSync, kOpRename}) {
    bool refused = true;
    for (uint64_t after = 0; refused; ++after) {
      SCOPED_TRACE("operations " + std::to_string(ops) + ", after " + std::to_string(after));
      ASSERT_LT(after, 200u);
      StoreThatFillsUp store(/*seed=*/after);
      ASSERT_TRUE(store.db().Put({}, store.rows(), "c", "c").ok());
      ASSERT_TRUE(store.db().SyncWAL().ok());
      store.Fill(kOpAppend);
      store.FailAnEdit();
      const uint64_t refused_before = store.files().refused();
      store.Fill(ops, after);
      store.SetOptions().PermitUncheckedError();
      store.CompactFiles().PermitUncheckedError();
      store.SetOptions().PermitUncheckedError();
      store.db().CompactRange({}, store.rows(), nullptr, nullptr).PermitUncheckedError();  // It flushes "c".
      refused = store.files().refused() > refused_before;
      store.Close();
      if (after % 2 == 1) store.files().Restart();  // A power cut.
      EXPECT_EQ(store.RowsAfterRestart(), "abc");
    }
  }
}

}  // namespace
}  // namespace gyre
