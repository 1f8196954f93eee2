// What ends soon is told once a day, and not before.
#include "server/security/expiry_reminder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace gyre {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

constexpr int64_t kDay = ExpiryReminder::kDayS;
constexpr int64_t kEnd = 1'800'000'000;  // 2027-01-15T08:00:00Z

CertificateFacts Ending(int64_t certificate_s, int64_t authority_s) {
  return {.expires_s = std::min(certificate_s, authority_s), .authority_expires_s = authority_s, .uris = {}};
}

class ExpiryReminderTest : public testing::Test {
 protected:
  ExpiryReminder reminder{{.ca = "ca.pem", .certificate = "node.pem", .key = "node-key.pem"}};
};

TEST_F(ExpiryReminderTest, ACertificateIsToldOfOnceADayFromThirtyDaysBefore) {
  const CertificateFacts facts = Ending(kEnd, kEnd + 1000 * kDay);
  EXPECT_THAT(reminder.Due(facts, kEnd - 30 * kDay - 1), IsEmpty());
  EXPECT_THAT(reminder.Due(facts, kEnd - 30 * kDay),
              ElementsAre("the certificate node.pem expires in 30 days, at 2027-01-15T08:00:00Z: from then "
                          "on nobody can connect to this node. Replace the certificate and its key; with the "
                          "Helm chart, kubectl rollout restart does that"));
  EXPECT_THAT(reminder.Due(facts, kEnd - 29 * kDay - 1), IsEmpty());
  EXPECT_THAT(reminder.Due(facts, kEnd - 29 * kDay), ElementsAre(HasSubstr("in 29 days")));
  EXPECT_THAT(reminder.Due(facts, kEnd + 1),
              ElementsAre(HasSubstr("node.pem expired at 2027-01-15T08:00:00Z")));
}

TEST_F(ExpiryReminderTest, AnotherThatEndsSoonIsToldOfAtOnce) {
  EXPECT_THAT(reminder.Due(Ending(kEnd, kEnd + 1000 * kDay), kEnd - kDay), SizeIs(1));
  EXPECT_THAT(reminder.Due(Ending(kEnd + 5 * kDay, kEnd + 1000 * kDay), kEnd - kDay),
              ElementsAre(HasSubstr("in 6 days")));
  EXPECT_THAT(reminder.Due(Ending(kEnd + 365 * kDay, kEnd + 1000 * kDay), kEnd - kDay), IsEmpty());
}

TEST_F(ExpiryReminderTest, SoIsTheAuthority) {
  EXPECT_THAT(reminder.Due(Ending(kEnd + 300 * kDay, kEnd), kEnd - 10 * kDay),
              ElementsAre(HasSubstr("the authority in ca.pem expires in 10 days")));
  EXPECT_THAT(reminder.Due(Ending(kEnd - kDay, kEnd), kEnd - 10 * kDay),
              ElementsAre(HasSubstr("ca.pem"), HasSubstr("node.pem expires in 9 days")));
}

}  // namespace
}  // namespace gyre
