// What a node says while its disk takes no writes, and what clients hear of it.
#include "server/write_refusal.h"

#include <gtest/gtest.h>

#include "server/core/coordinator/acks.h"

namespace gyre {
namespace {

constexpr NodeId kFull{0xf};

ClusterState::Known Known() {
  NodeInfoValue full{.id = kFull};
  full.facts.refuses_writes = "the disk is full";
  return {{NodeId{1}, {.id = NodeId{1}}}, {kFull, full}};
}

Outbox::Reply ReplyOf(absl::Status status, Operation operation = Operation::kPut) {
  return {.ticket = {1}, .result = {.status = std::move(status)}, .operation = operation};
}

std::string Told(Outbox::Reply reply) {
  NameWhoRefuses(Known(), reply);
  return std::string(reply.result.status.message());
}

TEST(NameWhoRefuses, NamesThreeOfManyNodesAlsoForAnAdd) {
  ClusterState::Known known;
  for (uint64_t node = 1; node <= 300; ++node) known[NodeId{node}].facts.refuses_writes = "full";
  Outbox::Reply reply = ReplyOf(absl::UnknownError("lost"), Operation::kAdd);
  NameWhoRefuses(known, reply);
  EXPECT_EQ(std::ranges::count(reply.result.status.message(), ';'), 3);
}

TEST(RefusalOf, IsPrintableAndShort) {
  EXPECT_EQ(RefusalOf(absl::OkStatus()), "");
  EXPECT_EQ(RefusalOf(absl::UnavailableError("/mnt/\xff\n: it is full")), "/mnt/??: it is full");
  const std::string text =
      RefusalOf(absl::UnavailableError("the disk of " + std::string(4096, 'x') + ": full"));
  EXPECT_EQ(text.size(), NodeInfoValue::kTextBytesMax);
  EXPECT_TRUE(text.starts_with("the disk of x")) << text;
  EXPECT_TRUE(text.ends_with("x: full")) << text;
}

TEST(NameWhoRefuses, OnlyWhereAWriteFailedForItsReplicas) {
  const std::string named = "0 of 3; node 000000000000000f refuses writes: the disk is full";
  EXPECT_EQ(Told(ReplyOf(absl::UnknownError("0 of 3"))), named);
  EXPECT_EQ(Told(ReplyOf(absl::UnavailableError("0 of 3"), Operation::kDelete)), named);
  EXPECT_EQ(Told(ReplyOf(absl::UnavailableError(named))), named);
  EXPECT_EQ(Told(ReplyOf(absl::UnavailableError("0 of 3"), Operation::kGet)), "0 of 3");
  EXPECT_EQ(Told(ReplyOf(absl::InvalidArgumentError("the key is empty"))), "the key is empty");
  EXPECT_EQ(Told(ReplyOf(absl::OkStatus())), "");
}

TEST(NameWhoRefuses, KeepsWhatElseTheFailureCarries) {
  Outbox::Reply reply = ReplyOf(WithAcks(absl::UnknownError("1 of 3"), {1, 3}));
  NameWhoRefuses(Known(), reply);
  EXPECT_EQ(reply.result.status.code(), absl::StatusCode::kUnknown);
  ASSERT_TRUE(AcksOf(reply.result.status));
  EXPECT_EQ(AcksOf(reply.result.status)->got, 1);
}

}  // namespace
}  // namespace gyre
