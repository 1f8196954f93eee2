// Quoting at the prompt and in scripts, as POSIX sh has it.
#include <absl/strings/str_split.h>
#include <gtest/gtest.h>

#include "client/cli/shell/words.h"

namespace gyre::cli {
namespace {

using Words = std::vector<std::string>;

TEST(Words, AreQuotedAsInSh) {
  const std::pair<const char*, Words> lines[] = {
      {"", {}},
      {"  \t ", {}},
      {"put k v", {"put", "k", "v"}},
      {" put\tk  '' ", {"put", "k", ""}},
      {R"(a\ b \'c\\d \x)", {"a b", "'c\\d", "x"}},
      {R"('C:\new\table' 'a"b')", {R"(C:\new\table)", "a\"b"}},
      {R"("C:\new\table" "a\nb")", {R"(C:\new\table)", R"(a\nb)"}},
      {R"("\$ \` \" \\ \'")", {R"($ ` " \ \')"}},
      {R"(a"b c"'d e'f)", {"ab cd ef"}},
      {R"($HOME `x` * ~ '|' \; "&" \>f "$1")", {"$HOME", "`x`", "*", "~", "|", ";", "&", ">f", "$1"}},
      {R"(a#b '#' ""#c # it's; over\)", {"a#b", "#", "#c"}},
      {"'a\n# b' c", {"a\n# b", "c"}},
      {"a\\\n#b", {"a#b"}},
      {"K\xc3\xb6ln", {"K\xc3\xb6ln"}},
      {"dir\\", {"dir\\"}},
      {"put k \\\n v", {"put", "k", "v"}},
      {"\"a\\\nb\" c\\\nd", {"ab", "cd"}},
      {"'a\\\nb'", {"a\\\nb"}},
  };
  for (const auto& [line, words] : lines) {
    CommandWords command;
    for (const std::string& each : Words(absl::StrSplit(line, '\n'))) command.Add(each);
    const auto split = std::move(command).Take();
    ASSERT_TRUE(split.ok()) << line;
    EXPECT_EQ(*split, words) << line;
  }
  for (const char* open : {"put 'k", "\"", R"("a\")", "'a\\'b'", "a; b", "a|b", "a &", "a >f", "a < f"}) {
    EXPECT_EQ(SplitWords(open).status().code(), absl::StatusCode::kInvalidArgument) << open;
  }
}

TEST(Words, ABackslashAtTheEndOrAnOpenQuoteGoesOn) {
  const std::pair<const char*, bool> lines[] = {{"a", false},        {"a\\", true},   {"a\\\\", false},
                                                {"'a", true},        {"\"a\\", true}, {"'a' \\", true},
                                                {"a # 'b\\", false}, {"a; 'b", true}, {"", false}};
  for (const auto& [line, goes_on] : lines) EXPECT_EQ(CommandWords().Add(line), goes_on) << line;
}

}  // namespace
}  // namespace gyre::cli
