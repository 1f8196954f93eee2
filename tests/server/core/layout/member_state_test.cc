// A member's state, for every combination of the lists that a node can be in.
#include <gtest/gtest.h>
#include <memory>
#include <vector>

#include "server/core/layout/layouts.h"

namespace gyre {
namespace {

constexpr NodeId kStayer{1};
constexpr NodeId kSubject{2};

// Where the layouts name kSubject.
struct Lists {
  bool in_view = false;
  bool moving = false;
  bool in_other = false;
  bool abort = false;
  bool removed = false;
  bool turned_back = false;
  bool dead = false;
};

Layouts LayoutsWith(const Lists& lists) {
  const auto subject_if = [](bool listed) { return listed ? std::vector{kSubject} : std::vector<NodeId>{}; };
  const auto view_of = [](bool has_subject) {
    static const std::shared_ptr<const View> with = *MakeView(FirstLayout({{kStayer}, {kSubject}}));
    static const std::shared_ptr<const View> without = *MakeView(FirstLayout({{kStayer}}));
    return std::make_shared<View>(has_subject ? *with : *without);
  };
  const std::shared_ptr<View> view = view_of(lists.in_view);
  view->layout.abort = lists.abort;
  view->layout.removed = subject_if(lists.removed);
  view->layout.given_up = subject_if(lists.dead);
  return {.view = view,
          .other = lists.moving ? view_of(lists.in_other) : nullptr,
          .turned_back = subject_if(lists.turned_back)};
}

MemberState StateWith(const Lists& lists) { return LayoutsWith(lists).StateOf(kSubject); }

TEST(MemberState, FollowsAJoinAndARemoval) {
  EXPECT_EQ(Layouts{}.StateOf(kSubject), MemberState::kNonMember);
  EXPECT_EQ(StateWith({}), MemberState::kNonMember);
  EXPECT_EQ(StateWith({.in_view = true, .moving = true}), MemberState::kJoining);
  EXPECT_EQ(StateWith({.in_view = true}), MemberState::kNormal);
  EXPECT_EQ(StateWith({.in_view = true, .moving = true, .in_other = true}), MemberState::kNormal);
  EXPECT_EQ(StateWith({.moving = true, .in_other = true, .removed = true}), MemberState::kLeaving);
  EXPECT_EQ(StateWith({.removed = true}), MemberState::kLeft);
  EXPECT_EQ(StateWith({.moving = true, .removed = true}), MemberState::kLeft) << "in a later rebalance";
}

TEST(MemberState, AnAbortTurnsBackNewcomersAndKeepsLeavers) {
  EXPECT_EQ(StateWith({.moving = true, .in_other = true, .abort = true}), MemberState::kJoinAborted);
  EXPECT_EQ(StateWith({.abort = true, .turned_back = true}), MemberState::kJoinAborted);
  EXPECT_EQ(StateWith({.abort = true}), MemberState::kNonMember) << "it has handed back its rows";
  EXPECT_EQ(StateWith({.in_view = true, .moving = true, .abort = true}), MemberState::kNormal);
}

TEST(MemberState, DeterminesEachQuestionAsTheListsDo) {
  int combinations = 0;
  for (unsigned bits = 0; bits < 128; ++bits) {
    const auto bit = [&](unsigned i) { return (bits >> i & 1U) != 0; };
    const Lists is = {bit(0), bit(1), bit(2), bit(3), bit(4), bit(5), bit(6)};
    if ((is.in_view && is.removed) || (is.in_other && !is.moving)) continue;
    ++combinations;
    SCOPED_TRACE(bits);
    const Layouts layouts = LayoutsWith(is);
    const bool member = is.in_view || is.in_other;
    EXPECT_EQ(layouts.Joins(kSubject), is.moving && !is.abort && is.in_view && !is.in_other);
    EXPECT_EQ(layouts.WasRemoved(kSubject), is.removed);
    EXPECT_EQ(layouts.IsOutsider(kSubject), !is.in_view && !is.removed);
    EXPECT_EQ(layouts.IsFormerMember(kSubject), !member && (is.removed || is.dead));
    EXPECT_EQ(layouts.MayLink(kSubject), !is.dead && (member || is.removed || is.turned_back));
    Lists alive = is;
    alive.dead = false;
    EXPECT_EQ(layouts.StateOf(kSubject), StateWith(alive));
  }
  EXPECT_EQ(combinations, 72);
}

}  // namespace
}  // namespace gyre
