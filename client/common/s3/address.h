// Addresses: s3://BUCKET/PREFIX as the user writes it, and the URLs that requests go to.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <map>
#include <string>

namespace gyre::backup::s3 {

struct Location {
  std::string bucket;
  std::string prefix;  // empty, or ends with '/'
};

// The prefix is taken literally, as the AWS command line does: "%20" is three characters.
// INVALID_ARGUMENT does not repeat the URL, because people put keys into URLs.
absl::StatusOr<Location> ParseLocation(const std::string& url);

// Whether a part after a '/' is "." or "..". libcurl resolves those, and so would reach another object.
bool HasDotPart(const std::string& path);

// Whether `text` can be a region, which becomes part of a host name.
bool IsRegion(const std::string& text);

// Where a URL has the bucket. kAuto: in the host name at Amazon, and in the path elsewhere.
enum class Addressing : uint8_t { kAuto, kPath, kVirtual };

// Has no '/' at its end. An empty `endpoint` means Amazon's.
std::string BucketUrl(const std::string& endpoint, const std::string& region, const std::string& bucket,
                      Addressing addressing = Addressing::kAuto);

// What follows the bucket's URL. It is sorted and encoded as Signature Version 4 demands.
std::string PathAndQuery(const std::string& key, const std::map<std::string, std::string>& query = {});

}  // namespace gyre::backup::s3
