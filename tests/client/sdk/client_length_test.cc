// Requests that are too long for a message: a definite answer, and nothing happens to other calls.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "gyre/client.h"
#include "tests/client/sdk/fake_kv.h"

namespace gyre {
namespace {

using absl::StatusCode;

TEST(Length, WhatNoMessageHoldsIsRefusedBeforeItIsSent) {
  constexpr size_t kLongest = (16 << 20) - 4096 - 64 - std::string_view("defaultk").size();
  FakeKv node(Echo, 16 << 20);
  auto client = Client::Connect({.endpoints = {node.address()}});
  const std::string longest(kLongest, 'v');
  EXPECT_TRUE(client->Put("k", longest).ok());
  EXPECT_TRUE(client->Delete("k", {.context = longest}).ok());

  const std::string longer = longest + "v";
  const absl::Status refused = client->Put("k", longer).status();
  EXPECT_EQ(refused.code(), StatusCode::kInvalidArgument) << refused;
  EXPECT_THAT(std::string(refused.message()), testing::HasSubstr("16773121 bytes"));
  EXPECT_THAT(std::string(refused.message()), testing::HasSubstr("the limit is 16773120"));
  auto hedged = Client::Connect({.endpoints = {node.address()}, .hedge_after = std::chrono::milliseconds(1)});
  for (const absl::Status& status :
       {client->Delete("k", {.context = longer}).status(), client->Delete(longer + "k").status(),
        client->Get(longer + "k").status(), hedged->Get(longer + "k").status(),
        client->Scan({.prefix = longer + "k"}, [](const ScanRow&) { return true; }),
        client->Update(longer + "k", [](const auto&) { return "v"; })}) {
    EXPECT_EQ(status, refused);
  }
  EXPECT_EQ(node.batch_sizes(), (std::vector<int>{1, 1}));
}

// A delete is not repeated, so that it tells best.
TEST(Length, WhatTheNodeRefusesAsTooLongHadNoEffect) {
  FakeKv node(Echo, 1 << 20);
  auto client = Client::Connect({.endpoints = {node.address()}});
  const std::string long_for_it(1 << 20, 'v');
  for (const absl::Status& status :
       {client->Put("k", long_for_it).status(), client->Delete("k", {.context = long_for_it}).status()}) {
    EXPECT_EQ(status.code(), StatusCode::kResourceExhausted) << status;
    EXPECT_THAT(std::string(status.message()), testing::HasSubstr("vs. 1048576"));
  }
  EXPECT_TRUE(client->Put("k", "v").ok());
}

}  // namespace
}  // namespace gyre
