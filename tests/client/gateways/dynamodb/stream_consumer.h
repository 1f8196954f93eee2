// The table "things" with a stream, and a consumer of one of its shards.
#pragma once

#include "tests/client/gateways/dynamodb/fronts.h"

namespace gyre::dynamodb {

struct DynamoDbStreams : DynamoDbTables {
  static std::string On(const char* view = "NEW_AND_OLD_IMAGES") {
    return Join("'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'", view, "'}");
  }
  static std::string Text(const json::value& value) { return std::string(value.as_string()); }
  std::string Call(const char* operation, const std::string& parameters) {
    return Said(a.Send(operation, parameters).get());
  }

  void Follow() {
    arn = Join("'StreamArn':'", Text(JsonOf(a.Ask("DescribeTable")).at("Table").at("LatestStreamArn")), "'");
    shard = Text(Description().at("Shards").at(0).at("ShardId"));
    Seek("TRIM_HORIZON");
  }
  void Begin(const char* view = "NEW_AND_OLD_IMAGES") {
    CreateTable(false, "," + On(view));
    Follow();
  }
  json::value Description() { return JsonOf(Call("DescribeStream", arn)).at("StreamDescription"); }
  // "OK", or the type of the error.
  std::string Seek(const char* type, const std::string& number = "") {
    std::string reply =
        Call("GetShardIterator", Join(arn, ",'ShardId':'", shard, "','ShardIteratorType':'", type,
                                      number.empty() ? "" : "','SequenceNumber':'", number, "'"));
    if (!reply.starts_with('{')) return reply;
    iterator = Text(JsonOf(reply).at("ShardIterator"));
    return "OK";
  }
  std::string Iterator() const { return Join("'ShardIterator':'", iterator, "'"); }
  // The next page, as in "MODIFY red>green;", or the type of the error.
  std::string Next(int limit = 1000) {
    std::string reply = Call("GetRecords", Join(Iterator(), ",'Limit':", limit));
    if (!reply.starts_with('{')) return reply;
    const json::object page = JsonOf(reply).as_object();
    std::string told;
    for (const json::value& record : page.at("Records").as_array()) {
      const json::object& change = record.at("dynamodb").as_object();
      const auto color = [&](const char* image) {
        return change.contains(image) ? Text(change.at(image).at("color").at("S")).substr(0, 5) : "";
      };
      told += Join(Text(record.at("eventName")), " ", color("OldImage"), ">", color("NewImage"),
                   record.as_object().contains("userIdentity") ? " expired;" : ";");
      last_number = Text(change.at("SequenceNumber"));
    }
    if (!page.contains("NextShardIterator")) return told + "end";
    iterator = Text(page.at("NextShardIterator"));
    return told;
  }
  void PaintTogether(const std::vector<std::string>& colors) {
    a.catalog.Read("things");
    AtOnce([&] {
      for (const std::string& color : colors)
        a.Start("PutItem", Join("'Item':{'id':{'N':'1'},'color':{'S':'", color, "'}}"));
    });
  }
  void Tend(int steps, std::chrono::milliseconds each) {
    for (int step = 0; step < steps; ++step) {
      memory.Advance(each);
      EXPECT_THAT(b.jobs.Step().problems, ElementsAre());
    }
  }
  std::vector<sdk_v1::Value> RowsOf(const std::string& keyspace) {
    std::vector<sdk_v1::Value> values;
    for (const auto& row : a.cluster.client.Rows(ScanOptions{.keyspace = keyspace}))
      values.push_back(row->values.front());
    return values;
  }
  void PutExpiring(int id, uint64_t seconds) {
    a.Ask("PutItem", Join("'Item':{'id':{'N':'", id, "'},'color':{'S':'red'},'until':{'N':'",
                          memory.now_ms() / 1000 + seconds, "'}}"));
  }

  std::string arn;
  std::string shard;
  std::string iterator;
  std::string last_number;
};

}  // namespace gyre::dynamodb
