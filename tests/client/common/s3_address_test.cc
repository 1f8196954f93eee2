// Addresses of S3 are taken literally, and URLs are in the form that is signed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/common/s3/address.h"

namespace gyre::backup::s3 {
namespace {

TEST(S3Address, APrefixIsEmptyOrEndsWithOneSlash) {
  const std::map<std::string, std::string> prefixes = {{"s3://b", ""},
                                                       {"S3://b/", ""},
                                                       {"s3://b/p", "p/"},
                                                       {"s3://b/p//", "p/"},
                                                       {"s3://b/a b/ü+%20", "a b/ü+%20/"}};
  for (const auto& [url, prefix] : prefixes) {
    const auto location = ParseLocation(url);
    ASSERT_TRUE(location.ok()) << url;
    EXPECT_EQ(location->bucket, "b");
    EXPECT_EQ(location->prefix, prefix);
  }
}

TEST(S3Address, AMalformedOneIsRefusedAndNotRepeated) {
  for (const char* url : {"", "s3:/b", "s3://", "s3:///p", "s3://a b", "s3://..", "s3://b//p", "s3://b/p/..",
                          "s3://b/p\r", "s3://id:hush/hush@b"}) {
    const absl::Status status = ParseLocation(url).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << url;
    EXPECT_THAT(status.ToString(), testing::Not(testing::HasSubstr("hush")));
  }
  EXPECT_FALSE(ParseLocation("s3://b/" + std::string(900, 'p')).ok());
}

TEST(S3Address, ByDefaultOnlyAmazonHasTheBucketInTheHostName) {
  EXPECT_EQ(BucketUrl("http://127.0.0.1:9000", "r", "b"), "http://127.0.0.1:9000/b");
  EXPECT_EQ(BucketUrl("", "eu-west-1", "b"), "https://b.s3.eu-west-1.amazonaws.com");
  EXPECT_EQ(BucketUrl("", "eu-west-1", "a.b"), "https://s3.eu-west-1.amazonaws.com/a.b");
  EXPECT_EQ(BucketUrl("", "cn-north-1", "b"), "https://b.s3.cn-north-1.amazonaws.com.cn");
}

TEST(S3Address, TheAddressingStyleCanBeChosen) {
  EXPECT_EQ(BucketUrl("https://host:9000", "r", "b", Addressing::kVirtual), "https://b.host:9000");
  EXPECT_EQ(BucketUrl("", "r", "b", Addressing::kPath), "https://s3.r.amazonaws.com/b");
}

TEST(S3Address, AQueryIsSortedAndEncoded) {
  EXPECT_EQ(PathAndQuery("a b/ü+~"), "/a%20b/%C3%BC%2B~");
  EXPECT_EQ(PathAndQuery("", {{"prefix", "a b/"}, {"continuation-token", "x+="}}),
            "/?continuation-token=x%2B%3D&prefix=a%20b%2F");
}

}  // namespace
}  // namespace gyre::backup::s3
