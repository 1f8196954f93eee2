// How wide characters stand in a terminal, and tables of them.
#include <clocale>
#include <cstdio>
#include <gtest/gtest.h>

#include "client/cli/base/characters.h"
#include "client/cli/base/session.h"

namespace gyre::cli {
namespace {

class CharactersTest : public testing::Test {
 protected:
  CharactersTest() {
    for (const char* name : {"LC_ALL", "LC_CTYPE", "LANG"}) unsetenv(name);
    UseCharacterSet();
  }
};

TEST_F(CharactersTest, ColumnsAreNoBytes) {
  EXPECT_EQ(ColumnsOf(""), 0u);
  EXPECT_EQ(ColumnsOf("abc"), 3u);
  EXPECT_EQ(ColumnsOf("K\xc3\xb6ln"), 4u);
  EXPECT_EQ(ColumnsOf("Ko\xcc\x88ln"), 4u);              // o, and two dots that join it
  EXPECT_EQ(ColumnsOf("\xe6\x9d\xb1\xe4\xba\xac"), 4u);  // two Japanese characters
  EXPECT_EQ(ColumnsOf("\xf0\x9f\x98\x80"), 2u);          // an emoji
  EXPECT_EQ(ColumnsOf("\xff"
                      "a"),
            2u);
}

TEST_F(CharactersTest, TablesStandInColumns) {
  testing::internal::CaptureStdout();
  Session().PrintTable(
      {{{"zone"}, {"n"}}, {{"K\xc3\xb6ln", "1"}, {"\xe6\x9d\xb1\xe4\xba\xac", "2"}, {"a", "3"}}});
  EXPECT_EQ(testing::internal::GetCapturedStdout(),
            "zone  n\nK\xc3\xb6ln  1\n\xe6\x9d\xb1\xe4\xba\xac  2\na     3\n");
}

TEST_F(CharactersTest, NumbersStayAsTheyAre) { EXPECT_STREQ(std::setlocale(LC_NUMERIC, nullptr), "C"); }

}  // namespace
}  // namespace gyre::cli
