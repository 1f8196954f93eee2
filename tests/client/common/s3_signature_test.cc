// A request gets the signature that botocore gives it.
#include <gtest/gtest.h>

#include "client/common/s3/signature.h"

namespace gyre::backup::s3 {
namespace {

TEST(S3Signature, APlusInTheQueryIsSignedAsItIsSent) {
  Settings settings;
  settings.keys = {.id = "id", .secret = "secret", .token = "token", .file = ""};
  settings.region = "eu-west-1";
  const Headers headers = Sign("GET", "http://127.0.0.1:9000/b/a%20b?continuation-token=x%2B%3D&list-type=2",
                               {{"x-amz-content-sha256", "hash"}}, settings, absl::UnixEpoch());
  EXPECT_EQ(headers.at("authorization"),
            "AWS4-HMAC-SHA256 Credential=id/19700101/eu-west-1/s3/aws4_request, "
            "SignedHeaders=host;x-amz-content-sha256;x-amz-date;x-amz-security-token, "
            "Signature=f98aaf8be1ed2e4c95a260d3ae899aab2ca737e779b8367ae8fdbcf2cc2d2d25");
}

}  // namespace
}  // namespace gyre::backup::s3
