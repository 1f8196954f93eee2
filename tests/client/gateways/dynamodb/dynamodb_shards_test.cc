// Shards that close and have children, trimmed records, and the lists of shards and streams.
#include <absl/strings/escaping.h>
#include <absl/strings/str_replace.h>

#include "client/common/dynamodb/format/position.h"
#include "client/gateways/dynamodb/jobs/stream_life.h"
#include "client/gateways/dynamodb/protocol/last_records.h"
#include "tests/client/gateways/dynamodb/stream_consumer.h"

namespace gyre::dynamodb {
namespace {

// Gateway b does the jobs. It lacks the flag, which counts only when a stream is made.
struct DynamoDbShards : DynamoDbStreams {
  DynamoDbShards() { a.policy.stream_shard_seconds = kShardSecondsMax; }

  json::array Shards(const std::string& more = "") {
    json::array all;
    for (std::string start; all.size() < 2000;) {
      const json::value page = JsonOf(Call("DescribeStream", Join(arn, more, start))).at("StreamDescription");
      for (const json::value& each : page.at("Shards").as_array()) all.push_back(each);
      if (!page.as_object().contains("LastEvaluatedShardId")) break;
      start = Join(",'ExclusiveStartShardId':'", Text(page.at("LastEvaluatedShardId")), "'");
    }
    return all;
  }
  json::array Children() {
    return Shards(Join(",'ShardFilter':{'Type':'CHILD_SHARDS','ShardId':'", shard, "'}"));
  }
  void GoToChild() {
    shard = Text(Children().at(0).at("ShardId"));
    EXPECT_EQ(Seek("TRIM_HORIZON"), "OK");
  }
  static std::string Start(const json::value& listed) {
    return Text(listed.at("SequenceNumberRange").at("StartingSequenceNumber"));
  }
  static std::string End(const json::value& listed) {
    return Text(listed.at("SequenceNumberRange").at("EndingSequenceNumber"));
  }

  Stream Stored() { return b.catalog.streams().Glance().at(0); }
  void Store(const Stream& stream) {
    ASSERT_TRUE(b.cluster.client
                    .Put(kStreamsPartition + stream.id, EncodeStream(stream), {.keyspace = kCatalogKeyspace})
                    .ok());
  }
  void DieWhileRollingOver() {
    Stream stream = Stored();
    stream.is_rolling_over = true;
    Store(stream);
  }
  void DieAfterTakingNumbers(int count) {
    const std::string counter = CounterKeyOf(a.catalog.Read("things")->stream->id, 0);
    ASSERT_TRUE(a.cluster.client.Add(counter, count, {.keyspace = kStreamsKeyspace}).ok());
  }
  // Returns the sequence number.
  std::string PaintAndRead(const std::string& color) {
    Paint(a, 1, color);
    EXPECT_THAT(Next(), HasSubstr(color + ";"));
    return last_number;
  }
};

TEST_F(DynamoDbShards, AShardClosesAfterFourHoursAndHasAChild) {
  Begin();
  const std::string red = PaintAndRead("red");
  Tend(1, 239min);
  EXPECT_EQ(Shards().size(), 1U);
  Tend(1, 1min);
  Paint(a, 1, "green");
  Seek("TRIM_HORIZON");
  EXPECT_EQ(Next(), "INSERT >red;end");
  Seek("LATEST");
  EXPECT_EQ(Next(), "end");
  GoToChild();
  EXPECT_THAT(shard, HasSubstr(Join("0", memory.now_ms(), "-")));
  EXPECT_EQ(Next(), "MODIFY red>green;");
  EXPECT_EQ(Seek("AFTER_SEQUENCE_NUMBER", red), "ValidationException");

  a.Ask("DeleteTable");
  Tend(2, 15s);
  Tend(5, 1h);
  Seek("TRIM_HORIZON");
  EXPECT_EQ(Next(), "MODIFY red>green;end");
  EXPECT_EQ(Shards().size(), 2U);
}

TEST_F(DynamoDbShards, AStreamThatWasMadeWithoutTheFlagKeepsItsShardAndNumbers) {
  a.policy.stream_shard_seconds = 0;
  Begin();
  a.policy.stream_shard_seconds = b.policy.stream_shard_seconds = 1;
  Tend(30, 1h);
  EXPECT_EQ(Shards().size(), 1U);
  EXPECT_EQ(Seek("TRIM_HORIZON"), "OK");
  EXPECT_EQ(PaintAndRead("red"), "10000000000000000001999");
  EXPECT_FALSE(Stored().rolls_over());
}

TEST_F(DynamoDbShards, RangesAscendWithoutOverlapAndHoldTheirRecords) {
  a.policy.stream_shards = 3;
  Begin();
  for (const int items : {9, 0, 9}) {
    for (int id = 0; id < items; ++id) Paint(a, id, Join(memory.now_ms()));
    Tend(4, 1h);
  }
  const json::array shards = Shards();
  ASSERT_EQ(shards.size(), 12U);
  for (const int limit : {1, 3, 5, 12}) EXPECT_EQ(Shards(Join(",'Limit':", limit)), shards);
  std::set<std::string> numbers;
  for (size_t i = 0; i < 9; ++i) {
    shard = Text(shards[i].at("ShardId"));
    EXPECT_EQ(Children(), json::array(1, shards[i + 3]));
    EXPECT_EQ(Text(shards[i + 3].at("ParentShardId")), shard);
    EXPECT_LE(Start(shards[i]), End(shards[i]));
    EXPECT_LT(End(shards[i]), Start(shards[i + 1]));
    for (Seek("AT_SEQUENCE_NUMBER", Start(shards[i])); Next(1).find(';') != std::string::npos;
         Seek("AFTER_SEQUENCE_NUMBER", last_number)) {
      ASSERT_TRUE(numbers.insert(last_number).second);
      EXPECT_TRUE(Start(shards[i]) <= last_number && last_number <= End(shards[i]));
    }
    EXPECT_EQ(Seek("AFTER_SEQUENCE_NUMBER", End(shards[i])), "OK");
    EXPECT_EQ(Next(), "end");
  }
  EXPECT_EQ(numbers.size(), 18U);
}

TEST_F(DynamoDbShards, OnlyAReadOfNewSlotsOfAnOpenShardCostsAnotherGet) {
  Begin();
  EXPECT_EQ(CallsOf("GetRecords", Iterator()), "g");
  Paint(a, 1, "red");
  EXPECT_EQ(CallsOf("UpdateItem", "'TableName':'things'," + add_one), "ggwww|w");
  EXPECT_EQ(CallsOf("GetRecords", Iterator()), "ggr");
}

TEST_F(DynamoDbShards, AReaderEndsTheRolloverOfADeadGatewayWhoseClockWasAhead) {
  Begin();
  Stream stream = Stored();
  stream.notes.front().at_ms += 2000;
  Store(stream);
  Follow();
  Paint(a, 1, "red");
  DieWhileRollingOver();
  EXPECT_EQ(Next(), "INSERT >red;end");
  EXPECT_GT(Text(Children().at(0).at("ShardId")), shard);
}

TEST_F(DynamoDbShards, ACounterWithoutAMajorityDoesNotHoldUpTheOtherShards) {
  a.policy = {.stream_shards = 2, .stream_shard_seconds = 1};
  Begin();
  DieWhileRollingOver();
  memory.Fail(Fault::kUnreachable, InMemory::kAlways, [](const Request& request) {
    return std::holds_alternative<GetRequest>(request) && std::get<GetRequest>(request).key.ends_with(".1");
  });
  memory.Advance(2s);
  for (int step = 0; step < 2; ++step) {
    EXPECT_EQ(b.jobs.Step().problems.size(), 1U);
    EXPECT_EQ(Seek("TRIM_HORIZON"), "OK");
  }
  memory.Mend();
  Tend(1, 1s);
  EXPECT_EQ(Shards().size(), 4U);
}

TEST_F(DynamoDbShards, SlotsWithoutAMajorityDoNotHoldUpReadersAfterAnOutage) {
  Begin();
  Paint(a, 1, "red");
  DieWhileRollingOver();
  memory.Fail(Fault::kUnreachable, InMemory::kAlways, [](const Request& request) {
    const auto* const range = std::get_if<ScanRequest>(&request);
    return range != nullptr && range->keyspace == kStreamsKeyspace;
  });
  memory.Advance(5h);
  for (int step = 0; step < 2; ++step) {
    EXPECT_EQ(b.jobs.Step().problems.size(), 1U);
    EXPECT_EQ(Seek("TRIM_HORIZON"), "OK");
  }
  memory.Mend();
  Tend(2, 1s);
  EXPECT_EQ(Next(), "INSERT >red;end");
}

TEST_F(DynamoDbShards, OnlyAConsumerThatHasMissedARecordIsToldOfTrimming) {
  for (const uint32_t seconds : {0U, kShardSecondsMax}) {
    a.policy.stream_shard_seconds = seconds;
    Begin();
    const std::string red = PaintAndRead("red");
    const std::string green = PaintAndRead("green");
    for (const int numbers : {40, 1}) {
      DieAfterTakingNumbers(numbers);
      Tend(1, 1h);
    }
    Tend(26, 1h);
    EXPECT_EQ(Seek("AFTER_SEQUENCE_NUMBER", red), "TrimmedDataAccessException");
    EXPECT_EQ(Seek("AFTER_SEQUENCE_NUMBER", green), "OK");
    Paint(a, 1, "blue");
    EXPECT_EQ(Next(), seconds == 0 ? "MODIFY green>blue;" : "end");
    a.Ask("DeleteTable");
  }
}

// Otherwise it would go on to the child, where TRIM_HORIZON skips green without an error.
TEST_F(DynamoDbShards, AConsumerCannotResumeInAParentOnceItsChildHasLostARecord) {
  Begin();
  const std::string red = PaintAndRead("red");
  Tend(5, 1h);
  Paint(a, 1, "green");
  Tend(24, 1h);
  EXPECT_EQ(Text(Shards().at(0).at("ParentShardId")), shard);
  EXPECT_EQ(Seek("AFTER_SEQUENCE_NUMBER", red), "OK");
  EXPECT_EQ(Next(), "end");
  Tend(1, 1h);
  EXPECT_EQ(Seek("AFTER_SEQUENCE_NUMBER", red), "ResourceNotFoundException");
  EXPECT_EQ(Seek("TRIM_HORIZON"), "OK");  // for a new consumer, whose list of shards is a little old
  EXPECT_EQ(Next(), "end");
  Tend(4, 1h);
  EXPECT_EQ(Seek("TRIM_HORIZON"), "ResourceNotFoundException");
}

TEST_F(DynamoDbShards, APausedJobDoesNotTakeAnExpiredRecordForNone) {
  Begin();
  const std::string red = PaintAndRead("red");
  Paint(a, 1, "green");
  Tend(1, 1h);
  const Stream stream = Stored();
  const uint64_t then_ms = memory.now_ms() + 60'000;
  memory.Advance(25h + 30s);
  Block(CheckNextNote({b.cluster, b.catalog, b.writer}, stream, then_ms));
  EXPECT_EQ(Seek("AFTER_SEQUENCE_NUMBER", red), "TrimmedDataAccessException");
}

TEST_F(DynamoDbShards, AfterADayWithoutGatewaysWritesThatPrecedeTheFirstJobAreKept) {
  Begin();
  DieAfterTakingNumbers(254);  // the fresh slots then lie in two pages
  Tend(2, 1h);
  Seek("TRIM_HORIZON");
  const std::string red = PaintAndRead("red");
  DieWhileRollingOver();
  memory.Advance(30h);
  Paint(a, 1, "green");
  DieAfterTakingNumbers(300);
  Paint(a, 1, "blue");
  Tend(2, 1s);
  EXPECT_EQ(Seek("AT_SEQUENCE_NUMBER", red), "TrimmedDataAccessException");
  EXPECT_EQ(Seek("AFTER_SEQUENCE_NUMBER", red), "OK");
  EXPECT_EQ(Next(), "MODIFY red>green;MODIFY green>blue;end");
}

TEST_F(DynamoDbShards, TheDescriptionStaysSmallFor400Days) {
  for (const auto& [seconds, notes_max] : {std::pair(kShardSecondsMax, 28U), {1U, 50U}}) {
    Stream stream = {{.shards = 64, .shard_seconds = seconds}};
    stream.Begin(0);
    for (uint64_t now_ms = 0; now_ms <= 400 * kStreamKeptMs; now_ms += kHourMs / 4) {
      stream.is_rolling_over = stream.NeedsRolloverAt(now_ms);
      if (stream.NeedsNoteAt(now_ms)) stream.AddNote(now_ms, std::vector<uint64_t>(64, now_ms));
      ASSERT_LE(stream.notes.size(), notes_max);
      ASSERT_LT(now_ms - stream.Generations().back().opened_ms, 4 * kHourMs);
      ASSERT_NE(stream.notes.front().opens, 0U);
    }
  }
}

TEST_F(DynamoDbShards, TheNewestStreamIsListedFirstAlsoIfAClockWasAhead) {
  Begin();
  Stream ahead = Stored();
  b.catalog.streams().Remove(ahead);
  ahead.created_ms += 2000;
  ahead.id = StreamIdOf("things", ahead.label());
  Store(ahead);
  std::vector<std::string> labels = {ahead.label()};
  for (int i = 0; i < 2; ++i) {
    RenewStream(b.cluster, b.catalog, "things");
    labels.push_back(a.catalog.Read("things")->stream->label());
  }
  EXPECT_EQ(a.catalog.Read("things")->stream->shard_seconds, kShardSecondsMax);
  for (std::string start; !labels.empty(); labels.pop_back()) {
    const json::object page = JsonOf(a.Ask("ListStreams", "'Limit':1" + start)).as_object();
    EXPECT_EQ(Text(page.at("Streams").at(0).at("StreamLabel")), labels.back());
    ASSERT_EQ(page.contains("LastEvaluatedStreamArn"), labels.size() > 1);
    if (labels.size() > 1)
      start = Join(",'ExclusiveStartStreamArn':'", Text(page.at("LastEvaluatedStreamArn")), "'");
  }
}

TEST_F(DynamoDbShards, TestVectors) {
  const std::string text =
      R"({"id":"ab","created_ms":1000,"view":3,"shards":2,"shard_seconds":9,"format":2,"table_name":"abc",)"
      R"("table_id":"d","keys":[{"name":"k","type":"S"}],"secret":"s","notes":[)"
      R"({"at_ms":2000,"counters":[5,0],"opens":6},)"
      R"({"at_ms":11000,"counters":[8,1],"opens":7,"last_records":[7,1],"is_checked":true}],)"
      R"("closes_at_ms":0,"closed":false,"is_rolling_over":true})";
  EXPECT_EQ(EncodeStream(DecodeStream(text)), text);
  for (const auto& [right, wrong] : {std::pair(":7,", ":8,"), {":6}", ":0}"}, {":9,", ":0,"}, {"[7,", "[9,"}})
    EXPECT_TRUE(absl::IsDataLoss(ParseStream(absl::StrReplaceAll(text, {{right, wrong}})).status())) << wrong;
  EXPECT_EQ(SequenceNumberOf({4097, 999}, {3, 7}), "2000000007030000000000000004097999");
  EXPECT_EQ(EncodeIterator({"ab", {3, 7}, {4097, 999}, 1000, "seal"}),
            absl::WebSafeBase64Escape(absl::HexStringToBytes("0202616203078120e707e807") + "seal"));
  Begin();
  const std::string table = EncodeTable(*a.catalog.Read("things"));
  EXPECT_THAT(table, HasSubstr(R"({"format":3,)"));
  EXPECT_THAT(table, HasSubstr(R"("view":3,"shards":1,"shard_seconds":14400,"state":2})"));
}

}  // namespace
}  // namespace gyre::dynamodb
