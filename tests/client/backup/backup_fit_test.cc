// What is said of a backup that does not fit into a cluster, before anything is changed there.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/backup/restore/fit.h"

namespace gyre::backup {
namespace {

using testing::HasSubstr;

KeyspaceInfo Keyspace(const std::string& name, const std::string& conflict = "siblings") {
  KeyspaceInfo keyspace;
  keyspace.name = name;
  keyspace.conflict = conflict;
  return keyspace;
}

std::vector<KeyspaceInfo> Many(const std::string& prefix, size_t count) {
  std::vector<KeyspaceInfo> keyspaces = {Keyspace("default")};
  while (keyspaces.size() < count) {
    keyspaces.push_back(Keyspace(prefix + std::to_string(keyspaces.size())));
    keyspaces.back().id = static_cast<uint32_t>(keyspaces.size());
  }
  return keyspaces;
}

std::vector<SavedKeyspace> Saved(const std::vector<KeyspaceInfo>& keyspaces) {
  std::vector<SavedKeyspace> saved;
  std::ranges::transform(keyspaces, std::back_inserter(saved),
                         [](const KeyspaceInfo& each) { return SavedKeyspace{each}; });
  return saved;
}

std::string Said(const absl::Status& status) {
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  return std::string(status.message());
}

TEST(FitTest, KeyspacesOfBothTogetherAreNoMoreThanAClusterHas) {
  Generation saved;
  ClusterInfo cluster;
  saved.keyspaces = Saved(Many("a", 156));
  cluster.keyspaces = Many("b", 101);
  EXPECT_TRUE(CheckKeyspaces(saved, cluster).ok());  // both have the default one
  cluster.keyspaces = Many("b", 102);
  EXPECT_THAT(Said(CheckKeyspaces(saved, cluster)),
              HasSubstr("has 102 keyspaces and the backup 155 more, 257 together"));
  cluster.keyspaces = Many("a", 256);
  saved.keyspaces = Saved(cluster.keyspaces);
  EXPECT_TRUE(CheckKeyspaces(saved, cluster).ok());
}

TEST(FitTest, AllKeyspacesWithAnotherRuleAreNamed) {
  Generation saved;
  ClusterInfo cluster;
  saved.keyspaces = Saved({Keyspace("carts"), Keyspace("views", "last-write-wins"), Keyspace("new")});
  cluster.keyspaces = {Keyspace("carts", "last-write-wins"), Keyspace("views")};
  const std::string said = Said(CheckKeyspaces(saved, cluster));
  EXPECT_THAT(said,
              HasSubstr("carts has the conflict mode last-write-wins, but in the backup it has siblings"));
  EXPECT_THAT(said, HasSubstr("views has the conflict mode siblings"));
}

TEST(FitTest, AWriteAsksForNoMoreNodesThanThereAre) {
  Generation saved;
  saved.keyspaces = Saved(Many("a", 3));
  saved.keyspaces[1].w = Replicas::Count(3);
  saved.keyspaces[2].w = Replicas::All();
  const std::set<uint32_t> with_rows = {2, 3};
  ClusterInfo cluster;
  cluster.nodes.resize(3);
  for (NodeStatus& node : cluster.nodes) node.member = true;
  EXPECT_TRUE(CheckMembers(saved, with_rows, cluster).ok());
  cluster.nodes[0].member = false;
  EXPECT_THAT(Said(CheckMembers(saved, with_rows, cluster)),
              HasSubstr("into keyspace a1 needs 3 nodes (w), and the cluster has 2"));
  EXPECT_TRUE(CheckMembers(saved, {3}, cluster).ok());
  // What the cluster has already keeps its own.
  cluster.keyspaces = {Keyspace("a1")};
  EXPECT_TRUE(CheckMembers(saved, with_rows, cluster).ok());
}

}  // namespace
}  // namespace gyre::backup
