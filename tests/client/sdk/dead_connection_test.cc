// A connection that dies without a reset. The test waits half a minute for a keepalive ping to time out.
#include <gtest/gtest.h>

#include "gyre/client.h"
#include "tests/client/sdk/fake_kv.h"
#include "tests/client/sdk/loopback_relay.h"

namespace gyre {
namespace {

TEST(DeadConnection, TheClientReconnects) {
  FakeKv node(Echo);
  LoopbackRelay firewall(node.address());
  Client client = *Client::Connect({.endpoints = {firewall.address()}, .timeout = std::chrono::minutes(2)});
  ASSERT_EQ(client.Get("cart").status(), absl::OkStatus());
  firewall.ForgetConnections();
  EXPECT_EQ(client.Get("cart").status(), absl::OkStatus());
  EXPECT_EQ(node.sessions(), 2);
}

}  // namespace
}  // namespace gyre
