// What is an address, for nodes and for clients.
#include "proto/support/input/host_port.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

TEST(HostPort, AddressesAreTakenApartOrRefused) {
  const auto parts = [](const char* address) {
    const auto result = ParseHostPort(address);
    return result.ok() ? result->host + " " + std::to_string(result->port) : "wrong";
  };
  EXPECT_EQ(parts("a.example:1"), "a.example 1");
  EXPECT_EQ(parts("[::1]:65535"), "::1 65535");
  for (const char* wrong : {"", "a", "a:", ":1", "a:0", "a:65536", "a:1x", "a:-1", "::1:5", "[]:1", "a b:1",
                            "[::1:5", "a\x1b:1", "a\r:1", "a\x7f:1"}) {
    EXPECT_EQ(parts(wrong), "wrong") << wrong;
  }
}

}  // namespace
}  // namespace gyre
