// What the replies of S3 are taken to mean.
#include <gtest/gtest.h>

#include "client/common/s3/failure.h"
#include "client/common/s3/replies.h"
#include "client/common/s3/rules.h"

namespace gyre::backup::s3 {
namespace {

std::string ListingWith(const std::string& more) {
  return "<ListBucketResult><Contents><Key>a+%2B&amp;%4</Key><Size>7</Size>"
         "<LastModified>1970-01-01T00:00:01.500Z</LastModified></Contents>" +
         more + "</ListBucketResult>";
}

Reply ErrorReply(int status, const std::string& code, const std::string& more = "") {
  return {.status = status, .body = "<Error><Code>" + code + "</Code>" + more + "</Error>"};
}

TEST(S3Replies, KeysAreDecodedOnlyIfTheServiceHasEncodedThem) {
  const ObjectInfo object = ParseListPage(ListingWith("")).value().objects.at(0);
  EXPECT_EQ(object.name, "a+%2B&%4");
  EXPECT_EQ(object.bytes, 7u);
  EXPECT_EQ(object.written, absl::FromUnixMillis(1500));
  EXPECT_EQ(ParseListPage(ListingWith("<EncodingType>url</EncodingType>")).value().objects.at(0).name,
            "a +&%4");
}

TEST(S3Replies, APartOfAListingIsRefused) {
  const std::string whole = ListingWith("");
  for (size_t bytes = 0; bytes < whole.size(); ++bytes)
    EXPECT_FALSE(ParseListPage(whole.substr(0, bytes))) << bytes;
  EXPECT_FALSE(ParseListPage(ListingWith("<IsTruncated>true</IsTruncated>")));
  EXPECT_FALSE(ParseListPage(ListingWith("<Contents><Key>k</Key></Contents>")));
  EXPECT_FALSE(ParseListPage("<html/>"));
}

TEST(S3Replies, ARangeIsShortOnlyWhereTheObjectEnds) {
  EXPECT_TRUE(HoldsRange({.body = "ab", .content_range = "bytes 1-2/9"}, 1, 2));
  EXPECT_TRUE(HoldsRange({.body = "ab", .content_range = "bytes 1-2/3"}, 1, 100));
  EXPECT_FALSE(HoldsRange({.body = "ab", .content_range = "bytes 1-2/9"}, 1, 100));
  EXPECT_FALSE(HoldsRange({.body = "ab", .content_range = "bytes 0-1/9"}, 1, 2));
  EXPECT_FALSE(HoldsRange({.body = "ab"}, 1, 2));
}

TEST(S3Replies, TheErrorCodeDecidesBeforeTheStatus) {
  using enum absl::StatusCode;
  const std::tuple<int, const char*, absl::StatusCode> rows[] = {
      {404, "NoSuchKey", kNotFound},
      {404, "NoSuchBucket", kFailedPrecondition},
      {404, "", kFailedPrecondition},
      {403, "AccessDenied", kPermissionDenied},
      {403, "RequestTimeTooSkewed", kFailedPrecondition},
      {403, "InvalidObjectState", kDataLoss},
      {200, "InternalError", kUnavailable},
      {400, "ThrottlingException", kUnavailable},
      {400, "KMS.ThrottlingException", kUnavailable},
      {403, "QuotaExceeded", kResourceExhausted},
      {400, "XMinioAdminBucketQuotaExceeded", kResourceExhausted},
      {400, "RequestTimeout", kUnavailable},
      {429, "", kUnavailable},
      {500, "InternalError", kUnavailable},
      {501, "NotImplemented", kFailedPrecondition},
      {507, "", kResourceExhausted}};
  for (const auto& [status, name, code] : rows)
    EXPECT_EQ(Diagnose(ErrorReply(status, name), {}).code, code) << status << name;
}

TEST(S3Replies, OnlyRulesThatMakeTheObjectUnreadableCount) {
  const auto days = [](const std::string& rule, const std::string& status = "Enabled") {
    const absl::Time end = EndByRules(ParseRules("<LifecycleConfiguration><Rule><Status>" + status +
                                                 "</Status>" + rule + "</Rule></LifecycleConfiguration>"),
                                      {.name = "shop/packs/1", .bytes = 100, .written = absl::UnixEpoch()});
    return end == absl::InfiniteFuture() ? -1 : (end - absl::UnixEpoch()) / absl::Hours(24);
  };
  const std::string month = "<Expiration><Days>30</Days></Expiration>";
  const std::pair<std::string, int> rows[] = {
      {month + "<Filter/>", 30},
      {month + "<Prefix>logs/</Prefix>", -1},
      {month + "<Prefix/><Filter><Prefix>logs/</Prefix></Filter>", -1},
      {month +
           "<Filter><And><Prefix>sh</Prefix><ObjectSizeGreaterThan>99</ObjectSizeGreaterThan></And></Filter>",
       30},
      {month + "<Filter><ObjectSizeGreaterThan>100</ObjectSizeGreaterThan></Filter>", -1},
      {month + "<Filter><ObjectSizeLessThan>100</ObjectSizeLessThan></Filter>", -1},
      {month + "<Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter>", -1},
      {month + "<Transition><Days>9</Days><StorageClass>GLACIER_IR</StorageClass></Transition>", 30},
      {month + "<Transition><Days>0</Days><StorageClass>DEEP_ARCHIVE</StorageClass></Transition>", 0},
      {"<Expiration><Date>1970-01-05T00:00:00Z</Date></Expiration>", 4},
      {"<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>", -1},
      {"<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>", -1}};
  for (const auto& [rule, expected] : rows) EXPECT_EQ(days(rule), expected) << rule;
  EXPECT_EQ(days(month, "Disabled"), -1);
}

TEST(S3Replies, AHeaderMayHaveTheExpiry) {
  EXPECT_EQ(EndByHeader(R"(rule-id="a", expiry-date="Fri, 02 Jan 1970 00:00:00 GMT")"),
            absl::FromUnixSeconds(86400));
  EXPECT_EQ(EndByHeader("NotImplemented"), absl::InfiniteFuture());
}

TEST(S3Replies, AnInternalErrorCanBeAFullDisk) {
  const Reply reply = ErrorReply(500, "InternalError", "<Message>write: no space left on device</Message>");
  EXPECT_EQ(Diagnose(reply, {}).code, absl::StatusCode::kResourceExhausted);
}

TEST(S3Replies, OnlyAWellFormedRegionIsFollowed) {
  EXPECT_EQ(Diagnose({.status = 301, .bucket_region = "eu-west-1"}, {}).region, "eu-west-1");
  EXPECT_EQ(Diagnose(ErrorReply(400, "AuthorizationHeaderMalformed", "<Region>r</Region>"), {}).region, "r");
  EXPECT_EQ(Diagnose({.status = 301, .bucket_region = "other.host/"}, {}).region, "");
}

TEST(S3Replies, EchoedKeysAreNotShown) {
  const Keys keys = {.id = "hush1", .secret = "hush2", .token = "hush3", .file = ""};
  for (const std::string& key : {keys.id, keys.secret, keys.token}) {
    const Reply reply = ErrorReply(403, "Bad" + key, "<Message>" + key + "</Message>");
    EXPECT_EQ(Diagnose(reply, keys).text.find("hush"), std::string::npos);
  }
}

}  // namespace
}  // namespace gyre::backup::s3
