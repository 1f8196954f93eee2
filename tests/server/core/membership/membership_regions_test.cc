// Regions in membership: forming, joining, and the bytes of format 5.
#include <fstream>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/core/membership/base/address_book.h"
#include "server/core/membership/base/codec.h"
#include "storage/format/bytes.h"
#include "tests/server/core/layout/sites.h"
#include "tests/server/core/membership/losing_cluster.h"

namespace gyre {
namespace {

struct Format5Vector {
  Format5Vector() {
    std::ifstream page(GYRE_SOURCE_DIR "/docs/design/placement.md");
    while (std::getline(page, digest_line) && !digest_line.starts_with("This test vector")) continue;
    for (std::string line; std::getline(page, line) && line != "```";) {
      std::erase(line, ' ');
      const size_t end = line.find('#');
      for (size_t i = 0; end != line.npos && i < end; i += 2)
        bytes += static_cast<char>(std::stoi(line.substr(i, 2), nullptr, 16));
    }
  }
  std::string digest_line;
  std::string bytes;
};

TEST(MembershipRegions, Format5IsAsTheManualSays) {
  const Layout layout = {
      .cluster_id = 7,
      .epoch = 1,
      .members = {{NodeId{1}, "a", 1, {Token{16}}, "east"}, {NodeId{2}, "", 1, {Token{32}}, "west"}},
      .keyspaces =
          {{.id = 1, .name = "carts", .n = 1, .regions = {{"west", 1}, {"east", 1}}, .local_quorums = true}},
      .keyspace_ids_used = 1,
      .voters = {NodeId{1}, NodeId{2}},
      .regions = {"east", "west"}};
  const Format5Vector vector;
  EXPECT_EQ(EncodeLayout(layout), vector.bytes);
  EXPECT_EQ(DecodeLayout(vector.bytes).value(), layout);
  EXPECT_THAT(vector.digest_line, testing::HasSubstr(ToString(Token{DigestOf(layout)})));
}

TEST(MembershipRegions, Format5HasOneEncodingForEachLayout) {
  std::string body = Format5Vector().bytes;
  body.resize(body.size() - kChecksumBytes);
  const auto check = [](const std::string& changed) {
    ByteWriter out(0);
    out.Bytes(changed);
    const std::string sealed = out.Finish();
    const absl::StatusOr<Layout> layout = DecodeLayout(sealed);
    EXPECT_TRUE(!layout.ok() || EncodeLayout(*layout) == sealed);
    return layout.ok();
  };
  for (size_t i = 0; i < body.size(); ++i) {
    EXPECT_FALSE(check(body.substr(0, i)));
    for (const int value : {0, 1, 2, 3, 4, 9, 127, 255})
      check(std::string(body).replace(i, 1, 1, static_cast<char>(value)));
  }
}

TEST(MembershipRegions, AClusterFormsInOneRegion) {
  MembershipCluster c(1);
  for (const char* region : {"east", "west"}) c.node(c.Add(2, {"a0"})).config.self.region = region;
  c.StartAll();
  c.Run(Seconds(5));
  EXPECT_TRUE(c.cluster_ids().empty());
  EXPECT_THAT(c.node(0).log, testing::Contains(testing::HasSubstr("forms in one region")));
  c.Crash(1);
  c.node(1).config.self.region = "east";
  c.Start(1);
  ASSERT_TRUE(c.RunUntil(Seconds(10), [&] { return c.Agreed(); }));
  EXPECT_EQ(CopiesText(c[0].view()->layout.keyspaces[0].regions), "east=3");
  EXPECT_EQ(DecodePromise(c.node(1).disk.at(MembershipKey("promise"))).value().nodes[1].region, "east");

  c.Crash(1);
  c.node(1).config.self.region = "west";
  c.Start(1);
  c.Run(Seconds(2));
  EXPECT_THAT(c.node(1).log, testing::Contains(testing::HasSubstr("never changes its region")));
}

TEST(MembershipRegions, NoNewRegionJoinsByItself) {
  MembershipCluster c(1);
  for (const char* region : {"east", "esat", "", "east"}) {
    const int i = c.Add(c.size() == 0 ? 1 : 9, {"a0"});
    c.node(i).config.self.region = region;
    c.node(i).config.auto_join = true;
    c.Start(i);
    c.Run(Seconds(8));
  }
  EXPECT_EQ(MembersOf(c[0].view()->layout), NodesOf({0, 3}));
}

TEST(MembershipRegions, AnAbortTakesTheFirstNamesBack) {
  Moving c;
  c.Allow(MoveStep::kAck);
  ASSERT_EQ(c.Apply(0, sites::Joining("west", {IdOf(3)})), absl::OkStatus());
  const LayoutChange::Create create = {{.name = "orders"}};
  ASSERT_EQ(c.Apply(0, create), absl::OkStatus());
  EXPECT_TRUE(Shows(*c[0].view(), create));
  c.Crash(0);
  c.Start(0);
  c.Run(Seconds(2));
  EXPECT_EQ(c[0].layouts().RegionOf(IdOf(0)), "default");
  ASSERT_EQ(c.Apply(0, LayoutChange::Abort{}), absl::OkStatus());
  EXPECT_EQ(c.layout().keyspaces.back(), (KeyspaceSpec{.id = 2, .name = "orders"}));
  EXPECT_EQ(EncodeLayout(c.layout())[0], 1);
}

}  // namespace
}  // namespace gyre
