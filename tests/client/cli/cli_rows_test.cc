// Files as people save them: the same rows as of a clean one, or a sentence that names the cause.
#include <fstream>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <zlib.h>

#include "client/cli/import/rows.h"

namespace gyre::cli {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;

class RowsTest : public testing::Test {
 protected:
  // "key=value" of each row, or the line and what is wrong with it; at the end what ended the file early.
  std::vector<std::string> Read(const std::string& bytes, const RowForm& form = {},
                                const std::string& encoding = "") {
    const std::string path = testing::TempDir() + "gyre_rows_test";
    std::ofstream(path, std::ios::binary) << bytes;
    const auto input = OpenTextFile(path, encoding);
    if (!input.ok()) return {std::string(input.status().message())};
    const auto rows = Rows::Of(**input, form);
    if (!rows.ok()) return {std::string(rows.status().message())};
    std::vector<std::string> found;
    Row row;
    absl::StatusOr<bool> more = true;
    while ((more = (*rows)->Next(row)).value_or(false)) {
      std::string text = row.key;
      for (const RowValue& value : row.values)
        text += "=" + value.bytes + (value.expires_at_ms ? "@" + std::to_string(*value.expires_at_ms) : "");
      if (!row.status.ok()) text = std::to_string(row.line) + ": " + std::string(row.status.message());
      found.push_back(text);
    }
    if (!more.ok()) found.emplace_back(more.status().message());
    return found;
  }
};

std::string Utf16(const std::string& ascii, bool mark) {
  std::string text = mark ? "\xff\xfe" : "";
  for (const char c : ascii) text += {c, '\0'};
  return text;
}

std::string Gzip(const std::string& bytes) {
  const std::string path = testing::TempDir() + "gyre_rows_test.gz";
  const gzFile file = gzopen(path.c_str(), "wb");
  gzwrite(file, bytes.data(), static_cast<unsigned>(bytes.size()));
  gzclose(file);
  std::ifstream packed(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(packed), {}};
}

constexpr char kLines[] = "{\"key\":\"a\",\"value\":\"x\"}\n{\"key\":\"b\",\"value\":\"y z\"}\n";
constexpr char kTable[] = "key,value\na,x\nb,y z\n";
// NOLINTNEXTLINE(bugprone-throwing-static-initialization): only a lack of memory can throw here.
const auto kClean = ElementsAre("a=x", "b=y z");

TEST_F(RowsTest, OneMeaningInManyForms) {
  for (const std::string& text : {
           std::string(kLines),
           std::string("\xef\xbb\xbf") + kLines,
           std::string("\r\n  \n{\"key\":\"a\",\"value\":\"x\"} \r\n\r\n{\"key\":\"b\",\"value\":\"y z\"}"),
           std::string("[{\"key\":\"a\",\"value\":\"x\"},{\"key\":\"b\",\"value\":\"y z\"}]"),
           std::string("[\n  {\n    \"key\": \"a\",\n    \"value\": \"x\"\n  },\n  "
                       "{\"key\":\"b\",\"value\":\"y z\"}\n]\n"),
           std::string("{\n  \"key\": \"a\",\n  \"value\": \"x\"\n}\n{\n  \"key\": \"b\",\n  \"value\": \"y "
                       "z\"\n}\n"),
           std::string(kTable),
           std::string("\xef\xbb\xbfkey;value\r\na;x\r\nb;y z\r\n"),
           std::string("key\tvalue\na\tx\nb\ty z"),
           std::string("Customers of \"2026\";;\n\nkey;value;\na;x;\n;;\nb;\"y z\";\n;;\n"),
           Utf16(kLines, true),
           Utf16("key\tvalue\r\na\tx\r\nb\ty z\r\n", true),
           Gzip(kLines),
           Gzip(kTable),
           std::string("key,value\ra,x\rb,y z\r"),
           std::string("key,value\ra,x\rb,y z\n"),
           std::string("value, key\nx, a\n\"y z\", \"b\"\n"),
           std::string("\xff\xfe\0\0", 4) + Utf16(Utf16(kTable, false), false),
       }) {
    EXPECT_THAT(Read(text), kClean) << text;
  }
  EXPECT_THAT(Read(Utf16(kTable, false), {}, "UTF-16LE"), kClean);
  EXPECT_THAT(Read("key,value\na,Caf\xe9\n", {}, "WINDOWS-1252"), ElementsAre("a=Caf\xc3\xa9"));
  EXPECT_THAT(Read("key,value\na,chao", {}, "CP1258"),
              ElementsAre("a=chao"));  // an accent might follow the o
  EXPECT_THAT(Read("value,key\n[Solved] how,t1\n{x},t2\n"), ElementsAre("t1=[Solved] how", "t2={x}"));
}

TEST_F(RowsTest, QuotedCellsHoldAnything) {
  EXPECT_THAT(Read("key,value\n\"a,b\",\"1\n2\"\nc,\"say \"\"x\"\"\"\n d , e \n"),
              ElementsAre("a,b=1\n2", "c=say \"x\"", " d = e "));
  EXPECT_THAT(Read("key,value\r\na,\"1\r\n2\"\r\n"), ElementsAre("a=1\r\n2"));
  EXPECT_THAT(Read("key,value\na,\"1\r\n2\"\n"), ElementsAre("a=1\r\n2"));
}

TEST_F(RowsTest, PlainTsvHasNoQuoting) {
  EXPECT_THAT(Read("key\tvalue\na\t5\" disk\nb\t{\"x\":\"\"}\nc\t\"1\n\"\"2\"\n", {.quotes = true}),
              ElementsAre("a=5\" disk", "b={\"x\":\"\"}", "c=1\n\"2"));
  EXPECT_THAT(Read("key\tvalue\na\t{\"x\":1}\nb\t\"hello\"\n"),
              ElementsAre("a={\"x\":1}", HasSubstr("--no-quotes")));
}

TEST_F(RowsTest, OrdinaryFilesAreTakenWhole) {
  EXPECT_THAT(Read(",0,1\n7,p1,Ann\n", {.key = "0"}), ElementsAre(R"(p1={"_1":"7","1":"Ann"})"));
  EXPECT_THAT(Read(",id,name\n0,p1,Ann\n", {.key = "id"}), ElementsAre(R"(p1={"1":"0","name":"Ann"})"));
  EXPECT_THAT(Read("\"\",\"key\",\"value\"\n0,a,x\n1,b,y z\n"), kClean);
  EXPECT_THAT(Read("key,value\ntv,24\" screen\n"), ElementsAre("tv=24\" screen"));
  const char* const unquoted = "key\tvalue\na\t\"Hello\" she said\nb\t\"open\nc\t24\n";
  EXPECT_THAT(Read(unquoted), ElementsAre(HasSubstr("use --no-quotes"), HasSubstr("use --no-quotes")));
  EXPECT_THAT(Read(unquoted, {.quotes = false}), ElementsAre("a=\"Hello\" she said", "b=\"open", "c=24"));
  const char* const either = "key\tvalue\na\t\"one\nx\ty\"\n";
  EXPECT_THAT(Read(either), ElementsAre(HasSubstr("line 2 has quotes that may be part of its cells")));
  EXPECT_THAT(Read(either, {.quotes = true}), ElementsAre("a=one\nx\ty"));
  EXPECT_THAT(Read(either, {.quotes = false}), ElementsAre("a=\"one", "x=y\""));
  EXPECT_THAT(Read(std::string("{\"key\":\"a\",\"value\":\"1\n") + kLines),
              ElementsAre(HasSubstr("line 1 begins an object that does not end")));
  EXPECT_THAT(Read(Gzip("key,value\na,x\n") + std::string(600'000, '\0') + Gzip("b,y z\n") + '\0'), kClean);
  EXPECT_THAT(Read(Gzip(kTable) + "rest"), ElementsAre(HasSubstr("followed by something else")));
}

TEST_F(RowsTest, AHeaderIsNoRowAndARowNoHeader) {
  const char* const languages = "ID,language\nde,German\nid,Indonesian\nit,Italian\n";
  EXPECT_EQ(Read(languages, {.key = "id"}).size(), 3u);
  EXPECT_THAT(
      Read("code,language\nde,German\nid,Indonesian\nit,Italian\n", {.key = "id"}),
      ElementsAre(HasSubstr(
          "no column \"id\" in line 1. Line 3 holds that word; if it is the header, say --skip-lines 2")));
  EXPECT_THAT(Read(languages, {.key = "id", .skip_lines = 2}), ElementsAre(R"(it={"Indonesian":"Italian"})"));
  EXPECT_THAT(Read("Report, 2026\n\nkey,value\na,x\nkey,value\r\n\xef\xbb\xbf\"key\",value\nb,y z\n"),
              kClean);
  EXPECT_THAT(Read("key,value\na,x\nvalue,key\ny,b\n"),
              ElementsAre("a=x", HasSubstr("line 3 is a header with other columns, or in another order")));
  EXPECT_THAT(Read("id,name,city\n1,a,b\nName,ID,town\nc,2,d\n", {.key = "id", .value = "name"}),
              ElementsAre("1=a", HasSubstr("line 3 is a header")));
  EXPECT_THAT(Read("id,name,city\nname,id,town\n",
                   {.key = "id", .value = "name", .skip_lines = 1, .columns = {"id", "name", "city"}}),
              ElementsAre("name=id"));
  EXPECT_EQ(Read("id,name\n1,a\ntown,id\nb,2\n", {.key = "id"}).back().substr(0, 18), "line 3 is a header");
  EXPECT_THAT(Read("a,1\nkey,value\nz,3\n"), ElementsAre(HasSubstr("say --skip-lines 1")));
  EXPECT_THAT(Read("a;tea;2,5;box\nb;salt;0,9\nc;egg;0,3\n", {.no_header = true}),
              ElementsAre(HasSubstr("--separator says which")));
  EXPECT_THAT(Read("a;x\nb;y,z\nc;w\n", {.no_header = true}), ElementsAre("a=x", "b=y,z", "c=w"));
  EXPECT_THAT(Read("a;x\nb;y z\n", {.no_header = true}), kClean);
  EXPECT_THAT(Read("id\ttags\n7\tname,id,x\n", {.key = "id", .value = "tags"}), ElementsAre("7=name,id,x"));
  EXPECT_THAT(Read("a,1\nb,2\nkey,value\nz,3\n"), ElementsAre(HasSubstr("say --skip-lines 2")));
  EXPECT_THAT(Read("ann;1,5\n", {.no_header = true}), ElementsAre(HasSubstr("--separator says which")));
  EXPECT_THAT(Read("ann;1,5\n", {.no_header = true, .separator = ';'}), ElementsAre("ann=1,5"));
  EXPECT_THAT(Read("sep=;\r\na;x\r\n", {.no_header = true}), ElementsAre(HasSubstr("add --skip-lines 1")));
  EXPECT_THAT(Read("sep=;\r\na;x\r\n", {.skip_lines = 1, .no_header = true}), ElementsAre("a=x"));
  EXPECT_THAT(Read("a;\"1,5\"\n", {.no_header = true}), ElementsAre("a=1,5"));
  EXPECT_THAT(Read("5\",a\tb\n", {.no_header = true}), ElementsAre(HasSubstr("--separator says which")));
  EXPECT_THAT(Read("a;b|\"c\"\n", {.no_header = true}), ElementsAre(HasSubstr("--separator says which")));
  EXPECT_THAT(Read("1,2\n", {.no_header = true}), ElementsAre("1=2"));
  EXPECT_THAT(Read("x\ta\ny z\tb\n", {.columns = {"value", "key"}}), kClean);
}

TEST_F(RowsTest, AHeaderMayHaveCapitals) {
  for (const std::string header :
       {"Key,Value", "KEY,VALUE", "key,Value", "\"Key\",\"Value\",", "Report\n\nKey,Value", "Key\nkey,value"})
    EXPECT_THAT(Read(header + "\na,x\nb,y z\n"), kClean) << header;
  EXPECT_THAT(Read("Key,Value\na,x\nKey,Value\nb,y z\n"), kClean);
  EXPECT_THAT(Read("Name\tOf\nusers\tid,name,x\n", {.key = "name"}),
              ElementsAre(R"(users={"Of":"id,name,x"})"));
  EXPECT_EQ(Read("Name,Type\nage,int\n,\nname,text\ncity,text\n", {.key = "name"}).size(), 3u);
  EXPECT_THAT(Read("Key,Value\nkey,x\n"), ElementsAre("key=x"));
  EXPECT_THAT(Read("ID,Day,Sum\n1,2,3\n", {.key_template = "{id}/{day}"}),
              ElementsAre("1/2={\"Sum\":\"3\"}"));
  EXPECT_THAT(Read("ID,id\n1,2\n", {.key = "id"}), ElementsAre("2={\"ID\":\"1\"}"));
  EXPECT_THAT(Read("ID,Id\n1,2\n", {.key = "id"}), ElementsAre(HasSubstr("has no column \"id\"")));
  EXPECT_THAT(Read("a,1\nKEY,2\nb,3\n"), ElementsAre(HasSubstr("has no column \"key\"")));
}

TEST_F(RowsTest, ASeparatorAtTheEndOfARowMakesNoColumn) {
  for (const char* text : {"a,x,\nb,y z,\n", "a;x;;\r\n;;;\r\nb;y z;;\r\n", "a\tx\t\nb\ty z\n", "a|x\nb|y z|",
                           "a,x, \nb,y z, \n"}) {
    EXPECT_THAT(Read(text, {.no_header = true}), kClean) << text;
    EXPECT_THAT(Read(text, {.columns = {"key", "value"}}), kClean) << text;
  }
  EXPECT_THAT(Read("a,\nb,\n", {.no_header = true}), ElementsAre("a=", "b="));
  EXPECT_THAT(Read("a,x,\n", {.value = "3", .no_header = true}), ElementsAre("a="));
  EXPECT_THAT(Read("a,x,,\nb,y,z,\n", {.no_header = true}),
              ElementsAre(R"(a={"2":"x","3":""})", R"(b={"2":"y","3":"z"})"));
  std::string sparse;
  for (int i = 0; i < 20; ++i) sparse += "a,x,\n";
  sparse += "b,y,z\n";
  EXPECT_EQ(Read(sparse, {.no_header = true}).back(),
            "21: has 3 cells, and the table 2; name all columns with --columns");
  EXPECT_THAT(Read("id,name,\n1,a,\n2,b,c\n", {.key = "id"}),
              ElementsAre(R"(1={"name":"a"})", "3: has 3 cells, and the header 2"));
  EXPECT_THAT(Read("key,value,\n2,b,c\n"), ElementsAre("2: has 3 cells, and the header 2"));
  EXPECT_EQ(Read(sparse, {.value = "2", .no_header = true}).back(), "b=y");
  EXPECT_EQ(Read(sparse, {.key = "1", .columns = {"1", "2", "3"}}).back(), R"(b={"2":"y","3":"z"})");
}

TEST_F(RowsTest, AKeyOfSeveralFields) {
  const RowForm form = {.key_template = "o:{customer}/{date}"};
  EXPECT_THAT(Read("date,customer,sum\n1/2,ann,5\n2,ann/1,6\n,bob,7\n", form),
              ElementsAre(R"(o:ann/1/2={"sum":"5"})", HasSubstr("3: has \"/\" within its \"customer\""),
                          "4: has an empty \"date\""));
  EXPECT_THAT(Read(R"({"customer":"ann","date":3,"sum":5})", form), ElementsAre(R"(o:ann/3={"sum":5})"));
  for (const char* wrong : {"plain", "{a", "a}", "{}", "{{a}}", "{a}{b}"})
    EXPECT_THAT(Read(kTable, {.key_template = wrong}),
                ElementsAre(HasSubstr("it is written like {customer}/{date}")));
}

TEST_F(RowsTest, EachValueHasItsExpiry) {
  EXPECT_THAT(
      Read(
          R"({"key":"k","values":[{"value":"1","expires_at":1700000000000},{"value":"2","expires_at":null}]})"),
      ElementsAre("k=1@1700000000000=2"));
  EXPECT_THAT(Read(R"({"key":"k","value":"1","expires_at":"soon"})"),
              ElementsAre(HasSubstr("is not a whole number")));
}

TEST_F(RowsTest, ExpiryTimesSurviveInTablesAndWithSelectedFields) {
  const char* const table = "id,Expires_At\na,1700000000000\nb,\nc,1700000000\nd,2027-01-01\n";
  EXPECT_THAT(Read(table, {.key = "id"}),
              ElementsAre(R"(a={"Expires_At":"1700000000000"}@1700000000000)", R"(b={"Expires_At":""})",
                          HasSubstr("looks like seconds"), HasSubstr("With --no-expiry")));
  EXPECT_EQ(Read(table, {.key = "id", .no_expiry = true}).back(), R"(d={"Expires_At":"2027-01-01"})");
  EXPECT_EQ(Read(table, {.key = "id", .value = "expires_at"}).back(), "d=2027-01-01");
  EXPECT_THAT(Read("key,value,expires_at\na,x,1700000000000\n"), ElementsAre("a=x@1700000000000"));
  EXPECT_THAT(Read(R"({"key":"a","value":{},"expires_at":1700000000000})", {.value = "value"}),
              ElementsAre("a={}@1700000000000"));
}

TEST_F(RowsTest, AnOptionSaysWhatABackslashMeans) {
  const auto asks = ElementsAre(HasSubstr("line 1 has a backslash that may be an escape"));
  const RowForm decoded = {.no_header = true, .escapes = true};
  const RowForm kept = {.no_header = true, .escapes = false};
  const char* const copied = "a\t\"1\\n2\"\\t\\\\\\0\n";
  EXPECT_THAT(Read(copied, {.no_header = true}), asks);
  EXPECT_THAT(Read(copied, decoded), ElementsAre(std::string("a=\"1\n2\"\t\\\0", 10)));
  EXPECT_THAT(Read("a\tC:\\temp\n", kept), ElementsAre("a=C:\\temp"));
  const char* const continued = "a\t1\\\nb\\\t2\nc\n";
  EXPECT_THAT(Read(continued, {.no_header = true}), asks);
  EXPECT_THAT(Read(continued, decoded), ElementsAre("a=1\nb\t2", "3: has 1 cells, and the table 2"));
  EXPECT_THAT(Read("a\t\\N\tN\n", decoded), ElementsAre(R"(a={"2":null,"3":"N"})"));
  EXPECT_THAT(Read("a\t\\N\n", decoded), ElementsAre("1: has null as \"2\""));
  for (const char* text : {"key,value\na,\"say \\\"hi\\\"\"\n", "key,value\na,say \\\"hi\\\"\n"}) {
    EXPECT_THAT(Read(text), ElementsAre(HasSubstr("line 2 has a backslash"))) << text;
    EXPECT_THAT(Read(text, {.escapes = true}), ElementsAre("a=say \"hi\"")) << text;
  }
  // No export writes these.
  EXPECT_THAT(Read("key\tvalue\na\tC:\\Users\nb\tC:\\new\n"), ElementsAre("a=C:\\Users", "b=C:\\new"));
  EXPECT_THAT(Read("key,value\na,\"C:\\temp\\\"\nb,\\n\n"), ElementsAre("a=C:\\temp\\", "b=\\n"));
}

TEST_F(RowsTest, ObjectsMayShareALine) {
  const std::string both = R"({"key":"a","value":"x"}{"key":"b","value":"y z"})";
  EXPECT_THAT(Read(both), kClean);
  EXPECT_EQ(Read(kLines + both).back(), "3: has several objects; put each on its own line, as jq -c . does");
}

TEST_F(RowsTest, AllButTheKeyIsTheValue) {
  const RowForm by_id = {.key = "id", .value = {}, .base64 = {}};
  EXPECT_THAT(Read("id,name,city\n7,Ann,\"K\xc3\xb6ln \"\"x\"\"\"\n", by_id),
              ElementsAre("7={\"name\":\"Ann\",\"city\":\"K\xc3\xb6ln \\\"x\\\"\"}"));
  // Numbers stay as they are written.
  EXPECT_THAT(
      Read("[{\"id\": 7, \"price\": 1.10, \"big\": 12345678901234567890123, \"list\": [1, \" \", {}]}]",
           by_id),
      ElementsAre("7={\"price\":1.10,\"big\":12345678901234567890123,\"list\":[1,\" \",{}]}"));
  EXPECT_THAT(Read("id,name\n7,Ann\n", by_id), ElementsAre("7={\"name\":\"Ann\"}"));
  EXPECT_THAT(Read("key,value,city\n7,Ann,Bonn\n", {.key = {}, .value = "*", .base64 = {}}),
              ElementsAre("7={\"value\":\"Ann\",\"city\":\"Bonn\"}"));
  EXPECT_THAT(Read("id,name,city\n7,Ann,Bonn\n", {.key = "id", .value = "city", .base64 = {}}),
              ElementsAre("7=Bonn"));
  EXPECT_THAT(
      Read("[{\"key\":\"a\",\"flags\":0,\"value\":\"eA==\"}]", {.key = {}, .value = {}, .base64 = {"value"}}),
      ElementsAre("a=x"));
  EXPECT_THAT(Read("{\"key\":\"YQ==\",\"value\":\"eA==\",\"lease\":0}",
                   {.key = {}, .value = {}, .base64 = {"key", "value"}}),
              ElementsAre("a=x"));
}

TEST_F(RowsTest, WhatExportWrites) {
  EXPECT_THAT(
      Read(
          "{\"key_base64\":\"/w==\",\"value_base64\":\"AA==\"}\n{\"key\":\"k\",\"values\":[{\"value\":\"1\"},"
          "{\"value_base64\":\"Mg==\"}]}\n"),
      ElementsAre(std::string("\xff=\0", 3), "k=1=2"));
}

TEST_F(RowsTest, AWrongRowCostsThatRow) {
  EXPECT_THAT(Read("{\"key\":\"a\",\"value\":\"x\"}\nnonsense\n{\"key\":\"a\"\n{\"key\":\"a\"}\n{\"value\":"
                   "\"x\"}\n[1]\n"),
              ElementsAre("a=x", "2: is not a JSON object", HasSubstr("3: is not JSON from byte"),
                          HasSubstr("4: has no \"value\""), HasSubstr("5: has no \"key\""),
                          "6: is not a JSON object"));
  EXPECT_THAT(
      Read("{\"key\":\"a\",\"value\":\"Caf\xe9\"}\n{\"key\":1,\"value\":\"\"}\n{\"key\":\"a\","
           "\"value\":{}}\n"),
      ElementsAre(
          HasSubstr("1: is not UTF-8"),
          HasSubstr("2: has a \"key\" that is not a string: --key-field key --value-field value takes it"),
          HasSubstr("3: has a \"value\" that is not a string: --value-field value takes it")));
  EXPECT_THAT(
      Read("key,value\na\nb,1,2\nc,\"x\"y\nd,\xe9\ne,1\n"),
      ElementsAre("2: has 1 cells, and the header 2", "3: has 3 cells, and the header 2",
                  HasSubstr("4: has a quote where none can be"), HasSubstr("5: is not UTF-8"), "e=1"));
  EXPECT_THAT(Read("key,value\na,1\nb\rc\n"), ElementsAre("a=1", HasSubstr("3: has a carriage return")));
  EXPECT_THAT(Read("key,value\na,1\nb,\"open\n"),
              ElementsAre("a=1", HasSubstr("3: has a quote that is not closed")));
  EXPECT_THAT(Read("[{\"key\":\"a\",\"value\":5},{\"key\":\"b\",\"value\":\"x\"}]"),
              ElementsAre(HasSubstr("1: has a \"value\" that is not a string"), "b=x"));
}

TEST_F(RowsTest, TheLinesOfADamagedCellAreNoRows) {
  for (const std::string damaged : {"\"open\nb,2\nc,\"x\"\nd,4\n", "\"cut off\nb,2\n",
                                    "\"say \"hi\" and\nb,2\n\"\n", "\"1\nb,2\"x\nc,3\n"}) {
    EXPECT_THAT(
        Read("key,value\nz,0\na," + damaged),
        ElementsAre("z=0", testing::AllOf(HasSubstr("line 3 has a quote"),
                                          HasSubstr("add --skip-lines 2 --separator , --columns key,value"))))
        << damaged;
  }
  EXPECT_THAT(Read("key,value\na,\"say \"hi\"\nb,2\n\"\n"), ElementsAre(HasSubstr("line 2 has a quote")));
  EXPECT_THAT(
      Read("{\"id\":1,\"x\":0}\n{\"id\":2,\"x\":[\n{\"id\":3}\n]}\n{\"id\":4,\n{\"id\":5,\"x\":0}\n{}",
           {.key = "id"}),
      ElementsAre(R"(1={"x":0})", R"(2={"x":[{"id":3}]})", HasSubstr("5: is not JSON"), R"(5={"x":0})",
                  HasSubstr("7: has no")));
  EXPECT_THAT(Read("key\tvalue\na\t\"open\nb\t2\nprose\n"), ElementsAre(HasSubstr("use --no-quotes")));
  EXPECT_THAT(Read("key,value\n" + std::string(20'000, ',') + "\"x\nb,2\n\"\nc,3\n"),
              ElementsAre("2: has more than 16384 cells", "c=3"));
}

TEST_F(RowsTest, ARowOverTheLimitFailsAlone) {
  std::string lines;
  while (lines.size() <= TextInput::kLineBytesMax) lines += "7,0000000000000000000000000000\n";
  const std::string line(lines.size(), 'x');
  const std::string limit = "is longer than 32 MiB, which is the limit for a row";
  for (const std::string& cell : {'"' + lines + '"', line})
    EXPECT_THAT(Read("key,value\na," + cell + "\nb,2\n"), ElementsAre("2: " + limit, "b=2"));
  EXPECT_THAT(Read("key,value\na,\"" + lines),
              ElementsAre(HasSubstr("line 2 has a quote that is not closed within 32 MiB")));
  const std::string object = R"({"key":"a","value":")" + line + "\"}\n";
  EXPECT_THAT(Read(object + kLines), ElementsAre("1: " + limit, "a=x", "b=y z"));
  EXPECT_THAT(Read(kLines + object + "{}"),
              ElementsAre("a=x", "b=y z", "3: " + limit, HasSubstr("4: has no")));
}

TEST_F(RowsTest, WhatIsInAQuotedCellDecidesNothing) {
  EXPECT_THAT(Read("key,value\na,\"[\n  {\n  }\n]\"\n"), ElementsAre("a=[\n  {\n  }\n]"));
  EXPECT_THAT(Read("id,doc\na,\"[\n  {\n  }\n]\"\n"), ElementsAre(HasSubstr("Its header has: id, doc")));
  EXPECT_THAT(Read("value\tkey\n{\"n\":1}\ta\n"), ElementsAre("a={\"n\":1}"));
  EXPECT_THAT(Read("id;doc\n1;\"x\nkey,value\n7,0\n\"\n"), ElementsAre(HasSubstr("Its header has: id, doc")));
  EXPECT_THAT(Read("a;\"1,2\n3,4\n5,6\"\n", {.no_header = true}), ElementsAre("a=1,2\n3,4\n5,6"));
  EXPECT_THAT(Read("a,\"1\r2\"\nb,3\n", {.no_header = true}), ElementsAre("a=1\r2", "b=3"));
  EXPECT_THAT(Read("key,value\ra,\"1\r2\r\n3\"\rb,4\r"), ElementsAre("a=1\r2\r\n3", "b=4"));
  EXPECT_THAT(Read(R"({"text":"t","error":"e","key":"a","value":"x"})"), ElementsAre("a=x"));
}

TEST_F(RowsTest, AZeroByteDoesNotEndALineOfJson) {
  const std::string line = R"({"key":"a","value":"x"})";
  const std::string start(2'000'000, '\n');  // Near the start, a zero byte is taken for UTF-16.
  EXPECT_THAT(Read(line + start + line + '\0' + ",{}}\n"),
              ElementsAre("a=x", "2000001: is not JSON from byte 24 on"));
}

TEST_F(RowsTest, JoinedJsonFilesHaveSeveralByteOrderMarks) {
  const std::string mark = "\xef\xbb\xbf";
  const std::string first = R"({"key":"a","value":"x"})";
  const std::string second = R"({"key":"b","value":"y z"})";
  EXPECT_THAT(Read(mark + first + "\n" + mark + second), kClean);
  EXPECT_THAT(Read(mark + "[" + first + "]" + mark + "[" + second + "]"), kClean);
}

TEST_F(RowsTest, ARejectedRowIsReadAsBefore) {
  EXPECT_THAT(Read(R"({"text":"{\"key\":\"a\",\"value\":{}}","line":1,"error":"x"})", {.value = "value"}),
              ElementsAre("a={}"));
  EXPECT_THAT(Read("{\"text\":\"7;A;B\\n\",\"header\":\"id;name;city\\r\\n\",\"key_field\":\"id\",\"value_"
                   "field\":\"city\",\"line\":"
                   "3,\"error\":\"x\"}\n{\"text\":\"{\\\"id\\\":8,\\\"v\\\":1}\",\"key_field\":\"id\","
                   "\"line\":9,\"error\":\"x\"}\n"
                   "{\"text\":\"7;A\\n\",\"header\":\"id;name;city\\r\\n\",\"key_field\":\"id\",\"line\":3,"
                   "\"error\":\"x\"}\n"),
              ElementsAre("7=B", "8={\"v\":1}", "3: has 2 cells, and the header 3"));
}

TEST_F(RowsTest, WhatCannotBeReadIsNamed) {
  EXPECT_THAT(Read("id,name\n1,x\n"), ElementsAre(HasSubstr("name the key with --key-field NAME")));
  EXPECT_THAT(Read("Staff\nid,name\n1,x\n"), ElementsAre(HasSubstr("Its header has: id, name")));
  EXPECT_THAT(Read("key,name\n1,x\n"), ElementsAre(HasSubstr("has no column \"value\"")));
  EXPECT_THAT(Read("key,value,city\n1,x,y\n"), ElementsAre(HasSubstr("has more columns than key and value")));
  EXPECT_THAT(Read("key,value,value\n"), ElementsAre(HasSubstr("two columns \"value\"")));
  EXPECT_THAT(Read("Staff\n\n[\n{}\n]\n"),
              ElementsAre(HasSubstr("if its header or its JSON begins later, add --skip-lines")));
  EXPECT_THAT(Read("hello\n"), ElementsAre(HasSubstr("neither JSON nor a table")));
  EXPECT_THAT(Read("key;gr\xf6\xdf"
                   "e\n1;2\n"),
              ElementsAre(HasSubstr("is not UTF-8")));
  EXPECT_THAT(Read({"PK\x03\x04\x14\0", 6}), ElementsAre(HasSubstr("save a spreadsheet as CSV")));
  EXPECT_THAT(Read(Utf16(kLines, false)), ElementsAre(HasSubstr("--encoding UTF-16LE")));
  EXPECT_THAT(Read(kLines, {}, "nonsense"), ElementsAre(HasSubstr("no encoding \"nonsense\"")));
  EXPECT_THAT(Read("[{\"key\":\"a\",\"value\":\"x\"},"),
              ElementsAre("a=x", HasSubstr("in the middle of its array")));
  EXPECT_THAT(Read("[{\"key\":\"a\",\"value\":\"x\"} {}"),
              ElementsAre("a=x", HasSubstr("has '{' where a comma is expected")));
  EXPECT_THAT(Read("{\n\"key\":\"a\","), ElementsAre(HasSubstr("line 1 begins an object that does not end")));
  std::string packed = Gzip(std::string(100'000, ' ') + kLines);
  packed.resize(packed.size() / 2);
  EXPECT_THAT(Read(packed), ElementsAre(HasSubstr("in the middle of its compressed data")));
  EXPECT_THAT(Read("{\"key\":\"a\",\"value\":" + std::string(100'000, '[') + std::string(100'000, ']') + "}"),
              ElementsAre(HasSubstr("nested more than 1000 levels")));
  EXPECT_THAT(Read("{}", {.key = {}, .value = {}, .base64 = {"other"}}),
              ElementsAre(HasSubstr("--base64 other")));
}

TEST_F(RowsTest, ManyMembersTakeNoTime) {
  std::string object = "{\"key\":\"a\",\"value\":\"x\"";
  for (int i = 0; i < 100'000; ++i) object += ",\"m" + std::to_string(i) + "\":0";
  EXPECT_THAT(Read(object + "}"), ElementsAre("a=x"));
}

}  // namespace
}  // namespace gyre::cli
