// Global indexes whose keys have several attributes: their bytes, their limits, and a comparison with a
// model.
#include <absl/strings/escaping.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <random>

#include "ring/rules.h"
#include "tests/client/gateways/dynamodb/fronts.h"

namespace gyre::dynamodb {
namespace {

// The first letter of an attribute's name is its type. The table's key is Nid.
struct DynamoDbIndexKeys : DynamoDbTables {
  using Names = std::vector<std::string>;

  // `keys` is like "Sa Nb | Sc". Each | switches between HASH and RANGE.
  static std::string Schema(const std::string& keys) {
    Names elements;
    bool hash = true;
    for (const std::string& name : Names(absl::StrSplit(keys, ' ', absl::SkipEmpty()))) {
      hash ^= name == "|";
      if (name != "|")
        elements.push_back(Join("{'AttributeName':'", name, "','KeyType':'", hash ? "HASH" : "RANGE", "'}"));
    }
    return Join("'KeySchema':[", absl::StrJoin(elements, ","), "]");
  }
  static std::string Defined(const std::string& keys) {
    const std::set<std::string> names = absl::StrSplit(keys, absl::ByAnyChar(" |"), absl::SkipEmpty());
    std::string list;
    for (const std::string& name : names)
      list += Join(list.empty() ? "" : ",", "{'AttributeName':'", name, "','AttributeType':'",
                   name.substr(0, 1), "'}");
    return Join("'AttributeDefinitions':[", list, "]");
  }
  static std::string IndexJson(const std::string& keys, const std::string& projection = "'ALL'") {
    return Join("{'IndexName':'wide',", Schema(keys), ",'Projection':{'ProjectionType':", projection, "}}");
  }
  // "OK", or the message of a ValidationException.
  std::string Outcome(const std::string& operation, const std::string& parameters) {
    const WholeReply reply = a.Start(operation, parameters).get();
    if (reply.http_status == 200) return "OK";
    EXPECT_EQ(Said(reply), "ValidationException");
    return absl::StrReplaceAll(reply.body, {{"\\\"", "'"}});
  }
  std::string Make(const std::string& table_keys, const std::string& keys = "",
                   const std::string& projection = "'ALL'", const std::string& kind = "Global") {
    return Outcome(
        "CreateTable",
        Join("'BillingMode':'PAY_PER_REQUEST',", Schema(table_keys), ",", Defined(table_keys + " " + keys),
             keys.empty() ? "" : Join(",'", kind, "SecondaryIndexes':[", IndexJson(keys, projection), "]")));
  }
  void Backfill(const std::string& keys, const std::string& projection = "'ALL'") {
    ASSERT_EQ(Outcome("UpdateTable", Join(Defined(keys), ",'GlobalSecondaryIndexUpdates':[{'Create':",
                                          IndexJson(keys, projection), "}]")),
              "OK");
    WalkAfter(1min);
  }
  std::string Queried(const std::string& condition, const std::string& value = "x") {
    return Outcome("Query", Join("'IndexName':'wide','KeyConditionExpression':'", condition,
                                 "','ExpressionAttributeValues':{':v':{'S':'", value, "'}}"));
  }
};

TEST_F(DynamoDbIndexKeys, EntriesHaveTheBytesOfTheManual) {
  const KeySchema keys = {{{"a"}, {"b", Type::kNumber}, {"c", Type::kBinary}}, {{"d", Type::kNumber}, {"e"}}};
  const Item item = ItemOf("{'a':{'S':'x'},'b':{'N':'1.0'},'c':{'B':'/w=='},'d':{'N':'1'},'e':{'S':'ada'}}");
  EXPECT_EQ(absl::BytesToHexString(*EntryPrefix(keys, item, "ada\xff")),
            "78fe31fe2f773d3dff03820b00000000000361646100000000000397d23839f9123a4538f9be7253f0e185");
  const KeySchema one = {{keys.sort[1]}}, two = {{keys.partition[0], keys.sort[1]}};
  const auto text = [](size_t bytes) { return Value{Type::kString, std::string(bytes, 'x')}; };
  const Value shorter = text(127), longer = text(128), longest = text(2048);
  EXPECT_EQ(PartitionPrefix(two, {&shorter, &longer}), shorter.bytes + "\xfe" + longer.bytes + "\xff");
  EXPECT_EQ(PartitionPrefix(two, {&longer, &longer}),
            "\xfe"
            "e638ca6e51a16adcee35486180654aeaa4acd93a604b05b9f7d09ba9e319d58e\xff");
  EXPECT_EQ(PartitionPrefix(one, {&longest}), longest.bytes + "\xff");
}

TEST_F(DynamoDbIndexKeys, OnlySuchAnIndexStoresTheSizeOfItsPartitionKey) {
  const std::string stored =
      R"({"format":3,"name":"abc","id":"d","created_ms":1000,"replicas":3,"state":2,)"
      R"("keys":[{"name":"k","type":"S"}],"indexes":[{"name":"wide","id":"i","global":true,"state":2,)"
      R"("keys":[{"name":"a","type":"S"},{"name":"b","type":"N"}],"projects":0,"included":[],)"
      R"("settings":{},"partition_attributes":2}],"expiry_attribute":"","expiry_is_ending":false,)"
      R"("deletion_protection":false,"tags":{},"settings":{}})";
  Table table = DecodeTable(stored);
  KeySchema& keys = table.indexes.front().keys;
  EXPECT_THAT(keys.partition, ElementsAre(KeyAttribute{"a"}, KeyAttribute{"b", Type::kNumber}));
  EXPECT_EQ(EncodeTable(table), stored);

  keys = {{{"a", Type::kString}}, {{"b", Type::kNumber}}};
  const std::string simple = absl::StrReplaceAll(stored, {{R"(,"partition_attributes":2)", ""}});
  EXPECT_EQ(EncodeTable(table), simple);
  EXPECT_EQ(EncodeTable(DecodeTable(absl::StrReplaceAll(simple, {{R"("format":3)", R"("format":1)"}}))),
            simple);
  keys.sort.push_back({"c"});
  table.stream.emplace();
  EXPECT_THAT(EncodeTable(table), HasSubstr(R"("format":3,)"));

  for (const char* const count : {"0", "3", "5", "-1"}) {
    const std::string damaged = absl::StrReplaceAll(stored, {{"2}]", Join(count, "}]")}});
    EXPECT_TRUE(absl::IsDataLoss(ParseTable(damaged).status())) << count;
  }
}

TEST_F(DynamoDbIndexKeys, AFaultySchemaIsRefused) {
  EXPECT_THAT(Make("Nid", "Sa Sb Sc Sd Se"), HasSubstr("too many HASH"));
  EXPECT_THAT(Make("Nid", "Sa | Sb Sc Sd Se Sf"), HasSubstr("too many RANGE"));
  EXPECT_THAT(Make("Nid", "Sa | Sb | Sc"), HasSubstr("'Sc' must precede"));
  EXPECT_THAT(Make("Nid", "| Sa Sb"), HasSubstr("must begin with"));
  EXPECT_THAT(Make("Nid", "Sa Sb | Sa"), HasSubstr("same name, 'Sa'"));
  EXPECT_THAT(Make("Nid Sa"), HasSubstr("too many HASH"));
  EXPECT_THAT(Make("Nid | Sa Sb"), HasSubstr("too many RANGE"));
  EXPECT_THAT(Make("Nid | Sa", "Nid | Sb Sc", "'ALL'", "Local"), HasSubstr("too many RANGE"));
}

TEST_F(DynamoDbIndexKeys, AFaultyConditionNamesTheAttributeThatNeedsEquality) {
  ASSERT_EQ(Make("Nid", "Sa Sb | Sc Sd Se"), "OK");
  EXPECT_THAT(Queried("Sa = :v"), HasSubstr("missing a comparison of the partition key 'Sb'"));
  EXPECT_THAT(Queried("Sa = :v AND Sb > :v"), HasSubstr("partition key 'Sb' is not supported"));
  const std::string partition = "Sa = :v AND Sb = :v AND ";
  EXPECT_THAT(Queried(partition + "Se = :v"), HasSubstr("attribute 'Sc' needs"));
  EXPECT_THAT(Queried(partition + "Sc = :v AND Se = :v"), HasSubstr("attribute 'Sd' needs"));
  EXPECT_THAT(Queried(partition + "Sc >= :v AND Sd = :v"), HasSubstr("attribute 'Sc' needs"));
  EXPECT_THAT(Outcome("Scan", "'IndexName':'wide','ExclusiveStartKey':{'Nid':{'N':'1'},'Sa':{'S':'x'}}"),
              HasSubstr("'Sb' is missing"));
}

TEST_F(DynamoDbIndexKeys, AnOversizedKeyIsRefusedOrLeftOutOfTheBackfill) {
  const auto item = [](int id, size_t last_bytes) {
    std::string text = Join("{'Nid':{'N':'", id, "'},'Sa':{'S':'x'},");
    for (const char* const name : {"Sb", "Sc", "Sd"})
      text += Join("'", name, "':{'S':'", std::string(1000, 'x'), "'},");
    return Join(text, "'Se':{'S':'", std::string(last_bytes, 'x'), "'}}");
  };
  const auto set = [&](const std::string& name) {
    return Outcome("UpdateItem",
                   Join("'Key':{'Nid':{'N':'1'}},'AttributeUpdates':{'", name, "':{'Value':{'S':'y'}}}"));
  };
  Make("Nid");
  ASSERT_EQ(Outcome("PutItem", "'Item':" + item(1, 73)), "OK");
  Backfill("Sa | Sb Sc Sd Se");
  EXPECT_EQ(set("Sother"), "OK");
  EXPECT_THAT(Entries(), ElementsAre());
  EXPECT_THAT(Outcome("PutItem", "'Item':" + item(2, 73)), HasSubstr("3073 bytes together"));
  EXPECT_THAT(Outcome("PutItem", "'Item':" + item(2, 1025)), HasSubstr("'Se' has 1025 bytes"));
  EXPECT_THAT(Outcome("PutItem", "'Item':" + item(2, 0)), HasSubstr("'Se' cannot be an empty"));
  EXPECT_EQ(Outcome("PutItem", "'Item':" + item(2, 72)), "OK");
  EXPECT_EQ(set("Sb"), "OK");
  EXPECT_EQ(Entries().size(), 2u);
  EXPECT_THAT(Outcome("Scan", "'IndexName':'wide','ExclusiveStartKey':" + item(1, 73)),
              HasSubstr("3073 bytes together"));
  EXPECT_THAT(Queried("Sa = :v AND Sb = :v AND Sc = :v AND Sd = :v AND Se > :v", std::string(769, 'x')),
              HasSubstr("3076 bytes together"));
}

TEST_F(DynamoDbIndexKeys, TheLongestEntryFitsIntoAKeyOfTheCluster) {
  for (const size_t partition_attributes : {1u, 4u}) {
    for (const size_t partition_bytes : {45u, 192u, 2048u}) {
      KeySchema keys;
      Item item;
      const auto add = [&](std::vector<KeyAttribute>& part, size_t bytes) {
        part.push_back({Join(keys.size()), Type::kBinary});
        item.Set(part.back().name, {Type::kBinary, std::string(bytes, 'x')});
      };
      while (keys.partition.size() < partition_attributes) add(keys.partition, partition_bytes);
      while (keys.sort.size() < 4) add(keys.sort, kWholeSortKeyBytesMax / 4);
      EXPECT_LE(BehindEntries(EntryPrefix(keys, item, "").value()).size(), rules::kKeyBytesMax);
    }
  }
}

// The model knows no encoding. It holds each value as its rank among the samples of its type, and answers a
// query by looking at every item.
struct DynamoDbIndexModel : DynamoDbIndexKeys, ::testing::WithParamInterface<int> {
  using Ranks = std::map<std::string, size_t>;  // an item, by the names of its attributes
  static constexpr size_t kSamples = 8;
  static constexpr size_t kIds = 60;

  // In ascending order. They are prefixes of each other, end around a group's end, and hold the separators.
  static std::string Sample(const std::string& name, size_t rank) {
    static const std::map<char, Names> samples = {
        {'S', {"a", "aa", "aaaaaaa", "aaaaaaaa", "aaaaaaaaa", std::string(300, 'a'), "b", "é"}},
        {'N', {"-11", "-1.5", "-1", "0", "1", "2", "11", "123456789012345678901"}},
        {'B',
         {std::string(1, '\0'), std::string(2, '\0'), std::string(8, '\0'), "\xfe", "\xfe\xff", "\xff",
          std::string(8, '\xff'), std::string(40, '\xff')}}};
    return name == "Nid" ? Join(rank) : samples.at(name[0]).at(rank);
  }
  static std::string ValueJson(const std::string& name, size_t rank) {
    const std::string sample = Sample(name, rank);
    return Join("{'", name.substr(0, 1), "':'", name[0] == 'B' ? absl::Base64Escape(sample) : sample, "'}");
  }
  static std::string ItemJson(const Ranks& item) {
    std::string members;
    for (const auto& [name, rank] : item)
      members += Join(members.empty() ? "'" : ",'", name, "':", ValueJson(name, rank));
    return "{" + members + "}";
  }
  size_t Below(size_t limit) { return random() % limit; }
  Ranks AnyItem() {
    return items.empty() ? Ranks() : std::next(items.begin(), static_cast<int>(Below(items.size())))->second;
  }

  // Most values are those of another item, so that keys share their first attributes.
  void Write() {
    Ranks item = AnyItem();
    const size_t id = item["Nid"] = Below(kIds);
    if (Below(8) == 0) {
      items.erase(id);
      ASSERT_EQ(Outcome("DeleteItem", "'Key':" + ItemJson({{"Nid", id}})), "OK");
      return;
    }
    for (size_t i = 0; i < names.size(); ++i) {
      if (names[i] == "Nid") continue;
      if (!item.contains(names[i]) || Below(i < in_partition ? 12 : 3) == 0) item[names[i]] = Below(kSamples);
      if (Below(40) == 0) item.erase(names[i]);
    }
    item["Sincluded"] = item["Sother"] = Below(kSamples);
    items[id] = item;
    const std::string put = "'TableName':'things','Item':" + ItemJson(item);
    auto reply = Below(4) == 0 ? a.Send("TransactWriteItems", Join("'TransactItems':[{'Put':{", put, "}}]"))
                               : a.Send("PutItem", put);
    ASSERT_EQ(Said(reply.get()), "{}");
  }

  std::map<size_t, Ranks> Indexed() const {
    std::map<size_t, Ranks> indexed = items;
    for (const std::string& name : names)
      std::erase_if(indexed, [&](const auto& each) { return !each.second.contains(name); });
    for (auto& [id, item] : indexed) {
      if (projects != Index::Projects::kAll) item.erase("Sother");
      if (projects == Index::Projects::kKeysOnly) item.erase("Sincluded");
    }
    return indexed;
  }

  // Reads all pages, and takes each item out of `expected`. Returns the index keys in the order of the reply.
  std::vector<std::vector<size_t>> ReadAll(const std::string& operation, const std::string& parameters,
                                           std::map<size_t, Ranks>& expected) {
    std::vector<std::vector<size_t>> keys;
    std::string start;
    for (size_t pages = 0; pages <= kIds; ++pages) {
      const WholeReply reply =
          a.Start(operation, Join("'IndexName':'wide','Limit':", 1 + Below(9), ",", parameters, start)).get();
      EXPECT_EQ(reply.http_status, 200) << reply.body;
      const json::value page = ParseJson(reply.body);
      for (const json::value& shown : page.at("Items").as_array()) {
        const size_t id = std::stoul(std::string(AsText(shown.at("Nid").at("N"), "id")));
        EXPECT_EQ(TextOf(ItemFromJson(shown, "item")), TextOf(ItemOf(ItemJson(expected[id]))));
        keys.emplace_back();
        for (const std::string& name : names) keys.back().push_back(expected[id][name]);
        expected.erase(id);
      }
      if (!page.as_object().contains("LastEvaluatedKey")) break;
      start = ",'ExclusiveStartKey':" + json::serialize(page.at("LastEvaluatedKey"));
    }
    return keys;
  }

  static bool Meets(const std::string& name, size_t rank, const std::string& test, size_t low, size_t high) {
    if (test == "BEGINS_WITH") return Sample(name, rank).starts_with(Sample(name, low));
    if (test == "BETWEEN") return low <= rank && rank <= high;
    return rank == low ? test.find('E') != test.npos : test[0] == (rank < low ? 'L' : 'G');
  }

  // Returns how many items it found.
  size_t CheckAQuery() {
    static const std::vector<std::pair<std::string, std::string>> tests = {
        {"EQ", "# = :#"},
        {"LT", "# < :#"},
        {"LE", "# <= :#"},
        {"GT", ":# < #"},
        {"GE", "# >= :#"},
        {"BETWEEN", "# BETWEEN :# AND :high"},
        {"BEGINS_WITH", "begins_with(#, :#)"}};
    std::map<size_t, Ranks> expected = Indexed();
    Ranks like = AnyItem();
    Names clauses, values, old_style;
    const size_t named = in_partition + Below(names.size() - in_partition + 1);
    for (size_t i = 0; i < named; ++i) {
      const std::string& name = names[i];
      const bool is_free = i + 1 == named && i >= in_partition;
      const auto& test = tests[is_free ? Below(tests.size() - (name[0] == 'N' ? 1 : 0)) : 0];
      const size_t low = is_free && Below(2) == 0 ? Below(kSamples) : like[name];
      const size_t high = std::max(low, Below(kSamples));
      const bool has_high = test.first == "BETWEEN";
      clauses.insert(Below(2) == 0 ? clauses.begin() : clauses.end(),
                     absl::StrReplaceAll(test.second, {{"#", name}}));
      values.push_back(
          Join("':", name, "':", ValueJson(name, low), has_high ? ",':high':" + ValueJson(name, high) : ""));
      old_style.push_back(Join("'", name, "':{'ComparisonOperator':'", test.first, "','AttributeValueList':[",
                               ValueJson(name, low), has_high ? "," + ValueJson(name, high) : "", "]}"));
      std::erase_if(expected, [&](const auto& each) {
        return !Meets(name, each.second.at(name), test.first, low, high);
      });
    }
    const std::string condition =
        Below(4) == 0 ? Join("'KeyConditions':{", absl::StrJoin(old_style, ","), "}")
                      : Join("'KeyConditionExpression':'", absl::StrJoin(clauses, " AND "),
                             "','ExpressionAttributeValues':{", absl::StrJoin(values, ","), "}");
    SCOPED_TRACE(condition);
    const bool forward = Below(2) == 0;
    auto keys =
        ReadAll("Query", Join(condition, ",'ScanIndexForward':", forward ? "true" : "false"), expected);
    if (!forward) std::ranges::reverse(keys);
    EXPECT_TRUE(std::ranges::is_sorted(keys));
    EXPECT_THAT(expected, ElementsAre());
    return keys.size();
  }

  std::mt19937_64 random{static_cast<uint64_t>(GetParam())};
  const size_t in_partition = 1 + GetParam() % 4;
  const size_t in_sort = GetParam() % 5;
  const Index::Projects projects = static_cast<Index::Projects>(GetParam() % 3);
  Names names;  // the index's key attributes
  std::map<size_t, Ranks> items;
};

TEST_P(DynamoDbIndexModel, QueriesAndScansAgreeWithIt) {
  std::string keys;
  for (size_t i = 0; i < in_partition + in_sort; ++i) {
    const bool is_table_key = in_sort > 0 && i + 1 == in_partition + in_sort && Below(4) == 0;
    names.push_back(is_table_key ? "Nid" : "SNB"[Below(3)] + Join(i));
    keys += (i == in_partition ? " | " : " ") + names.back();
  }
  SCOPED_TRACE(keys);
  const std::string projection = Names{
      "'ALL'", "'KEYS_ONLY'", "'INCLUDE','NonKeyAttributes':['Sincluded']"}[static_cast<size_t>(projects)];
  const bool is_added_later = GetParam() >= 10;
  ASSERT_EQ(Make("Nid", is_added_later ? "" : keys, projection), "OK");
  for (size_t i = 0; i < kIds; ++i) Write();
  if (is_added_later) Backfill(keys, projection);
  EXPECT_THAT(a.Ask("DescribeTable"), HasSubstr(Schema(keys)));

  size_t found = 0;
  for (int i = 0; i < 100 && !HasFailure(); ++i) {
    Write();
    found += CheckAQuery();
  }
  EXPECT_GT(found, 100u);
  std::map<size_t, Ranks> expected = Indexed();
  EXPECT_EQ(Entries().size(), expected.size());
  for (const int segment : {0, 1, 2})
    ReadAll("Scan", Join("'TotalSegments':3,'Segment':", segment), expected);
  EXPECT_THAT(expected, ElementsAre());
}

// One seed for each shape of a key: 1 to 4 partition attributes, and 0 to 4 sort attributes.
INSTANTIATE_TEST_SUITE_P(Seeds, DynamoDbIndexModel, ::testing::Range(0, 20));

}  // namespace
}  // namespace gyre::dynamodb
