// An id leads back to the owner that it was issued to, and to no other.
#include "server/core/message/request_router.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

TEST(RequestRouter, FindsTheOwnerOfEachIdThatItHasIssued) {
  constexpr OpId kFirstOp = 1001;
  RequestRouter router(kFirstOp);
  std::array<RequestOwner, OpSequence::kOwnersMax> owners;
  for (RequestOwner& owner : owners) {
    OpSequence ids = router.Register(owner, OpKind::kMovement);
    OpId last = OfKind(OpKind::kMovement, kFirstOp - 1);
    for (int i = 0; i < 40; ++i) {
      const OpId op = ids.Next();
      EXPECT_GT(op, std::exchange(last, op));
      EXPECT_EQ(KindOf(op), OpKind::kMovement);
      EXPECT_EQ(&router.OwnerOf(op), &owner);
    }
  }
}

TEST(RequestRouter, KeepsOtherIdsFromItsOwners) {
  RequestRouter router(0);
  RequestOwner owner;
  const OpId op = router.Register(owner, OpKind::kExchange).Next();
  for (const OpId other : {op + 1, OpId{0}, OfKind(OpKind::kHandoff, 0)})
    EXPECT_NE(&router.OwnerOf(other), &owner);
}

}  // namespace
}  // namespace gyre
