// What a node drops leaves its disk: all of it, and the disk reads past what is gone a few times only.
#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

// Node A comes to the two others, and holds rows of an earlier time, all in one range, which must go first.
struct DropperTest : NodeTest {
  static constexpr uint64_t kRows = 20'000;

  void SetUp() override {
    const RecordBytes old = Encoded(RecordOf("old", kB, Timestamp(7)));
    for (uint64_t token = 0; token < kRows; ++token) disk[MakeRowKey(kDefault, token, "k")] = old;
    Layout before = ThreeNodes()->layout;
    std::erase_if(before.members, [](const Member& member) { return member.id == kA; });
    Layout next = ThreeNodes()->layout;
    next.epoch = next.fence = 2;
    node.emplace(Node::Config{.self = kA, .limits = limits}, ActorClock(kA.value, std::nullopt));
    Step(NewLayouts{{.view = *MakeView(next), .other = *MakeView(before), .stamp = 2}});
  }
  uint64_t RowsLeft() const {
    return static_cast<uint64_t>(
        std::ranges::count_if(disk, [](const auto& row) { return row.second != nullptr; }));
  }
  bool Ready() const { return node->rebalance().ready(); }
  // Until it is ready for its layout.
  void Drop() {
    for (uint64_t turn = 0; !Ready() && turn < kRows; ++turn) {
      TickAfter(Millis(10));
      Commit();
    }
    EXPECT_TRUE(Ready());
    EXPECT_EQ(RowsLeft(), 0u);
  }
};

TEST_F(DropperTest, ThePlaceWhereItGoesOnIsBehindWhatIsGone) {
  Drop();
  EXPECT_LE(rows_passed, 3 * kRows);
}

TEST_F(DropperTest, RowsThatCouldNotBeErasedAreFoundInTheEnd) {
  TickAfter(Millis(10));
  Commit(absl::UnavailableError("the disk refuses"));
  Step(StoreHealth{absl::OkStatus()});
  EXPECT_EQ(RowsLeft(), kRows);
  Drop();
  EXPECT_LE(rows_passed, 4 * kRows);
}

}  // namespace
}  // namespace gyre
