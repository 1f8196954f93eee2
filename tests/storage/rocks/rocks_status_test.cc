// What RocksDB's errors are told as: the real cause, and what to do about it.
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "storage/rocks/rocks_open.h"
#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

using testing::HasSubstr;
using testing::Not;

std::string Told(const std::string& what, int error, const std::string& path) {
  return std::string(StatusOf(rocksdb::Status::IOError(what, std::strerror(error)), path).message());
}

TEST(StatusOf, APathMayHoldAnyWord) {
  const std::string told =
      Told("While appending to file: /mnt/block1/While lock file: /000012.log", EIO, "/mnt/block1");
  EXPECT_THAT(told, HasSubstr("the disk of /mnt/block1 reports an error: "));
  EXPECT_THAT(told, HasSubstr("check the disk and its file system"));
  EXPECT_THAT(told, Not(HasSubstr("another process")));
  EXPECT_THAT(Told("While lock file: /mnt/disk1/LOCK", EAGAIN, "/mnt/disk1"),
              HasSubstr("the data directory /mnt/disk1 is in use by another process"));
  EXPECT_THAT(Told("While lock file: /mnt/disk1/LOCK", ENOLCK, "/mnt/disk1"),
              Not(HasSubstr("another process")));
}

TEST(StatusOf, SaysWhatToDoAboutErrorsOfTheSystem) {
  EXPECT_THAT(Told("While open a file for appending: /d/1.log", EROFS, "/d"), HasSubstr("is read-only"));
  EXPECT_THAT(Told("While open a file for appending: /d/1.log", EMFILE, "/d"), HasSubstr("ulimit -n"));
}

TEST(StatusOf, AnExceededQuotaIsAFullDisk) {
  const absl::Status status =
      StatusOf(rocksdb::Status::IOError("While appending to file: /d/1.sst", std::strerror(EDQUOT)), "/d");
  EXPECT_EQ(status.code(), absl::StatusCode::kResourceExhausted);
  EXPECT_THAT(std::string(status.message()), HasSubstr("raise the quota"));
}

TEST(StatusOf, NamesTheOwnerOfFilesThatMayNotBeUsed) {
  if (geteuid() != 0) GTEST_SKIP() << "only root can give files away";
  const TemporaryDirectory directory;
  const std::string file = directory.path() + "/MANIFEST-000001";
  std::ofstream(file) << "of another user";
  EXPECT_THAT(Told("While open a file: " + file, EACCES, directory.path()),
              HasSubstr("check the disk and its file system"));
  ASSERT_EQ(chown(file.c_str(), 54321, 54321), 0);
  EXPECT_THAT(
      Told("While open a file: " + file, EACCES, directory.path()),
      HasSubstr(file + " belongs to user 54321, and this process runs as root: give it all files there"));
}

}  // namespace
}  // namespace gyre
