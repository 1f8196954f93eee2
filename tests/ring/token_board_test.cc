// What is told of a token that is not placed or erased yet is what happens then.
#include "ring/balance/token_board.h"

#include <gtest/gtest.h>
#include <vector>

#include "ring/balance/balanced.h"
#include "tests/ring/balance.h"

namespace gyre {
namespace {

TEST(TokenBoard, ChangesWithoutATokenAreThoseOfErasingIt) {
  for (const Fleet& fleet : Fleets({2, 3, 5, 20})) {
    const std::vector<Member> members = BalancedTokens({}, MembersOf(fleet), 3);
    for (const size_t replicas : {1, 2, 3, 5}) {
      const TokenBoard board(members, replicas);
      for (size_t slot = 0; slot < board.size(); ++slot) {
        std::vector<Units> changes(members.size());
        for (const auto& [member, by] : board.ChangesWithout(slot)) changes[member] += by;
        TokenBoard without = board;
        without.Erase(slot);
        for (size_t i = 0; i < members.size(); ++i) {
          const auto member = static_cast<MemberIndex>(i);
          ASSERT_EQ(board.ShareOf(member) + changes[i], without.ShareOf(member))
              << slot << " of " << fleet.count;
        }
      }
    }
  }
}

}  // namespace
}  // namespace gyre
