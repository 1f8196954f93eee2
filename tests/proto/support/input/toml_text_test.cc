// Texts that the parser would not live through, and messages that say what to do.
#include "proto/support/input/toml_text.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

TEST(TomlText, DepthIsThatOfAKey) {
  std::string deep = "a";
  for (int i = 0; i < 101; ++i) deep += ".a";
  EXPECT_TRUE(NestsTooDeeply(deep + " = 1"));
  EXPECT_TRUE(NestsTooDeeply("x = { " + deep + " = 1 }"));
  EXPECT_TRUE(NestsTooDeeply("[" + deep + "]"));
  std::string long_file;
  for (int i = 0; i < 1000; ++i) long_file += "a.b.c = 1.5\n";
  EXPECT_FALSE(NestsTooDeeply(long_file));
}

TEST(TomlText, DotsInCommentsAndStringsDoNotCount) {
  const std::string dots(110, '.');
  for (const std::string& text :
       {"# " + dots, "a = '" + dots + "'", "a = \"\\\"" + dots + "\"", "a = '''\n" + dots + "'''"})
    EXPECT_FALSE(NestsTooDeeply(text)) << text;
  std::string deep = "a";
  for (int i = 0; i < 101; ++i) deep += ".\"#=\"";
  for (const std::string before : {"", "# it's\n", "a = '\\'\n", "a = \"\"\"x\"\"\"\"\n"})
    EXPECT_TRUE(NestsTooDeeply(before + deep + " = 1")) << before;
}

TEST(TomlText, AValueWithoutQuotesIsNamed) {
  const std::string toml = "a = 4GiB\nb = [x]\nc = \"open\n[d\n# e = f\n";
  EXPECT_EQ(WithAdvice("x", toml, 1), "x; put a string in straight quotes: \"text\"");
  EXPECT_EQ(WithAdvice("x", toml, 2), "x; put a string in straight quotes: \"text\"");
  for (const size_t line : {3, 4, 5, 6, 7}) EXPECT_EQ(WithAdvice("x", toml, line), "x") << line;
}

TEST(TomlText, UsualMistakesGetAnAdvice) {
  EXPECT_EQ(WithAdvice("could not determine value type"),
            "could not determine value type; put a string in straight quotes: \"text\"");
  EXPECT_EQ(WithAdvice("Encountered invalid utf-8 sequence"),
            "Encountered invalid utf-8 sequence; save the file as UTF-8");
  EXPECT_EQ(WithAdvice("other"), "other");
}

}  // namespace
}  // namespace gyre
