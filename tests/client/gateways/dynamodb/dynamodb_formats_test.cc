// The documented test vectors for locks, records, stubs, slots and streams.
#include <absl/strings/escaping.h>
#include <absl/strings/str_replace.h>

#include "client/common/dynamodb/format/position.h"
#include "client/common/dynamodb/format/slot.h"
#include "client/common/dynamodb/format/transaction_record.h"
#include "client/gateways/dynamodb/table/table.h"
#include "tests/client/gateways/dynamodb/helpers.h"

namespace gyre::dynamodb {
namespace {

struct DynamoDbFormats : ::testing::Test {
  // The letters stand for the same bytes as in the manual.
  static std::string Vector(const std::string& text) {
    return absl::HexStringToBytes(absl::StrReplaceAll(text, {{" ", ""},
                                                             {"I", "010001016b010178"},
                                                             {"T", std::string(32, '1')},
                                                             {"A", std::string(32, '2')},
                                                             {"H", std::string(64, '3')}}));
  }

  const std::string item = Vector("I");
  const LockOwner owner = {Vector("T"), Vector("A")};
};

TEST_F(DynamoDbFormats, Rows) {
  const std::pair<Row, std::string> vectors[] = {
      {{.item = item}, "I"},
      {{.lock = ItemLock{owner, {}, {item, 1000}, 2}}, "02 T A 00 00 e807 08 I 0000"},
      {{.lock = ItemLock{owner, {item}, {item}}}, "02 T A 00 08 I 00 01"},
      {{item, SlotName{"ab", 3, 4097}}, "03 026162 03 8120 I"},
      {{}, "03 00 00 00"}};
  for (const auto& [row, text] : vectors) {
    EXPECT_EQ(EncodeRow(row), Vector(text)) << text;
    EXPECT_EQ(EncodeRow(DecodeRow(Vector(text)).value()), Vector(text)) << text;
  }
  for (const char* const text : {"", "04 00", "02 T A 00 09 I", "03 00 00", "03 00 00 8000"})
    EXPECT_FALSE(DecodeRow(Vector(text))) << text;
}

TEST_F(DynamoDbFormats, ARecord) {
  const std::string key = "t." + std::string(32, '1');
  const std::string value = Vector("01 01 A e807 H 03616263 0164 0278ff");
  EXPECT_EQ(RecordKeyOf(owner), key);
  EXPECT_EQ(EncodeTransactionRecord(
                {owner, TransactionRecord::State::kCommitted, 1000, Vector("H"), {{"abc", "d", "x\xff"}}}),
            value);
  EXPECT_EQ(EncodeTransactionRecord(DecodeTransactionRecord(key, value).value()), value);
  EXPECT_FALSE(DecodeTransactionRecord(key, Vector("01 03 A e807 H")));
}

TEST_F(DynamoDbFormats, Slots) {
  EXPECT_EQ(SlotKeyOf({"ab", 3, 4097}), "ab.3.1/" + Vector("0000000000001001"));
  Slot slot = {Slot::State::kConfirmed,
               1000,
               "x\xff",
               7,
               item,
               "",
               {{Slot::Event::kInsert, item}, {Slot::Event::kRemove}}};
  const std::string value = Vector("01 01 e807 0278ff 07 08 I 00 00 08 I 02 00");
  EXPECT_EQ(EncodeSlot(slot), value);
  EXPECT_EQ(EncodeSlot(DecodeSlot(value).value()), value);
  slot.state = Slot::State::kVoid;
  EXPECT_EQ(EncodeSlot(slot), Vector("01 02 e807"));
}

TEST_F(DynamoDbFormats, AStream) {
  const std::string text =
      R"({"id":"ab","created_ms":1000,"view":3,"shards":2,"format":1,"table_name":"abc","table_id":"d",)"
      R"("keys":[{"name":"k","type":"S"}],"secret":"s","notes":[{"at_ms":2000,"counters":[5,0]}],)"
      R"("closes_at_ms":0,"closed":false})";
  const Stream stream = DecodeStream(text);
  EXPECT_EQ(EncodeStream(stream), absl::StrReplaceAll(text, {{R"("format":1)", R"("format":2)"}}));
  EXPECT_EQ(stream.label(), "1970-01-01T00:00:01.000");
  EXPECT_EQ(StreamIdOf("abc", stream.label()), "12f35b3a1b874993");
  EXPECT_EQ(StreamShape{.shards = 64}.ShardOf("ada\xff" + item), 46);
  EXPECT_EQ(SequenceNumberOf({4097, 999}), "10000000000000004097999");
  EXPECT_EQ(EncodeIterator({"ab", {3}, {4097, 999}, 1000, "seal"}),
            absl::WebSafeBase64Escape(Vector("01 026162 03 8120 e707 e807") + "seal"));
}

}  // namespace
}  // namespace gyre::dynamodb
