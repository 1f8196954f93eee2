// A file is replaced whole, or stays as it was.
#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include "client/cli/base/output_file.h"

namespace gyre::cli {
namespace {

using testing::HasSubstr;

class OutputFileTest : public testing::Test {
 protected:
  OutputFileTest() {
    std::filesystem::remove_all(folder_);
    std::filesystem::create_directory(folder_);
    std::ofstream(path_) << "before";
  }
  ~OutputFileTest() override { std::filesystem::remove_all(folder_); }

  static std::string ContentOf(const std::string& path) {
    std::ifstream file(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(file), {}};
  }

  const std::string folder_ = testing::TempDir() + "gyre_output_file_test";
  const std::string path_ = folder_ + "/out";
};

TEST_F(OutputFileTest, IsThereWhenItIsWhole) {
  chmod(path_.c_str(), 0644);
  auto file = OutputFile::Create(path_);
  ASSERT_TRUE(file.ok()) << file.status();
  ASSERT_TRUE((*file)->Write("after").ok());
  EXPECT_EQ(ContentOf(path_), "before");
  ASSERT_TRUE((*file)->Finish().ok());
  EXPECT_EQ(ContentOf(path_), "after");
  EXPECT_EQ(std::filesystem::status(path_).permissions(), std::filesystem::perms(0640));
  EXPECT_FALSE(std::filesystem::exists(path_ + ".gyre-part"));
}

TEST_F(OutputFileTest, NothingIsLeftOfOneThatIsNotFinished) {
  ASSERT_TRUE((*OutputFile::Create(path_))->Write("half").ok());
  EXPECT_EQ(ContentOf(path_), "before");
  EXPECT_FALSE(std::filesystem::exists(path_ + ".gyre-part"));
}

TEST_F(OutputFileTest, GoesOnWithWhatWasWritten) {
  auto file = OutputFile::Create(path_);
  ASSERT_TRUE((*file)->Write("0123456789").ok());
  EXPECT_EQ((*file)->Flush().value_or(0), 10);
  (*file)->Leave();
  auto more = OutputFile::GoOn(path_, 4);
  ASSERT_TRUE(more.ok()) << more.status();
  ASSERT_TRUE((*more)->Write("!").ok());
  ASSERT_TRUE((*more)->Finish().ok());
  EXPECT_EQ(ContentOf(path_), "0123!");
  EXPECT_FALSE(OutputFile::GoOn(path_, 4).ok());
}

TEST_F(OutputFileTest, OneProgramAtATime) {
  const auto file = OutputFile::Create(path_);
  EXPECT_THAT(std::string(OutputFile::Create(path_).status().message()),
              HasSubstr("another program is writing"));
}

TEST_F(OutputFileTest, KeepsLinksAndWritesWhatIsNoFile) {
  std::filesystem::create_symlink("out", folder_ + "/link");
  ASSERT_TRUE(WriteWhole(folder_ + "/link", "through").ok());
  EXPECT_TRUE(std::filesystem::is_symlink(folder_ + "/link"));
  EXPECT_EQ(ContentOf(path_), "through");
  EXPECT_TRUE(WriteWhole("/dev/null", "x").ok());
  EXPECT_FALSE(std::filesystem::exists("/dev/null.gyre-part"));
  EXPECT_TRUE(absl::IsResourceExhausted(WriteWhole("/dev/full", "x")));
  EXPECT_THAT(std::string(WriteWhole(folder_ + "/absent/out", "x").message()), HasSubstr("No such file"));
  EXPECT_FALSE(WriteWhole(folder_, "x").ok());
}

}  // namespace
}  // namespace gyre::cli
