// Which thread runs a job, and in which order.
#include "server/lane/courier.h"

#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>
#include <string>

namespace gyre {
namespace {

TEST(Courier, ASmallJobRunsAtOnceUnlessItWouldOvertake) {
  std::string done;
  absl::Notification go;
  Courier courier;
  courier.Run(1, [&] { done += 'a'; });
  courier.Run(Courier::kWorthAWakeUp, [&] {
    go.WaitForNotification();
    done += 'b';
  });
  courier.Run(1, [&] { done += 'c'; });
  EXPECT_EQ(done, "a");
  go.Notify();
  courier.Stop();
  EXPECT_EQ(done, "abc");
}

}  // namespace
}  // namespace gyre
