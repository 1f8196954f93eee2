// The SDK and its AdminClient send nothing to a node that is older than the previous release.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "gyre/admin.h"
#include "gyre/client.h"
#include "ring/features.h"
#include "tests/client/sdk/fake_kv.h"

namespace gyre {
namespace {

struct SupportedNode : testing::Test {
  SupportedNode() {
    Runs(too_old, feature::kServing.since - 1);
    Runs(previous, feature::kServing.since);
  }
  static void Runs(FakeKv& node, ReleaseLevel level) {
    v1::Topology topology;
    topology.set_answered_by("0000000000000001");
    topology.set_now_ms(level);
    AddNode(topology, topology.answered_by(), node.address(), 0);
    topology.mutable_nodes(0)->mutable_facts()->set_version(FirstVersionAt(level));
    node.SetTopology(topology);
  }
  absl::Status Refusal() const {
    return absl::FailedPreconditionError(WhyHeldBack(feature::kServing, "node " + too_old.address(),
                                                     FirstVersionAt(feature::kServing.since - 1)));
  }

  FakeKv too_old{Echo};
  FakeKv previous{Echo};
  const std::chrono::minutes timeout{1};
};

TEST_F(SupportedNode, AClientSendsNoCallToANodeThatIsTooOld) {
  Client client = *Client::Connect({.endpoints = {too_old.address()}, .timeout = timeout});
  const absl::Status put = client.Put("lock", "mine", {.if_absent = true}).status();
  EXPECT_EQ(put.code(), Refusal().code());
  EXPECT_THAT(std::string(put.message()), testing::HasSubstr(std::string(Refusal().message())));
  EXPECT_THAT(too_old.batch_sizes(), testing::IsEmpty());
}

TEST_F(SupportedNode, AClientGoesOnToAnotherEndpoint) {
  for (const auto& endpoints : {std::vector{too_old.address(), previous.address()},
                                std::vector{previous.address(), too_old.address()}}) {
    Client client = *Client::Connect({.endpoints = endpoints, .timeout = timeout});
    EXPECT_EQ(client.Put("cart", "milk").status(), absl::OkStatus());
  }
  EXPECT_THAT(too_old.batch_sizes(), testing::IsEmpty());
}

TEST_F(SupportedNode, AnAdminClientReportsItRatherThanAnEndpointThatIsDown) {
  previous.Stop();
  const absl::Status asked =
      AdminClient({too_old.address(), previous.address()}, timeout, {}).NowMs().status();
  EXPECT_EQ(asked.code(), Refusal().code());
  EXPECT_EQ(asked.message(), Refusal().message());
}

TEST_F(SupportedNode, AnAdminClientGoesOnToAnotherEndpoint) {
  EXPECT_EQ(AdminClient({too_old.address(), previous.address()}, timeout, {}).NowMs().value(),
            feature::kServing.since);
}

}  // namespace
}  // namespace gyre
