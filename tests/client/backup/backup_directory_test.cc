// The directory of a backup: what it keeps, and that nothing leads out of it.
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <set>
#include <sys/stat.h>

#include "tests/client/backup/backup_world.h"

namespace gyre::backup {
namespace {

namespace fs = std::filesystem;
using absl::StatusCode;

class DirectoryTest : public testing::Test {
 protected:
  ~DirectoryTest() override { fs::remove_all(world_); }
  std::set<std::string> Names(const std::string& folder) {
    std::set<std::string> names;
    EXPECT_EQ(store_->List(folder, [&](const ObjectInfo& each) { return names.insert(each.name).second; }),
              absl::OkStatus());
    return names;
  }
  const fs::path world_ = mkdtemp((fs::temp_directory_path() / "gyre-backup-XXXXXX").string().data());
  const fs::path path_ = world_ / "backup";
  std::unique_ptr<ObjectStore> store_ = OpenRepository(path_, /*create=*/true).value();
};

TEST_F(DirectoryTest, KeepsObjects) {
  EXPECT_EQ(store_->Read("a/b/c", 0, 9).status().code(), StatusCode::kNotFound);
  ASSERT_TRUE(store_->Create("a/b/c", "content").ok());
  EXPECT_TRUE(store_->Create("a/b/c", "content").ok());
  EXPECT_EQ(store_->Create("a/b/c", "conten").code(), StatusCode::kAlreadyExists);
  EXPECT_EQ(store_->Read("a/b/c", 3, 3).value(), "ten");
  EXPECT_EQ(store_->Read("a/b/c", 3, UINT64_MAX).value(), "tent");
  EXPECT_EQ(store_->Read("a/b/c", 99, 1).value(), "");
  EXPECT_THAT(Names("a/"), testing::ElementsAre("a/b/c"));
  EXPECT_THAT(Names("b/"), testing::IsEmpty());
  EXPECT_TRUE(store_->Remove("a/b/c").ok());
  EXPECT_TRUE(store_->Remove("a/b/c").ok());
  EXPECT_TRUE(fs::is_empty(path_));
}

TEST_F(DirectoryTest, ShowsItsClockWithoutStoringAnything) {
  fs::last_write_time(path_, fs::last_write_time(path_) - std::chrono::hours(24));
  const absl::Time before = absl::Now();
  const absl::Time now = store_->Now().value();
  EXPECT_GE(now, before - absl::Seconds(2));  // file times are coarse
  EXPECT_LE(now, absl::Now());
  EXPECT_TRUE(fs::is_empty(path_));
}

TEST_F(DirectoryTest, NothingLeadsOutOfIt) {
  fs::create_directories(world_ / "outside");
  std::ofstream(world_ / "outside/file") << "secret";
  fs::create_directory(path_ / "packs");
  fs::create_directory_symlink(world_ / "outside", path_ / "link");
  fs::create_directory_symlink(world_ / "outside", path_ / "packs/link");
  fs::create_symlink(world_ / "outside/file", path_ / "file");
  for (const char* const name : {"../outside/file", "link/file", "packs/link/file"}) {
    EXPECT_EQ(store_->Read(name, 0, 9).status().code(), StatusCode::kFailedPrecondition) << name;
    EXPECT_EQ(store_->Replace(name, "x").code(), StatusCode::kFailedPrecondition) << name;
    EXPECT_EQ(store_->Remove(name).code(), StatusCode::kFailedPrecondition) << name;
  }
  EXPECT_EQ(store_->Read("file", 0, 9).status().code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(store_->List("packs/", [](const ObjectInfo&) { return true; }).code(),
            StatusCode::kFailedPrecondition);
  EXPECT_TRUE(store_->Replace("file", "x").ok());
  EXPECT_EQ(fs::file_size(world_ / "outside/file"), 6U);
}

TEST_F(DirectoryTest, WhatIsNoRegularFileIsNotWaitedFor) {
  ASSERT_EQ(mkfifo((path_ / "pipe").c_str(), 0600), 0);
  EXPECT_EQ(store_->Read("pipe", 0, 9).status().code(), StatusCode::kFailedPrecondition);
}

TEST_F(DirectoryTest, ADirectoryOfOtherThingsIsNotTakenForABackup) {
  std::ofstream(path_ / "letter.txt") << "dear";
  EXPECT_EQ(OpenRepository(path_, true).status().code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(OpenRepository(path_ / "letter.txt", true).status().code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(OpenRepository(path_ / "missing", false).status().code(), StatusCode::kNotFound);
  EXPECT_EQ(OpenRepository(path_ / "missing/deeper", true).status().code(), StatusCode::kNotFound);
  EXPECT_EQ(OpenRepository("gs://bucket", true).status().code(), StatusCode::kInvalidArgument);
  ASSERT_TRUE(store_->Create(PackName(1), "x").ok());
  EXPECT_TRUE(OpenRepository(path_, true).ok());
}

TEST_F(DirectoryTest, ACopyByHardLinksStaysAsItIs) {
  ASSERT_TRUE(store_->Create(PackName(1), "one").ok());
  fs::copy(path_, world_ / "copy", fs::copy_options::recursive | fs::copy_options::create_hard_links);
  ASSERT_TRUE(store_->Replace(PackName(1), "two").ok());
  EXPECT_EQ(OpenRepository(world_ / "copy", false).value()->Read(PackName(1), 0, 9).value(), "one");
}

}  // namespace
}  // namespace gyre::backup
