// Parses s3:// addresses, and composes the URLs of requests.
#include "client/common/s3/address.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_replace.h>
#include <algorithm>
#include <curl/curl.h>
#include <memory>
#include <string_view>

namespace gyre::backup::s3 {
namespace {

constexpr size_t kBucketBytesMax = 255;
constexpr size_t kRegionBytesMax = 63;
constexpr size_t kPrefixBytesMax = 800;  // a key has at most 1,024, and our names need the rest

bool IsAlnumOr(char c, std::string_view others) { return absl::ascii_isalnum(c) || others.contains(c); }

bool IsWord(std::string_view text, std::string_view punctuation, size_t bytes_max) {
  return !text.empty() && text.size() <= bytes_max && absl::ascii_isalnum(text.front()) &&
         std::ranges::all_of(text, [&](char c) { return IsAlnumOr(c, punctuation); });
}

std::string PercentEncode(const std::string& text) {
  const std::unique_ptr<char, void (*)(void*)> encoded(
      curl_easy_escape(nullptr, text.c_str(), static_cast<int>(text.size())), curl_free);
  return encoded.get();
}

absl::Status BadLocation(const std::string& why) {
  return absl::InvalidArgumentError("the S3 address " + why +
                                    "; write it as s3://BUCKET or s3://BUCKET/PREFIX");
}

}  // namespace

absl::StatusOr<Location> ParseLocation(const std::string& url) {
  constexpr absl::string_view kScheme = "s3://";
  if (!absl::StartsWithIgnoreCase(url, kScheme)) return BadLocation("does not begin with s3://");
  std::string rest = url.substr(kScheme.size());
  while (rest.ends_with('/')) rest.pop_back();
  rest += '/';
  const size_t slash = rest.find('/');
  Location location = {.bucket = rest.substr(0, slash), .prefix = rest.substr(slash + 1)};

  if (location.bucket.find_first_of(":@") != std::string::npos) {
    return BadLocation(
        "holds a port or keys, which belong in AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and "
        "AWS_SECRET_ACCESS_KEY");
  }
  if (!IsWord(location.bucket, ".-_", kBucketBytesMax)) {
    return BadLocation("needs a bucket name of letters, digits, '.', '-' and '_'");
  }
  if (location.prefix.size() > kPrefixBytesMax) {
    return BadLocation("has a prefix of more than " + std::to_string(kPrefixBytesMax) + " bytes");
  }
  if (std::ranges::any_of(rest, absl::ascii_iscntrl)) return BadLocation("holds a control character");
  // Services and proxies disagree on which object such a path names.
  if (absl::StrContains(rest, "//") || HasDotPart(rest)) {
    return BadLocation("has a part that is empty, '.' or '..'");
  }
  return location;
}

bool HasDotPart(const std::string& path) {
  return absl::StrContains(path + "/", "/./") || absl::StrContains(path + "/", "/../");
}

bool IsRegion(const std::string& text) { return IsWord(text, "-_", kRegionBytesMax); }

std::string BucketUrl(const std::string& endpoint, const std::string& region, const std::string& bucket,
                      Addressing addressing) {
  std::string url = endpoint;
  if (url.empty())
    url = "https://s3." + region + (region.starts_with("cn-") ? ".amazonaws.com.cn" : ".amazonaws.com");
  // Amazon's certificate covers one label before the host, and some old bucket names are no labels.
  const bool is_label = bucket.find_first_of("._") == bucket.npos && absl::AsciiStrToLower(bucket) == bucket;
  const bool in_host =
      endpoint.empty() ? is_label && addressing != Addressing::kPath : addressing == Addressing::kVirtual;
  return in_host ? url.insert(url.find("//") + 2, bucket + ".") : url + "/" + bucket;
}

std::string PathAndQuery(const std::string& key, const std::map<std::string, std::string>& query) {
  std::string text = "/" + absl::StrReplaceAll(PercentEncode(key), {{"%2F", "/"}});
  char separator = '?';
  for (const auto& [name, value] : query) {
    text += separator + name + "=" + PercentEncode(value);
    separator = '&';
  }
  return text;
}

}  // namespace gyre::backup::s3
