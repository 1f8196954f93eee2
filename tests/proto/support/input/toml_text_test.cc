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

TEST(TomlText, UsualMistakesGetAnAdvice) {
  EXPECT_EQ(WithAdvice("could not determine value type"),
            "could not determine value type; put a string in straight quotes: \"text\"");
  EXPECT_EQ(WithAdvice("Encountered invalid utf-8 sequence"),
            "Encountered invalid utf-8 sequence; save the file as UTF-8");
  EXPECT_EQ(WithAdvice("other"), "other");
}

}  // namespace
}  // namespace gyre
