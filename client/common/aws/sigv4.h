// AWS Signature Version 4, for signing S3 requests and verifying DynamoDB requests. Threads: any.
#pragma once

#include <string>
#include <string_view>

namespace gyre::aws {

inline constexpr std::string_view kAlgorithm = "AWS4-HMAC-SHA256";

// Everything that a signature covers, already in canonical form.
struct SignedParts {
  std::string_view method;
  std::string_view path;
  std::string_view query;
  std::string headers;            // a line "name:value\n" for each of `header_names`
  std::string_view header_names;  // in lower case, sorted, and separated by ';'
  std::string body_sha256;        // in hexadecimal
  std::string_view time;          // the value of X-Amz-Date
  std::string_view scope;         // DAY/REGION/SERVICE/aws4_request
};

// 64 hexadecimal digits.
std::string Signature(const SignedParts& parts, std::string_view secret);

// The value of the Authorization header.
std::string Authorization(const SignedParts& parts, std::string_view access_key, std::string_view secret);

}  // namespace gyre::aws
