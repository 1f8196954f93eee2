// Calls wait for each other only while they would queue anyway.
#include "client/sdk/transport/congestion.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

struct CongestionTest : testing::Test {
  CongestionTest() { congestion.SetMembers(24); }
  void Answer(const Request& request, int ms) {
    for (int i = 0; i < 200; ++i) congestion.NoteAnswered(request, std::chrono::milliseconds(ms));
  }
  int64_t HoldMs(const Request& request, size_t in_flight = 1000, int allowed_ms = 5000) const {
    return congestion.HoldFor(request, in_flight, std::chrono::milliseconds(allowed_ms)) /
           std::chrono::milliseconds(1);
  }
  Congestion congestion;
};

TEST_F(CongestionTest, DistanceIsNoCongestion) {
  EXPECT_EQ(HoldMs(PutRequest{}), 0);
  Answer(GetRequest{}, 1);
  Answer(PutRequest{}, 60);
  EXPECT_EQ(HoldMs(PutRequest{}), 0);
  EXPECT_EQ(HoldMs(GetRequest{}), 0);
}

TEST_F(CongestionTest, TheHoldIsBoundedAndEndsWithTheQueues) {
  Answer(GetRequest{}, 1);
  Answer(GetRequest{}, 900);
  EXPECT_EQ(HoldMs(GetRequest{}), 100);
  EXPECT_EQ(HoldMs(GetRequest{}, 1000, 160), 10);
  EXPECT_EQ(HoldMs(GetRequest{}, 256), 0);
  congestion.SetMembers(8);
  EXPECT_EQ(HoldMs(GetRequest{}), 0);
  congestion.SetMembers(9);
  Answer(GetRequest{}, 4);
  EXPECT_EQ(HoldMs(GetRequest{}), 0);
}

}  // namespace
}  // namespace gyre
