// A list of keys that gyre writes is read back as the same keys.
#include <fstream>
#include <gtest/gtest.h>
#include <random>
#include <zlib.h>

#include "client/cli/base/text.h"
#include "client/cli/data/key_list.h"

namespace gyre::cli {
namespace {

std::vector<std::string> WrittenAndRead(const std::vector<std::string>& keys) {
  const std::string path = testing::TempDir() + "gyre_key_list_test";
  {
    std::ofstream file(path, std::ios::binary);
    for (const std::string& key : keys) file << LineOfKey(key) << '\n';
  }
  absl::StatusOr<KeyList> list = KeyList::Of(path);
  if (!list.ok()) return {list.status().ToString()};
  list->RefuseValues();
  std::vector<std::string> read;
  for (std::string key; list->Next(key).value_or(false);) read.push_back(key);
  return read;
}

TEST(KeyList, AnyKeysComeBack) {
  const std::vector<std::string> pieces = {"a",          "\n",
                                           "\r",         "\t",
                                           " ",          {'\0'},
                                           "{",          "}",
                                           "[",          "{\"key\":\"a\"}",
                                           "\x1f\x8b",   "\xef\xbb\xbf",
                                           "\xff\xfe",   "\xfe\xff",
                                           "PK\x03\x04", "gyre-base64:",
                                           "YQ==",       "\xff",
                                           "\""};
  std::mt19937 random(1);
  for (int round = 0; round < 3000; ++round) {
    std::vector<std::string> keys(1 + random() % 3);
    for (std::string& key : keys) {
      for (size_t count = 1 + random() % 3; count > 0; --count) key += pieces[random() % pieces.size()];
    }
    ASSERT_EQ(WrittenAndRead(keys), keys);
  }
}

TEST(KeyList, AJsonDocumentIsNotTakenForKeys) {
  const std::string path = testing::TempDir() + "gyre_key_list_test.json";
  for (const std::string text : {R"(["a","b"])", R"(  [ "a" ] )", "[1, 2]", "[]", "[1,\n2]",
                                 "[\"a\"\n,\"b\"]", "['a', 'b']", "\xef\xbb\xbf[\r\n\"a\"\r\n]",
                                 "{\n\"key\": \"a\"\n}", "{\"keys\": [\n\"a\"]}", R"( {"keys":["a"]})"}) {
    std::ofstream(path, std::ios::binary) << text;
    std::string key;
    EXPECT_EQ(KeyList::Of(path)->Next(key).status().code(), absl::StatusCode::kInvalidArgument) << text;
    EXPECT_EQ(WrittenAndRead({text, text}), std::vector(2, text));
  }
}

TEST(KeyList, ADamagedFileGivesNoKey) {
  const std::string path = testing::TempDir() + "gyre_key_list_test.gz";
  gzFile packed = gzopen(path.c_str(), "wb0");  // stored as it is, so that damage changes one key
  for (int i = 0; i < 300'000; ++i) gzputs(packed, "abcdefghij\n");
  ASSERT_EQ(gzclose(packed), Z_OK);
  ASSERT_EQ(KeyList::Of(path).status(), absl::OkStatus());
  std::fstream(path).seekp(20).put('X');
  EXPECT_EQ(KeyList::Of(path).status().code(), absl::StatusCode::kDataLoss);
}

TEST(KeyList, OrdinaryKeysStandAsTheyAre) {
  for (const char* key : {"user:1", " a b ", "[x]", "{tag}1", R"(["user",1])", "[1]", R"({"a"}x)",
                          "K\xc3\xb6ln", "\x1b[0m", "base64:YQ=="})
    EXPECT_EQ(LineOfKey(key), key);
}

TEST(Escaped, NoControlCharacterIsLeft) {
  EXPECT_EQ(Escaped("\x1b[2J\a\r\xc2\x9b\x7f\xff K\xc3\xb6ln\t\r\n", true),
            "\\x1b[2J\\x07\\x0d\\u009b\\u007f\\xff K\xc3\xb6ln\t\r\n");
  EXPECT_EQ(ShownKey("a\tb\n"), "a\\x09b\\x0a");
}

}  // namespace
}  // namespace gyre::cli
