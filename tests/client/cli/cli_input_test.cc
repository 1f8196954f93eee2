// What commands read whole, and the lines of a script: what cannot be read is told, and nothing is endless.
#include <fcntl.h>
#include <fstream>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "client/cli/base/input.h"
#include "client/cli/shell/shell_script.h"
#include "proto/support/numbers/number_text.h"

namespace gyre::cli {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

std::string FileOf(const std::string& bytes) {
  const std::string path = testing::TempDir() + "cli_input_" + std::to_string(getpid());
  std::ofstream(path, std::ios::binary) << bytes;
  return path;
}

TEST(Input, WholeOrNotAtAll) {
  EXPECT_EQ(*ReadInput(FileOf(std::string("a\0\r\n", 4)), 4), std::string("a\0\r\n", 4));
  EXPECT_EQ(*ReadInput(FileOf(""), 4), "");
  const std::pair<std::string, std::string> wrong[] = {
      {FileOf("12345"), "more than 4 bytes"},
      {"/dev/zero", "more than 4 bytes"},
      {testing::TempDir(), "Is a directory"},
      {"/nowhere", "No such file"},
  };
  for (const auto& [path, why] : wrong) {
    const auto bytes = ReadInput(path, 4);
    EXPECT_EQ(bytes.status().code(), absl::StatusCode::kInvalidArgument) << path;
    EXPECT_THAT(std::string(bytes.status().message()), HasSubstr(why));
    EXPECT_THAT(std::string(bytes.status().message()), HasSubstr(path));
  }
  EXPECT_EQ(ExactBytes(16 << 20), "16 MiB");
}

// The lines, and last why there are no more where that is not the end.
std::vector<std::string> LinesOf(const std::string& bytes) {
  const int file = open(FileOf(bytes).c_str(), O_RDONLY);
  ShellScript script(file);
  std::vector<std::string> lines;
  while (true) {
    const auto line = script.Next();
    if (line.ok()) {
      lines.push_back(*line);
      EXPECT_EQ(script.line(), lines.size());
      continue;
    }
    if (!absl::IsOutOfRange(line.status())) lines.emplace_back(line.status().message());
    close(file);
    return lines;
  }
}

TEST(Script, WhatEditorsAddMeansNothing) {
  EXPECT_THAT(LinesOf("a\nb\n"), ElementsAre("a", "b"));
  EXPECT_THAT(LinesOf("a\n\nb"), ElementsAre("a", "", "b"));
  EXPECT_THAT(LinesOf("\xef\xbb\xbf"
                      "a\r\nb\r\n"),
              ElementsAre("a", "b"));
  EXPECT_THAT(LinesOf(""), ElementsAre());
  const std::string long_line(200'000, 'x');
  EXPECT_THAT(LinesOf(long_line + "\nb\n"), ElementsAre(long_line, "b"));
}

TEST(Script, WhatIsNoTextIsToldWithItsCause) {
  using namespace std::string_literals;
  for (const std::string& text : {"\xff\xfe"
                                  "a\0\n\0"s,
                                  "\xfe\xff\0a\0\n"s, "a\0\n\0"s, "\0a\0\n"s}) {
    EXPECT_THAT(LinesOf(text), ElementsAre("the script is not UTF-8 text; save it as UTF-8"));
  }
  EXPECT_THAT(LinesOf("a\n" + std::string(ShellScript::kLineBytesMax + 1, 'x')),
              ElementsAre("a", "the line has more than 32 MiB, which is the limit"));
}

}  // namespace
}  // namespace gyre::cli
