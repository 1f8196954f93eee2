// Replicas on one machine are found, the advised zones separate them, and only the right plans are refused.
#include "server/core/layout/colocation.h"

#include <cstring>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ring/features.h"
#include "server/core/layout/shared_machines.h"
#include "storage/format/failure_reason.h"

namespace gyre {
namespace {

// In the texts, character i is the machine or zone of node i + 1, and '-' is none.
class ColocationTest : public testing::Test {
 protected:
  static std::string Word(char c) { return c == '-' ? "" : std::string(1, c); }
  // Nodes beyond `zones` are no members.
  void Make(const std::string& machines, const std::string& zones) {
    statistics_.clear();
    for (size_t i = 0; i < machines.size(); ++i)
      statistics_[NodeId{i + 1}] = {
          .up = true, .version = FirstVersionAt(kOwnLevel), .machine = {Word(machines[i])}};
    std::vector<FirstMember> members;
    members.reserve(zones.size());
    for (size_t i = 0; i < zones.size(); ++i) members.push_back({NodeId{i + 1}, Word(zones[i])});
    view_ = *MakeView(FirstLayout(members));
  }
  void Apply(const MemberChanges& changes) {
    Layout next = SuccessorOf(*WithMembers(view_->layout, changes));
    next.voters.clear();
    for (const Member& member : next.members) next.voters.push_back(member.id);
    view_ = *MakeView(next);
  }
  std::optional<Colocation> Found() { return FindColocation(*view_, MachineLabelsOf(statistics_)); }
  std::string VerdictOn(const MemberChanges& changes) {
    const auto is_ours = [](const auto& text) { return text.find("on one machine") != text.npos; };
    const absl::StatusOr<Plan> plan = MakePlan(*view_, changes, statistics_);
    if (!plan.ok()) return is_ours(plan.status().message()) ? "refused" : plan.status().ToString();
    return std::ranges::any_of(plan->warnings, is_ours) ? "warned" : "fine";
  }
  static MemberChanges AddWest(uint64_t first, uint64_t last) {
    MemberChanges changes;
    for (uint64_t id = first; id <= last; ++id) changes.add.push_back({.node = {id}, .region = "west"});
    return changes;
  }

  ClusterStatistics statistics_;
  std::shared_ptr<const View> view_;
};

TEST_F(ColocationTest, NothingIsFoundWithZonesOrOnOneMachine) {
  for (const auto& [machines, zones] : {std::pair("aabbcc", "xxyyzz"),
                                        {"aaaaaa", "------"},
                                        {"ab", "--"},
                                        {"abcdef", "------"},
                                        {"------", "------"}}) {
    Make(machines, zones);
    EXPECT_FALSE(Found()) << machines;
  }
}

TEST_F(ColocationTest, TheAdvisedZonesSeparateTheReplicas) {
  for (const auto& [machines, zones, changes] : {std::tuple("aabbcc", "------", 6u),
                                                 {"aabbcc", "xxyyz-", 1u},
                                                 {"aabbcc", "uvwxyz", 3u},
                                                 {"aabbccdd", "xxxxyyyy", 8u},
                                                 {"aaabbccdd", "xxyxxyyzz", 1u},
                                                 {"aa--", "----", 4u}}) {
    Make(machines, zones);
    const std::optional<Colocation> found = Found();
    ASSERT_TRUE(found) << zones;
    EXPECT_EQ(found->zones.size(), changes) << zones;
    EXPECT_EQ(VerdictOn({.zone = found->zones}), "fine") << zones;
  }
}

TEST_F(ColocationTest, TwoMachinesCannotHoldThreeReplicas) {
  for (const char* const machines : {"aab", "aabb", "aaabbb"}) {
    Make(machines, std::string(std::strlen(machines), '-'));
    const std::optional<Colocation> found = Found();
    ASSERT_TRUE(found) << machines;
    EXPECT_THAT(
        found->problem,
        testing::StartsWith("keyspace 'default' can acknowledge a write that is only on one machine: "));
    EXPECT_THAT(found->PlanOptions(),
                testing::StartsWith("--keyspace-n default=2 --zone 0000000000000001=a "));
    EXPECT_EQ(VerdictOn({.zone = found->zones, .keyspace_n = {{"default", 2}}}), "fine") << machines;
  }
}

TEST_F(ColocationTest, AMachineMayHoldSeveralReplicasThatAreNoWriteQuorum) {
  Make("aabbcc", "aabbcc");
  const auto verdict = [&](int n, ReplicaCount w) {
    return CheckMachines(*view_, {.name = "carts", .n = n, .w = w}, MachineLabelsOf(statistics_)).code();
  };
  EXPECT_EQ(verdict(5, {}), absl::StatusCode::kOk);
  EXPECT_EQ(verdict(5, {ReplicaCount::How::kOne}), absl::StatusCode::kOk);
  EXPECT_EQ(verdict(5, {ReplicaCount::How::kCount, 2}), absl::StatusCode::kFailedPrecondition);
  Make("aab", "---");
  EXPECT_EQ(verdict(3, {}), absl::StatusCode::kOk) << "the cluster has the fault already";
}

TEST_F(ColocationTest, APlanThatImprovesThePlacementIsNotRefused) {
  for (const auto& [machines, zones] : {std::pair("aaab", "---"), {"aab", "--"}, {"aabc", "---"}}) {
    Make(machines, zones);
    EXPECT_EQ(VerdictOn({.add = {{{std::strlen(machines)}, ""}}}), "warned") << machines;
  }
  Make("aba", "--");
  EXPECT_EQ(VerdictOn({.add = {{{3}, ""}}}), "refused");
}

TEST_F(ColocationTest, AMemberThatIsDownMayBeRemovedWhateverElseThePlanDoes) {
  Make("abca", "abc");
  const MemberChanges changes = {.add = {{{4}, ""}}, .remove = {{3}}};
  EXPECT_EQ(VerdictOn(changes), "refused");
  statistics_[{3}].up = false;
  EXPECT_EQ(VerdictOn(changes), "warned");
}

TEST_F(ColocationTest, ANodeOutsideTheZoneOfItsMachineIsRefused) {
  Make("abca", "abc");
  EXPECT_EQ(VerdictOn({.add = {{{4}, "a"}}}), "fine");
  EXPECT_EQ(VerdictOn({.add = {{{4}, ""}}}), "refused");
  const absl::Status refusal = MakePlan(*view_, {.add = {{{4}, ""}}}, statistics_).status();
  EXPECT_EQ(FailureReasonOf(refusal), FailureReason::kNeedsZones);
  EXPECT_THAT(std::string(refusal.message()), testing::EndsWith("plan again with --zone 0000000000000004=a"));
}

TEST_F(ColocationTest, AClusterWithTheFaultMayBeRepairedButNotGrow) {
  Make("aabbcca", "------");
  EXPECT_EQ(VerdictOn({.remove = {{1}}}), "warned");
  EXPECT_EQ(VerdictOn({.replace = {{{1}, {{7}, ""}}}}), "warned");
  EXPECT_EQ(VerdictOn({.zone = {{{1}, "a"}, {{2}, "a"}}}), "warned");
  EXPECT_EQ(VerdictOn({.keyspace_n = {{"default", 2}}}), "warned");
  EXPECT_EQ(VerdictOn({.add = {{{7}, ""}}}), "refused");
}

TEST_F(ColocationTest, AMemberThatIsDownMayBeReplacedAnywhere) {
  Make("aabbcca", "aabbcc");
  const MemberChanges changes = {.replace = {{{6}, {{7}, "c"}}}};
  EXPECT_EQ(VerdictOn(changes), "refused");
  statistics_[{6}].up = false;
  EXPECT_EQ(VerdictOn(changes), "warned");
}

TEST_F(ColocationTest, EachRegionIsJudgedByItsOwnMachines) {
  const MemberChanges copies = {.placements = {{"default", {{"west", 3}}}}};
  Make("abcdexxy", "-----");
  Apply(AddWest(6, 8));
  EXPECT_EQ(VerdictOn(copies), "fine") << "a quorum is four of the six copies";
  EXPECT_EQ(VerdictOn({.placements = {{"default", {{"west", 3}}, "", /*local_quorums=*/true}}}), "refused")
      << "the machine x would hold a write quorum";
  Make("aaaxxyz", "---");
  EXPECT_EQ(VerdictOn(AddWest(4, 7)), "warned") << "all copies are still on the machine a";
  Apply(AddWest(4, 7));
  EXPECT_THAT(testing::PrintToString(MakePlan(*view_, copies, statistics_)->warnings),
              testing::HasSubstr("first apply a plan with --zone 0000000000000004=x"));
  Apply({.zone = {{{4}, "x"}, {{5}, "x"}, {{6}, "y"}, {{7}, "z"}}});
  EXPECT_EQ(VerdictOn(copies), "fine");
}

TEST_F(ColocationTest, NoZonesAreAdvisedForTwoRegionsOnOneMachine) {
  Make("abcda", "----");
  Apply(AddWest(5, 5));
  Apply({.placements = {{"default", {{"west", 1}}}}});
  ASSERT_TRUE(Found());
  EXPECT_EQ(Found()->nodes, (std::vector<NodeId>{{1}, {5}}));
  EXPECT_EQ(Found()->PlanOptions(), "");
}

TEST_F(ColocationTest, ZonesAreQuotedAndCutOff) {
  const Colocation found = {.zones = {{{1}, "Ada's rack"}, {{2}, "b"}}};
  EXPECT_EQ(found.PlanOptions(1), "--zone 0000000000000001='Ada'\\''s rack', and so on for 1 more");
}

TEST_F(ColocationTest, AFallbackMayShareOnlyTheMachineOfTheReplicaThatItStandsInFor) {
  Make("abccdd", "abccdd");
  Layouts layouts = {view_};
  layouts.machines = SharedMachinesOf(layouts, MachineLabelsOf(statistics_));
  ReplicaSet set = ReplicaSet::OfMembers(*view_, std::vector<MemberIndex>{0, 1, 2});
  EXPECT_FALSE(SharesMachine(layouts, set, 2, {4}));
  EXPECT_TRUE(SharesMachine(layouts, set, 1, {4}));
  EXPECT_FALSE(SharesMachine(layouts, set, 1, {6}));
  set.StandIn(2, {5});
  EXPECT_TRUE(SharesMachine(layouts, set, 1, {6}));
  EXPECT_TRUE(SharesMachine(layouts, set, 1, {4}));
  Make("aaaab", "----");
  EXPECT_EQ(SharedMachinesOf({view_}, MachineLabelsOf(statistics_)), nullptr);
}

}  // namespace
}  // namespace gyre
