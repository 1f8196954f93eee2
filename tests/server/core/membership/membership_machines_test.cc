// What a node believes of the others' machines, and which layouts it holds back for them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/core/membership/base/address_book.h"
#include "server/core/membership/base/machine_gate.h"

namespace gyre {
namespace {

NodeInfoValue OnMachine(uint64_t id, const std::string& machine, uint64_t generation = 1, uint64_t beat = 1) {
  return {.id = {id},
          .peer_address = "peer-" + std::to_string(id),
          .generation = generation,
          .heartbeat = beat,
          .machine = {machine}};
}

class MachinesInTheBook : public testing::Test {
 protected:
  void Relayed(const NodeInfoValue& info) { book_.Merge({}, info, /*forming=*/false); }
  void FromItself(const NodeInfoValue& info) {
    Relayed(info);
    book_.HeardOfMachine(info);
  }
  std::string Of(uint64_t id) const { return book_.nodes().at({id}).machine.name; }
  AddressBook book_{OnMachine(1, "boot:own")};
};

TEST_F(MachinesInTheBook, OnlyTheNodeItselfCanChangeTheMachineOfItsProcess) {
  Relayed(OnMachine(2, "a", 1, 4));
  Relayed(OnMachine(2, "b", 1, 5));
  EXPECT_EQ(Of(2), "a");
  book_.HeardOfMachine(OnMachine(2, "b", 1, 6));
  EXPECT_EQ(Of(2), "b");
  Relayed(OnMachine(2, "", 2));
  EXPECT_EQ(Of(2), "");
}

TEST_F(MachinesInTheBook, NodesRebootTogetherUntilOneDeniesIt) {
  for (const uint64_t id : {2, 3}) FromItself(OnMachine(id, "boot:old"));
  FromItself(OnMachine(2, "boot:new", 2));
  Relayed(OnMachine(3, "boot:old", 1, 9));
  EXPECT_EQ(Of(3), "boot:new");
  book_.HeardOfMachine(OnMachine(3, "boot:old", 1, 10));
  EXPECT_EQ(Of(2) + " " + Of(3), "boot:new boot:old");
}

TEST_F(MachinesInTheBook, ANodeThatHasRebootedKnowsItsNeighbours) {
  book_.Remember({OnMachine(2, ""), OnMachine(3, "")});
  book_.RememberMachines({{{1}, "boot:old"}, {{2}, "boot:old"}, {{3}, "boot:other"}});
  EXPECT_EQ(Of(2) + " " + Of(3), "boot:own boot:other");
  Relayed(OnMachine(2, "boot:between", 2));
  EXPECT_EQ(Of(2), "boot:own");
  FromItself(OnMachine(2, "boot:moved", 3));
  EXPECT_EQ(Of(1), "boot:own");
}

TEST(MachineGate, HoldsBackSharedMachinesWithoutZones) {
  MachineGate::Known known;
  for (uint64_t id = 1; id <= 4; ++id) known[{id}] = OnMachine(id, std::string(1, "-abca"[id]));
  MachineGate gate;
  EXPECT_THAT(gate.ObstacleToForming(known), testing::HasSubstr("node.zone = \"a\" at peer-4, and restart"));
  EXPECT_THAT(gate.ObstacleToForming(known), testing::HasSubstr("Set node.zone"));

  const auto base = *MakeView(FirstLayout({{{1}, "a"}, {{2}, "b"}, {{3}, "c"}}));
  for (int i = 0; i < 2; ++i) EXPECT_FALSE(gate.MayJoin(*base, {.add = {{{4}, ""}}}, known));
  EXPECT_THAT(gate.TakeWarnings(), testing::ElementsAre(testing::HasSubstr("does not add node")));
  ++known[{4}].generation;
  EXPECT_TRUE(gate.MayJoin(*base, {.add = {{{4}, "a"}}}, known));
}

TEST(MachineGate, ThreeNodesFormAClusterOnOneMachineOrOnThree) {
  for (const std::string machines : {"aaa", "aab", "abc"}) {
    MachineGate::Known known;
    for (uint64_t id = 1; id <= 3; ++id) known[{id}] = OnMachine(id, machines.substr(id - 1, 1));
    MachineGate gate;
    const std::string obstacle = gate.ObstacleToForming(known);
    EXPECT_EQ(obstacle.contains("both run on a. Run nodes on a third machine"), machines == "aab")
        << obstacle;
    EXPECT_EQ(obstacle.empty(), machines != "aab");
  }
}

}  // namespace
}  // namespace gyre
