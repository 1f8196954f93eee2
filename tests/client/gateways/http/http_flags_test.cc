// Where gyre-http listens.
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "client/gateways/http/flags.h"

namespace gyre::http {
namespace {

std::string AddressOf(const std::vector<std::string>& arguments) {
  const Flags flags = ParseFlags(arguments).value();
  return flags.unix_socket.empty() ? flags.host + ":" + std::to_string(flags.port) : flags.unix_socket;
}

TEST(HttpFlags, WithACertificateItListensOnTcpOnlyIfAsked) {
  EXPECT_EQ(AddressOf({}), "127.0.0.1:7480");
  EXPECT_EQ(AddressOf({"--ca=a", "--cert=c", "--key=k"}), "/run/gyre-http/socket");
  EXPECT_EQ(AddressOf({"--ca=a", "--cert=c", "--key=k", "--listen=127.0.0.1:7480"}), "127.0.0.1:7480");
  EXPECT_EQ(AddressOf({"--ca=a", "--cert=c", "--key=k", "--listen=unix:/a"}), "/a");
}

}  // namespace
}  // namespace gyre::http
