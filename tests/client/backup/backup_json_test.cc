// JSON is read whole, within limits, or refused with the place and the cause.
#include <ctime>
#include <gtest/gtest.h>

#include "client/backup/format/json.h"

namespace gyre::backup {
namespace {

std::string Read(std::string_view text, const JsonLimits& limits = {}) {
  const auto json = ParseJson(text, limits);
  return json.ok() ? json->dump() : std::string(json.status().message());
}

TEST(Json, IsReadAsItStands) {
  for (const char* text : {R"({"b":1,"a":[true,null,-2,0.5,"ä"],"c":{}})", "[]", "1", "\"x\"", "null"})
    EXPECT_EQ(Read(text), text);
  EXPECT_EQ(Read("\xef\xbb\xbf{\r\n\"a\" : 1\r\n}\r\n"), R"({"a":1})");
}

TEST(Json, WhatIsWrongIsToldWithItsPlace) {
  const std::pair<const char*, const char*> texts[] = {
      {"", "line 1, column 1: this is not JSON: unexpected end of input"},
      {"{\n\"ä\":1]", "line 2, column 6: this is not JSON: unexpected ']'"},
      {"[1e999]", "line 1, column 7: this is not JSON: number overflow parsing '1e999'"},
      {"[1] 2", "line 1, column 5: this is not JSON: unexpected number literal"},
      {"{\"a\":1,\"b\":2,\"a\":3}", "line 1, column 19: the object that ends here has \"a\" twice"},
      {"\xff\xfe{", "this is not valid UTF-16; save it as UTF-8"},
  };
  for (const auto& [text, why] : texts) EXPECT_EQ(Read(text), why);
  EXPECT_EQ(Read(std::string_view("\0{\0}", 4)),
            "this is not text, because it has zero bytes; unpack it, or save it as UTF-8");
}

TEST(Json, IsBounded) {
  const JsonLimits limits = {.bytes = 20, .depth = 2, .values = 4};
  EXPECT_EQ(Read("[[1,2]]", limits), "[[1,2]]");
  EXPECT_EQ(Read("[[1,2],3]", limits), "line 1, column 9: more than 4 values are not read");
  EXPECT_EQ(Read("[{\"a\":[]}]", limits), "line 1, column 7: it is nested deeper than 2 levels");
  EXPECT_EQ(Read(std::string(21, ' '), limits), "it is longer than the 20 bytes that are read");
}

TEST(Json, AWideObjectTakesNoLongerThanItsLength) {
  constexpr int kMembers = 200'000;  // a hundred seconds where each is compared with all before it
  std::string text = "{\"0\":0";
  for (int i = 1; i < kMembers; ++i) text += ",\"" + std::to_string(i) + "\":0";
  const std::clock_t begin = std::clock();  // processor time, to which other processes add nothing
  EXPECT_EQ(ParseJson(text + "}")->size(), kMembers);
  EXPECT_LT(std::clock() - begin, 10 * CLOCKS_PER_SEC);
}

}  // namespace
}  // namespace gyre::backup
