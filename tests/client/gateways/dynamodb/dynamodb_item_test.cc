// Numbers, items and keys: their limits, their stored bytes, and that they survive each conversion.
#include <absl/strings/escaping.h>
#include <random>

#include "client/gateways/dynamodb/item/item_codec.h"
#include "client/gateways/dynamodb/item/keys.h"
#include "client/gateways/dynamodb/item/number.h"
#include "client/gateways/dynamodb/item/reply_items.h"
#include "tests/client/gateways/dynamodb/helpers.h"

namespace gyre::dynamodb {
namespace {

std::string HexOf(const std::string& bytes) { return absl::BytesToHexString(bytes); }

// These stand in docs/design/dynamodb.md. Stored tables depend on them.
TEST(DynamoDbFormat, Numbers) {
  for (const auto& [text, hex] : {std::pair("0", "02"),
                                  {"1", "03820b"},
                                  {"12.5", "03830d33"},
                                  {"-12.5", "017cf2ccff"},
                                  {"1e-130", "03000b"},
                                  {"9.9e125", "03ff64"}})
    EXPECT_EQ(HexOf(PackNumber(text)), hex) << text;
}

TEST(DynamoDbFormat, Items) {
  EXPECT_EQ(HexOf(EncodeItem(ItemOf("{'n':{'N':'1'},'id':{'S':'ada'}}"), {})),
            "01"
            "00"
            "02"
            "026964"
            "01"
            "03616461"
            "016e"
            "02"
            "0303820b");
  EXPECT_EQ(
      HexOf(EncodeItem(ItemOf("{'l':{'L':[{'BOOL':true},{'NULL':true},{'M':{}}]},'s':{'SS':['b','a']}}"),
                       {{"ab", MakeTag(1, 2)}})),
      "01"
      "01"
      "026162"
      "0000000000000001"
      "0000000000000002"
      "02"
      "016c"
      "09"
      "03"
      "040101"
      "0500"
      "0a00"
      "0173"
      "06"
      "02"
      "0161"
      "0162");
  EXPECT_EQ(HexOf(EncodeItem(ItemOf("{'a':{'B':'AAE='},'b':{'NS':['1','0']},'c':{'BS':['/w==']}}"), {})),
            "01"
            "00"
            "03"
            "0161"
            "03"
            "020001"
            "0162"
            "07"
            "02"
            "0102"
            "0303820b"
            "0163"
            "08"
            "01"
            "01ff");
}

TEST(DynamoDbFormat, Keys) {
  const Item item = ItemOf("{'id':{'S':'ada'},'n':{'N':'1.0'},'b':{'B':'/w=='}}");
  const KeyAttribute id = {"id", Type::kString};
  const KeyAttribute n = {"n", Type::kNumber};
  EXPECT_EQ(HexOf(RowKeyOfItem({{id}, {n}}, item)), "616461ff03820b");
  EXPECT_EQ(RowKeyOfItem({{n}}, item), "1\xff");
  EXPECT_EQ(RowKeyOfItem({{{"b", Type::kBinary}}}, item), "/w==\xff");
  EXPECT_EQ(HexOf(*EntryPrefix({{n}, {id}}, item, "ada\xff")),
            "31ff"
            "616461000000000003"
            "97d23839f9123a4538f9be7253f0e185");
}

TEST(DynamoDbNumbers, HaveOneCanonicalText) {
  for (const auto& [text, canonical] : {std::pair("10e-1", "1"),
                                        {"+001.500", "1.5"},
                                        {"-.05", "-0.05"},
                                        {"5.", "5"},
                                        {"-0", "0"},
                                        {"0e999999999999999999999", "0"},
                                        {"12E3", "12000"}})
    EXPECT_EQ(NumberText(PackNumber(text)), canonical);
}

TEST(DynamoDbNumbers, AreRefusedRatherThanRounded) {
  for (const char* const text : {"", ".", "-", "1e", "e1", " 1", "1 ", "1,5", "NaN", "0x1", "--1"})
    EXPECT_THAT(RefusalOf([&] { PackNumber(text); }), HasSubstr("not numeric")) << text;
  EXPECT_THAT(RefusalOf([] { PackNumber("1e126"); }), HasSubstr("overflow"));
  EXPECT_THAT(RefusalOf([] { PackNumber("1e99999999999999999999999"); }), HasSubstr("overflow"));
  EXPECT_THAT(RefusalOf([] { PackNumber("9e-131"); }), HasSubstr("underflow"));
  EXPECT_THAT(RefusalOf([] { PackNumber(std::string(39, '1')); }), HasSubstr("39 significant digits"));
  EXPECT_THAT(RefusalOf([] { AddNumbers(PackNumber("1e125"), PackNumber("1e-130")); }),
              HasSubstr("256 significant digits"));
  EXPECT_THAT(RefusalOf([] { AddNumbers(PackNumber("9e125"), PackNumber("1e125")); }), HasSubstr("overflow"));
  EXPECT_EQ(NumberText(AddNumbers(PackNumber(std::string(38, '9')), PackNumber("1"))),
            "1" + std::string(38, '0'));
}

TEST(DynamoDbNumbers, AddAndSortAsIntegersDo) {
  std::mt19937_64 random(1);
  const auto any = [&] { return static_cast<int64_t>(random()) >> (2 + random() % 62); };
  for (int i = 0; i < 50'000; ++i) {
    const int64_t left = any();
    const int64_t right = any();
    const auto packed = [exponent = static_cast<int>(random() % 230) - 130](int64_t number) {
      return PackNumber(Join(number, "e", exponent));
    };
    ASSERT_EQ(AddNumbers(packed(left), packed(right)), packed(left + right)) << left << " " << right;
    ASSERT_EQ(SubtractNumbers(packed(left), packed(right)), packed(left - right)) << left << " " << right;
    ASSERT_EQ(packed(left) < packed(right), left < right) << left << " " << right;
    ASSERT_EQ(PackNumber(NumberText(packed(left))), packed(left));
  }
}

std::string RandomBytes(std::mt19937_64& random, size_t most, std::string_view alphabet) {
  std::string bytes(random() % (most + 1), '\0');
  for (char& byte : bytes) byte = alphabet[random() % alphabet.size()];
  return bytes;
}

Value RandomValue(std::mt19937_64& random, Type type, int levels) {
  Value value = {.type = type};
  if (type == Type::kString) value.bytes = RandomBytes(random, 5, {"a\"\\\n\0/", 6});
  if (type == Type::kBinary) value.bytes = RandomBytes(random, 5, {"\0\xff\x80", 3});
  if (type == Type::kNumber)
    value.bytes =
        PackNumber(Join(static_cast<int8_t>(random()) + 0, "e", static_cast<int>(random() % 200) - 100));
  if (type == Type::kBool) value.bytes = {static_cast<char>(random() % 2)};
  for (uint64_t left = type < Type::kStringSet ? 0 : random() % 4 + (IsSet(type) ? 1 : 0); left > 0; --left) {
    const auto element = [&] {
      return RandomValue(random, static_cast<Type>(1 + random() % (levels > 0 ? 10 : 8)), levels - 1);
    };
    if (IsSet(type)) value.names.push_back(RandomValue(random, MemberTypeOf(type), 0).bytes);
    if (type == Type::kList) value.elements.push_back(element());
    if (type == Type::kMap) value.Set("k" + RandomBytes(random, 2, "ab\""), element());
  }
  std::ranges::sort(value.names);
  value.names.erase(std::unique(value.names.begin(), value.names.end()), value.names.end());
  return value;
}

TEST(DynamoDbItems, SurviveJsonAndStorageAndStayCompact) {
  std::mt19937_64 random(2);
  for (int i = 0; i < 10'000; ++i) {
    const Item item = RandomValue(random, Type::kMap, 3);
    std::string text;
    AppendItemJson(item, text);
    ASSERT_EQ(ItemFromJson(ParseJson(text), "item"), item) << text;
    const std::string stored = EncodeItem(item, {});
    ASSERT_EQ(DecodeItem(stored).item, item) << text;
    // There are fewer than 20,000 names of under three bytes, so 400 KB fit into 1 MiB.
    const auto short_names = static_cast<size_t>(
        std::ranges::count_if(item.names, [](const std::string& name) { return name.size() < 3; }));
    ASSERT_LE(stored.size(), 3 + 2 * SizeOfItem(item) + 2 * short_names) << text;
    ASSERT_THAT(RefusalOf([&] { DecodeItem(stored.substr(0, stored.size() - 1)); }),
                HasSubstr("is not an item"))
        << text;
  }
}

TEST(DynamoDbItems, HaveLimits) {
  const auto nested = [](int levels) {
    std::string value = "{'N':'1'}";
    for (int level = 1; level < levels; ++level) value = Join("{'L':[", value, "]}");
    return RefusalOf([&] { CheckItem(ItemOf(Join("{'a':", value, "}"))); });
  };
  EXPECT_EQ(nested(32), "no error");
  EXPECT_THAT(nested(33), HasSubstr("over 32 levels"));
  EXPECT_THAT(nested(5000), HasSubstr("nested too deeply"));
  const auto sized = [](size_t bytes) {
    return RefusalOf([&] { CheckItem(ItemOf(Join("{'a':{'S':'", std::string(bytes - 1, 'x'), "'}}"))); });
  };
  EXPECT_EQ(sized(kItemSizeMax), "no error");
  EXPECT_THAT(sized(kItemSizeMax + 1), HasSubstr("409601 bytes"));
  EXPECT_THAT(RefusalOf([] { ItemOf("{'a':{'NS':['1','10e-1']}}"); }), HasSubstr("duplicates"));
  EXPECT_THAT(RefusalOf([] { ItemOf("{'a':{'SS':[]}}"); }), HasSubstr("is empty"));
  EXPECT_THAT(RefusalOf([] { ItemOf("{'a':{'S':'x','N':'1'}}"); }), HasSubstr("more than one type"));
  EXPECT_THAT(RefusalOf([] { DecodeItem("\x02"); }), HasSubstr("unknown format"));
}

TEST(DynamoDbKeys, GroupsKeepTheOrderWhateverFollows) {
  std::mt19937_64 random(3);
  for (int i = 0; i < 50'000; ++i) {
    const std::string common = RandomBytes(random, 18, {"\0\x08\xff", 3});
    const std::string left = common + RandomBytes(random, 3, {"\0\x08\xff", 3});
    const std::string right = common + RandomBytes(random, 3, {"\0\x08\xff", 3});
    ASSERT_EQ(BehindEntries(InGroups(left)) < InGroups(right), left < right)
        << HexOf(left) << " " << HexOf(right);
  }
}

TEST(DynamoDbKeys, TheLongestFitsIntoAKeyOfTheCluster) {
  Item item;
  item.Set("p", {.type = Type::kBinary, .bytes = std::string(2048, 'p')});
  item.Set("s", {.type = Type::kBinary, .bytes = std::string(1024, 's')});
  const KeySchema keys = {{{"p", Type::kBinary}}, {{"s", Type::kBinary}}};
  EXPECT_EQ(RowKeyOfItem(keys, item).size(), 3757u);
  EXPECT_LE(BehindEntries(*EntryPrefix(keys, item, "")).size(), 4096u);
}

TEST(DynamoDbReplyText, HoldsTheJsonOfOneLargeItemAndGivesThatOfAll) {
  Item large;
  large.Set("v", {.type = Type::kString, .bytes = std::string(100'000, '\1')});
  std::string json;
  AppendItemJson(large, json);
  ReplyText rest(",");
  AppendItem(large, rest);
  AppendItem(Item(), rest);
  AppendItem(large, rest);
  ReplyText reply;
  AppendItem(large, reply);
  reply.Append(std::move(rest));
  reply.AppendText("]");

  const ReplyText plain(Join(json, ",", json, "{}", json, "]"));
  EXPECT_EQ(reply.size(), plain.size());
  EXPECT_TRUE(reply.PieceOfItem(1) == json + "{}");
  EXPECT_EQ(reply.held_bytes(), 3 * EncodeItem(large, {}).size() + json.size() + 4);
  for (const char* const after : {",", "{}", "]"}) EXPECT_TRUE(reply.TakePiece() == json + after) << after;
  EXPECT_TRUE(reply.empty());
  EXPECT_EQ(reply.TakePiece(), "");
}

}  // namespace
}  // namespace gyre::dynamodb
