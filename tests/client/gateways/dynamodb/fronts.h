// Two fronts over gyre::testing::InMemory, and the table "things".
#pragma once

#include <boost/json/serialize.hpp>
#include <future>
#include <set>

#include "client/gateways/dynamodb/api/api.h"
#include "client/gateways/dynamodb/jobs/jobs.h"
#include "gyre/testing/in_memory.h"
#include "tests/client/gateways/dynamodb/helpers.h"

namespace gyre::dynamodb {

using namespace std::chrono_literals;
using gyre::testing::Fault;
using gyre::testing::InMemory;

inline constexpr char kByColor[] =
    "{'IndexName':'by-color','KeySchema':[{'AttributeName':'color','KeyType':'HASH'}],'Projection':{'"
    "ProjectionType':'ALL'}}";
inline constexpr char kColor[] = "{'AttributeName':'color','AttributeType':'S'}";

struct WholeReply {
  int http_status = 0;
  std::string body;
  bool changed_nothing = false;
};

inline WholeReply WholeOf(ApiReply reply) {
  std::string body;
  while (!reply.body.empty()) body += reply.body.TakePiece();
  return {reply.http_status, std::move(body), reply.changed_nothing};
}

struct DynamoDbTables : ::testing::Test {
  // The parts of one front.
  struct TestFront {
    explicit TestFront(DynamoDbTables& test)
        : cluster{
              .client = test.memory.Connect({.timeout = 100ms}),
              .create_keyspace = [&test](const KeyspaceInfo& keyspace) { return test.Create(keyspace); },
              .drop_keyspace =
                  [&test](const std::string& name) {
                    return test.keyspaces.erase(name) == 1 ? absl::OkStatus() : absl::NotFoundError(name);
                  },
              .keyspaces = [] { return std::vector<KeyspaceInfo>(); },
              .after =
                  [this](std::chrono::microseconds time, const std::function<void()>& task) {
                    paused += time.count();
                    task();
                  },
              .now = [this, &test] { return Instant(test.memory.now_ms() * 1ms + paused.load() * 1us); }} {
      catalog.Open();
    }

    std::future<WholeReply> Start(const std::string& operation, const std::string& parameters,
                                  Grants grants = Grants::Everything()) {
      return Send(operation, "'TableName':'things'," + parameters, std::move(grants));
    }
    // Without a TableName.
    std::future<WholeReply> Send(const std::string& operation, const std::string& parameters,
                                 Grants grants = Grants::Everything()) {
      const auto reply = std::make_shared<std::promise<WholeReply>>();
      api.Handle({operation, Requoted(Join("{", parameters, "}"), '\'', '"'),
                  std::make_shared<Grants>(std::move(grants)), "host", policy, caller},
                 [reply](ApiReply given) { reply->set_value(WholeOf(std::move(given))); });
      return reply->get_future();
    }
    // The reply, or the type of the error.
    std::string Ask(const std::string& operation, const std::string& parameters = "'Nothing':null") {
      return Said(Start(operation, parameters).get());
    }

    std::atomic<int64_t> paused = 0;  // microseconds; they pass at once, and only for this front
    Policy policy = {.stream_shards = 1};
    gateway::Caller caller;
    Cluster cluster;
    Catalog catalog{cluster};
    ItemWriter writer{cluster, catalog};
    Jobs jobs{cluster, catalog, writer};
    Api api{{cluster, catalog, writer}, [](const std::function<void()>& task) { task(); }, 64 << 20};
  };

  static std::string Said(const WholeReply& reply) {
    if (reply.http_status == 200) return Requoted(reply.body, '"', '\'');
    const std::string type(AsText(ParseJson(reply.body).at("__type"), "type"));
    return type.substr(type.find('#') + 1);
  }

  absl::Status Create(const KeyspaceInfo& keyspace) {
    if (rebalances) return absl::FailedPreconditionError("data moves");
    keyspaces.insert(keyspace.name);
    EXPECT_EQ(keyspace.n, 3u);
    return memory.CreateKeyspace({.name = keyspace.name,
                                  .conflict = keyspace.conflict == "linearizable"
                                                  ? InMemory::Conflict::kLinearizable
                                                  : InMemory::Conflict::kLastWriteWins,
                                  .partition_until = keyspace.partition_until});
  }
  std::string CreateTable(bool with_index, const std::string& more = "") {
    return a.Ask(
        "CreateTable",
        Join("'BillingMode':'PAY_PER_REQUEST','KeySchema':[{'AttributeName':'id','KeyType':'HASH'}],"
             "'AttributeDefinitions':[{'AttributeName':'id','AttributeType':'N'}",
             with_index ? Join(",", kColor, "],'GlobalSecondaryIndexes':[", kByColor) : "", "]", more));
  }
  static std::string KeyOf(int id) { return Join("'Key':{'id':{'N':'", id, "'}}"); }
  static std::string Paint(TestFront& front, int id, const std::string& color) {
    return front.Ask("PutItem", Join("'Item':{'id':{'N':'", id, "'},'color':{'S':'", color, "'}}"));
  }
  static std::string Counted(TestFront& front, const std::string& color,
                             const std::string& more = "'Select':'COUNT'") {
    const std::string reply = front.Ask("Query", Join("'IndexName':'by-color','KeyConditionExpression':'"
                                                      "color = :c','ExpressionAttributeValues':{':c':{'S':'",
                                                      color, "'}},", more));
    return reply.starts_with('{') ? json::serialize(JsonOf(reply).at("Count")) : reply;
  }
  std::string IndexKeyspace() {
    const Table table = *a.catalog.Read("things");
    return table.KeyspaceOf(table.indexes.front());
  }
  std::vector<std::string> Entries() {
    std::vector<std::string> keys;
    for (const auto& row : a.cluster.client.Rows(ScanOptions{.keyspace = IndexKeyspace()}))
      keys.push_back(row->key);
    return keys;
  }
  void FailWritesOfItems(Fault fault) {
    memory.Fail(fault, InMemory::kAlways,
                [keyspace = a.catalog.Read("things")->keyspace()](const Request& request) {
                  return std::holds_alternative<PutRequest>(request) &&
                         std::get<PutRequest>(request).keyspace == keyspace;
                });
  }
  // The calls of one request in their order: g for a get, r for a range, w for a write. Those behind a | come
  // after the answer.
  std::string CallsOf(const std::string& operation, const std::string& parameters) {
    std::string calls;
    std::future<WholeReply> reply;
    a.catalog.Read("things");
    memory.Fail(Fault::kUnreachable, InMemory::kAlways, [&](const Request& request) {
      if (!reply.valid()) return false;
      if (calls.find('|') == calls.npos && reply.wait_for(0s) == std::future_status::ready) calls += '|';
      calls += "wgwr"[request.index()];
      return false;
    });
    AtOnce([&] { reply = a.Send(operation, parameters); });
    memory.Mend();
    EXPECT_EQ(reply.get().http_status, 200);
    return calls;
  }
  // A front sees the walk, its time comes, and the front does it.
  void WalkAfter(std::chrono::milliseconds time) {
    EXPECT_THAT(a.jobs.Step().problems, ElementsAre());
    memory.Advance(time);
    EXPECT_THAT(a.jobs.Step().problems, ElementsAre());
    for (int steps = 0; steps < 100 && a.catalog.Read("things")->walk.value_or(Walk()).start_ms != 0; ++steps)
      a.jobs.Step();
  }
  // Runs `start` within a callback of the cluster. Calls that it makes wait until it has returned, and then
  // take turns.
  void AtOnce(const std::function<void()>& start) {
    a.cluster.client.AsyncGet("any", {}, [&](const absl::StatusOr<GetResult>&) { start(); });
  }

  InMemory memory;
  std::set<std::string> keyspaces;
  bool rebalances = false;
  TestFront a{*this};
  TestFront b{*this};
  const std::string add_one =
      KeyOf(1) +
      ",'UpdateExpression':'ADD n "
      ":one','ExpressionAttributeValues':{':one':{'N':'1'}},'ReturnValues':'UPDATED_NEW'";
};

}  // namespace gyre::dynamodb
