// What the put of a restore waits for, so that it finds the key's live write.
#include <gtest/gtest.h>

#include "storage/format/context_codec.h"
#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

struct RestoredPuts : testing::Test {
  ScriptedCluster cluster{
      {.keyspaces = {{.name = "quick", .r = {}, .w = kOne, .conflict = ConflictRule::kLastWriteWins}}}};
  PutCall put = {.key = "cart", .value = "milk", .context = std::string(kRestoreContext), .write_id = {1, 2}};

  void Stop(size_t node) {
    cluster.Kill(node);
    cluster.Run(Seconds(1));
  }
};

TEST_F(RestoredPuts, NeedEveryReplicaWhereOneAcknowledgesAWrite) {
  Stop(2);
  put.keyspace = "quick";
  EXPECT_EQ(cluster.Ask(0, put).status.code(), absl::StatusCode::kUnavailable);
  const PutPageCall page = {"quick", {{.key = "cart", .value = "milk", .write_id = {1, 2}}}};
  EXPECT_EQ(cluster.Ask(0, page).status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(cluster.RowsOnDisk(0), 0U);
}

TEST_F(RestoredPuts, WaitForASilentReplicaUntilItIsStopped) {
  cluster.SetFilter([](size_t from, size_t, const Message&) { return from != 2; });
  EXPECT_NE(cluster.Ask(0, put).status.ToString().find("stop that node"), std::string::npos);
  Stop(2);
  EXPECT_EQ(cluster.Ask(0, put).status, absl::OkStatus());
}

TEST_F(RestoredPuts, ARetryUndoesNoDelete) {
  for (const char* const keyspace : {"default", "quick"}) {
    put.keyspace = keyspace;
    put.write_id.low += 1;
    put.retry = false;
    cluster.Put(0, put);
    cluster.Delete(0, {.keyspace = keyspace, .key = "cart", .w = kAll});
    put.retry = true;
    cluster.Put(1, put);
    EXPECT_EQ(cluster.Get(1, {.keyspace = keyspace, .key = "cart", .r = kAll}).values.size(), 0U) << keyspace;
  }
}

}  // namespace
}  // namespace gyre::cases
