// What clients take for the address of a node.
#include "client/sdk/base/endpoint.h"

#include <gtest/gtest.h>

#include "gyre/admin.h"
#include "gyre/client.h"

namespace gyre {
namespace {

std::string Read(std::string_view text) {
  const auto read = ReadEndpoint(text);
  return read.ok() ? *read : std::string(read.status().message());
}

TEST(Endpoint, IsReadAsItWasMeant) {
  for (const char* same :
       {"a.example:1", "127.0.0.1:65535", "[::1]:7400", "unix:/run/gyre", "unix-abstract:gyre"})
    EXPECT_EQ(Read(same), same);
  EXPECT_EQ(Read(" a:1\t"), "a:1");
  EXPECT_EQ(Read("dns:///a:1"), "a:1");
  EXPECT_EQ(Read("ipv4:192.0.2.1:1"), "192.0.2.1:1");
  EXPECT_EQ(Read("ipv6:[::1]:1"), "[::1]:1");
}

TEST(Endpoint, WhatIsNoneIsToldHowToWriteIt) {
  const std::pair<const char*, const char*> texts[] = {
      {"http://h:1", "write h:1"},
      {"https://h:1/", "write h:1"},
      {"grpc://h", "write h:7400, or the port it has"},
      {"h:1/path", "write h:1"},
      {"h", "write h:7400, or the port it has"},
      {"h:", "a port is a number from 1 to 65535"},
      {"h:0", "a port is a number from 1 to 65535"},
      {"h:72936", "a port is a number from 1 to 65535"},
      {"[::1]", "write [::1]:7400, or the port it has"},
      {"::1", "an IPv6 address must be in brackets, as in [::1]:7400"},
      {"::1:7400", "an IPv6 address must be in brackets, as in [::1]:7400"},
      {"", "write it like 192.0.2.1:7400"},
      {":7400", "write it like 192.0.2.1:7400"},
      {"a b:1", "write it like 192.0.2.1:7400"},
  };
  for (const auto& [text, advice] : texts)
    EXPECT_EQ(Read(text), "endpoint \"" + std::string(text) + "\" is not HOST:PORT: " + advice);
  EXPECT_EQ(Read("a\n:1"), "endpoint \"a\\n:1\" is not HOST:PORT: write it like 192.0.2.1:7400");
}

TEST(Endpoint, ClientsRefuseTheSame) {
  const absl::Status wrong = ReadEndpoint("http://127.0.0.1:1").status();
  EXPECT_EQ(Client::Connect({.endpoints = {"127.0.0.1:1", "http://127.0.0.1:1"}}).status(), wrong);
  EXPECT_EQ(AdminClient({"127.0.0.1:1", "http://127.0.0.1:1"}, std::chrono::seconds(1), std::nullopt)
                .ClusterStatus()
                .status(),
            wrong);
  // The address of a node that the cluster does not know yet.
  EXPECT_TRUE(
      absl::IsUnavailable(AdminClient({""}, std::chrono::seconds(1), std::nullopt).ClusterStatus().status()));
}

}  // namespace
}  // namespace gyre
