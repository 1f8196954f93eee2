// What the replies of S3 are taken to mean.
#include <gtest/gtest.h>

#include "client/backup/s3/failure.h"
#include "client/backup/s3/replies.h"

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
      {403, "InvalidObjectState", kFailedPrecondition},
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
