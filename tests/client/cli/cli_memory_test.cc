// What commands of one shell share: connections, contexts, and the line that errors name.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/cli/base/session.h"
#include "tests/client/sdk/fake_kv.h"

namespace gyre::cli {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class MemoryTest : public testing::Test {
 protected:
  int Run(std::vector<std::string> words) {
    words.insert(words.begin(), {"--endpoints", node.address()});
    testing::internal::CaptureStdout();
    testing::internal::CaptureStderr();
    const int code = cli::Run(words, &memory);
    out = testing::internal::GetCapturedStdout();
    err = testing::internal::GetCapturedStderr();
    return code;
  }

  FakeKv node{Echo};
  Memory memory;
  std::string out;
  std::string err;
};

TEST_F(MemoryTest, CommandsShareAConnectionWhereTheirOptionsAreTheSame) {
  for (int i = 0; i < 5; ++i) EXPECT_EQ(Run({"get", "k"}), kDone);
  EXPECT_EQ(out, "value\n");  // what comes next stands apart
  EXPECT_EQ(node.sessions(), 1);
  EXPECT_EQ(Run({"-k", "other", "get", "k"}), kDone);
  EXPECT_EQ(node.sessions(), 2);
  EXPECT_EQ(Run({"get", "k"}), kDone);
  EXPECT_EQ(node.sessions(), 2);
}

TEST_F(MemoryTest, OldClientsAreGivenUp) {
  for (size_t i = 0; i <= Clients::kClientsMax; ++i)
    EXPECT_EQ(Run({"-k", "k" + std::to_string(i), "get", "k"}), kDone);
  const int sessions = node.sessions();
  EXPECT_EQ(Run({"-k", "k1", "get", "k"}), kDone);
  EXPECT_EQ(node.sessions(), sessions);
  EXPECT_EQ(Run({"-k", "k0", "get", "k"}), kDone);
  EXPECT_EQ(node.sessions(), sessions + 1);
}

TEST_F(MemoryTest, ErrorsNameTheLine) {
  memory.line = 7;
  EXPECT_EQ(Run({"put", "k"}), kUsage);
  EXPECT_THAT(err, HasSubstr("gyre: line 7: "));
  EXPECT_EQ(Run({"-o", "json", "put", "k"}), kUsage);
  EXPECT_EQ(Json::parse(err)["error"]["line"], 7);
}

TEST_F(MemoryTest, WhatWasSeenSince) {
  memory.Saw("a", "one", "1");
  const uint64_t before = memory.last();
  EXPECT_TRUE(memory.Since(before).empty());
  memory.Saw("a", "two", "2");
  memory.Saw("b", "one", "3");
  memory.Saw("a", "one", "");
  std::vector<std::string> seen;
  for (const Memory::Seen& each : memory.Since(before))
    seen.push_back(each.keyspace + each.key + each.context);
  EXPECT_THAT(seen, ElementsAre("atwo2", "bone3", "aone1"));
  EXPECT_EQ(memory.ContextOf("a", "one"), "1");
}

}  // namespace
}  // namespace gyre::cli
