// A word never means the wrong node, and what is shown of a node can be typed again.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/cli/base/node_name.h"

namespace gyre::cli {
namespace {

class NamedNodes : public testing::Test {
 protected:
  std::string Meant(const std::string& word) const {
    const auto node = NodeMeant(info, word);
    return node.ok() ? node->id : std::string(node.status().message());
  }

  ClusterInfo info{
      .nodes = {
          {.id = "a000000000000001", .address = "h:1", .state = "up", .member = true, .name = "node-1"},
          {.id = "b000000000000002", .address = "h:2", .state = "down", .member = true, .name = "twin"},
          {.id = "c000000000000003", .address = "h:2", .state = "up", .name = "twin"},
          {.id = "db10000000000004", .address = "h:4", .state = "up", .member = true, .name = "db2"},
          {.id = "e000000000000005", .address = "h:5", .state = "up", .member = true, .name = "db1"},
          {.id = "e000000000000006", .address = "h:6", .state = "up", .member = true},
          {.id = "f000000000000007", .address = "h:7", .state = "up", .member = true, .name = "a0000000"}}};
};

TEST_F(NamedNodes, EachWayToNameANode) {
  for (const char* word : {"node-1", "h:1", "a", "a000000000000001"})
    EXPECT_EQ(Meant(word), "a000000000000001");
  EXPECT_EQ(Meant("db2"), "db10000000000004");
  EXPECT_EQ(Meant("node"), "no node has the name, id or address \"node\": see gyre cluster status");
}

TEST_F(NamedNodes, OnlyItsRoleTellsANodeFromItsReplacement) {
  EXPECT_EQ(Meant("twin"),
            "\"twin\" matches several nodes: b000000000000002 (down at h:2), c000000000000003 (up at h:2, "
            "not a member). Specify the node by its id");
  for (const char* word : {"twin", "h:2"}) {
    EXPECT_FALSE(MemberOf(info, word).ok());
    EXPECT_EQ(IdOrPrefixOf(info, word, NodeRole::kMember).value_or(""), "b000000000000002");
    EXPECT_EQ(IdOrPrefixOf(info, word, NodeRole::kNewcomer).value_or(""), "c000000000000003");
  }
  info.nodes[2].member = true;
  EXPECT_FALSE(IdOrPrefixOf(info, "twin", NodeRole::kMember).ok());
  EXPECT_FALSE(IdOrPrefixOf(info, "twin", NodeRole::kNewcomer).ok());
}

TEST_F(NamedNodes, ALeaverCountsWhereItMayBeMeant) {
  info.leavers.push_back({.node = {.id = "9000000000000008", .name = "node-1"}});
  EXPECT_EQ(Meant("node-1"), "a000000000000001");
  EXPECT_FALSE(NodeMeant(WithLeaversAsNodes(info), "node-1").ok());
  EXPECT_EQ(NodeLabels(info).Argument("9000000000000008"), "90000000");
}

TEST_F(NamedNodes, ANameNeverTakesThePlaceOfAnId) {
  EXPECT_THAT(Meant("db1"), testing::HasSubstr("matches several nodes"));
  EXPECT_EQ(Meant("a0000000"), "a000000000000001");
}

TEST_F(NamedNodes, WhatIsShownOrCompletedCanBeTyped) {
  const NodeLabels labels(info);
  for (const NodeStatus& node : info.nodes) {
    EXPECT_EQ(Meant(labels.Argument(node.id)), node.id);
    EXPECT_EQ(Meant(labels.ShortId(node.id)), node.id);
  }
  EXPECT_EQ(WordsForNodes(info).size(), info.nodes.size() + 2);
  for (const std::string& word : WordsForNodes(info)) EXPECT_TRUE(NodeMeant(info, word).ok()) << word;
}

TEST_F(NamedNodes, Labels) {
  info.nodes[3].name = "two words";
  const NodeLabels labels(info);
  EXPECT_EQ(labels.Label("b000000000000002"), "twin (b0000000)");
  EXPECT_EQ(labels.Label("db10000000000004"), "db100000");
  EXPECT_EQ(labels.InText("node a000000000000001: --replace b000000000000002=a000000000000001."),
            "node-1: --replace b0000000=node-1.");
  EXPECT_EQ(labels.InText("gyre node verify --node a000000000000001"), "gyre node verify --node node-1");
  const std::string others =
      R"("a000000000000001" node-a000000000000001 a000000000000001@7 a0000000000000012 1234567812345678)";
  EXPECT_EQ(labels.InText(others), others);
}

}  // namespace
}  // namespace gyre::cli
