// The other replicas make the quorum of every write, while the coordinator's own disk falls behind.
#include <gmock/gmock.h>
#include <map>
#include <string>

#include "storage/format/failure_reason.h"
#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

TEST(SlowDisk, ACoordinatorRefusesLargeWritesBeforeTheyFillItsMemory) {
  ScriptedCluster c;
  c.Run(Seconds(6));
  c.Put(0, {.key = "cart", .value = "tea"});
  c.node(0).StallDiskUntil(c.now() + Seconds(1));
  const std::string value(size_t{1} << 20, 'v');
  std::map<absl::StatusCode, int> answers;
  absl::Status refusal;
  for (int i = 0; i < 200; ++i) {
    c.AskLater(0, PutCall{.key = KeyOf(i), .value = value}, [&](const CallResult& result) {
      ++answers[result.status.code()];
      if (!result.status.ok()) refusal = result.status;
    });
    c.Run(Millis(2));
  }
  EXPECT_EQ(c.Ask(0, PutCall{.key = "cart", .value = "milk"}).status, absl::OkStatus());
  c.Run(Seconds(2));
  EXPECT_THAT(answers, testing::ElementsAre(std::pair(absl::StatusCode::kOk, 128),
                                            std::pair(absl::StatusCode::kResourceExhausted, 72)));
  EXPECT_EQ(FailureReasonOf(refusal), FailureReason::kDiskFull);
  EXPECT_THAT(refusal.ToString(), testing::HasSubstr("cannot keep up with its writes; nothing was changed"));
}

}  // namespace
}  // namespace gyre::cases
