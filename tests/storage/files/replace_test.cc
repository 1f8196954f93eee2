// A file is replaced whole or not at all, and nothing is left beside it.
#include "storage/files/replace.h"

#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <iterator>
#include <unistd.h>

namespace gyre {
namespace {

namespace fs = std::filesystem;

class ReplaceTest : public testing::Test {
 protected:
  ReplaceTest() { fs::create_directory(folder_); }
  ~ReplaceTest() override { fs::remove_all(folder_); }
  std::string Content() const {
    std::ifstream in(how_.name);
    return {std::istreambuf_iterator<char>(in), {}};
  }

  const fs::path folder_ = testing::TempDir() + "replace-" + std::to_string(getpid());
  const Replacing how_ = {AT_FDCWD, folder_ / "file", folder_ / "file.part"};
};

TEST_F(ReplaceTest, TheLongerRestOfACrashIsOverwritten) {
  std::ofstream(how_.part) << "what a crash has left";
  ASSERT_TRUE(ReplaceFile(how_, "new", 0600));
  EXPECT_EQ(Content(), "new");
  EXPECT_FALSE(fs::exists(how_.part));
}

TEST_F(ReplaceTest, ALinkInThePlaceOfThePartIsNotFollowed) {
  ASSERT_TRUE(ReplaceFile(how_, "old", 0600));
  fs::create_symlink(how_.name, how_.part);
  EXPECT_FALSE(ReplaceFile(how_, "new", 0600));
  EXPECT_EQ(errno, ELOOP);
  EXPECT_EQ(Content(), "old");
}

TEST_F(ReplaceTest, AFailedRenameLeavesNoPart) {
  fs::create_directory(how_.name);
  EXPECT_FALSE(ReplaceFile(how_, "new", 0600));
  EXPECT_EQ(errno, EISDIR);
  EXPECT_FALSE(fs::exists(how_.part));
}

}  // namespace
}  // namespace gyre
