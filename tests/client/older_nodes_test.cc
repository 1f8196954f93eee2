// The frozen phrases, as release 0.5 sends them, and the values that stand for them.
#include "proto/older_nodes.h"

#include <gtest/gtest.h>

#include "gyre/client.h"
#include "tests/client/fake_kv.h"

namespace gyre {
namespace {

TEST(OlderNodes, ThePhrasesAreFrozen) {
  EXPECT_STREQ(frozen::kNoSecondReplica, "has no second replica to fill from");
  EXPECT_STREQ(frozen::kForeignContext, "another key or keyspace");
  EXPECT_STREQ(frozen::kTooFewMembers, "needs a member for each");
  EXPECT_STREQ(frozen::kPlanWithZones, "plan again with --zone");
  EXPECT_STREQ(frozen::kSetZones, "Set node.zone");
  EXPECT_STREQ(frozen::kClockBehind, "its clock is behind");
  EXPECT_STREQ(frozen::kCutInFuture, "it has confirmed a time in the future, because all clocks were ahead");
  EXPECT_STREQ(frozen::kJoinAborted, "its join was aborted");
  EXPECT_STREQ(frozen::kRelayFailed, "node ");
  EXPECT_STREQ(frozen::kNotRelayed, "this is node ");
}

TEST(OlderNodes, AReasonIsDerivedOnlyWithItsCodeAndIfNoneWasSent) {
  constexpr char kText[] =
      "the linearizable keyspace 't' needs a member for each of its 3 replicas, and would have 1";
  const absl::Status refusal = absl::FailedPreconditionError(kText);
  EXPECT_EQ(older_nodes::ReasonOf(refusal, v1::REASON_UNTOLD), v1::REASON_TOO_FEW_MEMBERS);
  EXPECT_EQ(older_nodes::ReasonOf(refusal, v1::REASON_NEEDS_ZONES), v1::REASON_NEEDS_ZONES);
  EXPECT_EQ(older_nodes::ReasonOf(absl::UnknownError(kText), v1::REASON_UNTOLD), v1::REASON_UNTOLD);
}

TEST(OlderNodes, AFailedRelayDiffersFromAFailedConnection) {
  EXPECT_TRUE(older_nodes::RelayFailed("node 0000000000000001 has no link with node 0000000000000002"));
  EXPECT_TRUE(older_nodes::RelayFailed("a watch through another node needs 0.5.0"));
  EXPECT_TRUE(older_nodes::CannotRelay("this is node 0000000000000001, and not 0000000000000002"));
  EXPECT_FALSE(older_nodes::RelayFailed("failed to connect to all addresses"));
  EXPECT_FALSE(older_nodes::CannotRelay("this node has not joined a cluster yet"));
}

TEST(OlderNodes, AFieldThatWasSentOverridesTheText) {
  v1::ClusterStatusReply status;
  status.set_formation_needs_zones(true);
  EXPECT_TRUE(older_nodes::FormationNeedsZones(status));

  v1::CutBlocker blocker;
  blocker.set_why("it has confirmed a time in the future, because all clocks were ahead; see the manual");
  EXPECT_EQ(older_nodes::KindOf(blocker), v1::CutBlocker::CUT_IN_FUTURE);
  blocker.set_why("its join was aborted, and it hands over what only it has");
  EXPECT_EQ(older_nodes::KindOf(blocker), v1::CutBlocker::JOIN_ABORTED);
  blocker.set_kind(v1::CutBlocker::ROUTINE);
  EXPECT_EQ(older_nodes::KindOf(blocker), v1::CutBlocker::ROUTINE);
}

// The result of a get after a put, at a node that refuses every remembered context with this error.
absl::StatusCode GetWithRefusedContext(const char* message, v1::Reason reason) {
  FakeKv node([&](const v1::SessionBatch& batch, v1::SessionReplies& replies) {
    const v1::SessionRequest& request = batch.requests(0);
    v1::SessionReply& reply = *replies.add_replies();
    reply.set_id(request.id());
    if (request.has_put()) {
      reply.mutable_put()->set_context("remembered");
    } else if (request.get().contexts().empty()) {
      reply.mutable_get();
    } else {
      reply.set_code(static_cast<uint32_t>(absl::StatusCode::kInvalidArgument));
      reply.set_message(message);
      reply.set_reason(reason);
    }
    return true;
  });
  Client client = *Client::Connect({.endpoints = {node.address()}, .read_your_writes = true});
  EXPECT_TRUE(client.Put("k", "v").ok());
  return client.Get("k").status().code();
}

TEST(OlderNodes, AGetDropsAForeignContextAtNodesOfEitherRelease) {
  EXPECT_EQ(GetWithRefusedContext("reworded", v1::REASON_FOREIGN_CONTEXT), absl::StatusCode::kOk);
  EXPECT_EQ(
      GetWithRefusedContext("The causal context was made for another key or keyspace", v1::REASON_UNTOLD),
      absl::StatusCode::kOk);
  EXPECT_EQ(GetWithRefusedContext("The causal context is garbled", v1::REASON_UNTOLD),
            absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace gyre
