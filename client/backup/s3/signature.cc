// The canonical request and its signature; the HMAC is OpenSSL's.
#include "client/backup/s3/signature.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>
#include <openssl/hmac.h>

#include "storage/format/sha256.h"

namespace gyre::backup::s3 {
namespace {

constexpr char kAlgorithm[] = "AWS4-HMAC-SHA256";

std::string Hmac(const std::string& key, absl::string_view text) {
  std::string mac(kSha256Bytes, '\0');
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(),
       reinterpret_cast<unsigned char*>(mac.data()), nullptr);
  return mac;
}

}  // namespace

Headers Sign(const std::string& method, const std::string& url, Headers headers, const Settings& settings,
             absl::Time now) {
  const size_t host_at = url.find("//") + 2;
  const size_t path_at = url.find('/', host_at);
  const std::pair<std::string, std::string> target = absl::StrSplit(url.substr(path_at), '?');
  const auto& [path, query] = target;
  const std::string time = absl::FormatTime("%Y%m%dT%H%M%SZ", now, absl::UTCTimeZone());
  headers["host"] = url.substr(host_at, path_at - host_at);
  headers["x-amz-date"] = time;
  if (!settings.keys.token.empty()) headers["x-amz-security-token"] = settings.keys.token;

  std::string canonical = absl::StrCat(method, "\n", path, "\n", query, "\n");
  std::string names;
  for (const auto& [name, value] : headers) {
    absl::StrAppend(&canonical, name, ":", value, "\n");
    absl::StrAppend(&names, names.empty() ? "" : ";", name);
  }
  absl::StrAppend(&canonical, "\n", names, "\n", headers.at("x-amz-content-sha256"));

  const std::string scope =
      absl::StrCat(time.substr(0, time.find('T')), "/", settings.region, "/s3/aws4_request");
  std::string key = "AWS4" + settings.keys.secret;
  for (const absl::string_view part : absl::StrSplit(scope, '/')) key = Hmac(key, part);
  const std::string signature =
      Hmac(key, absl::StrCat(kAlgorithm, "\n", time, "\n", scope, "\n", Sha256Hex(canonical)));
  headers["authorization"] = absl::StrCat(kAlgorithm, " Credential=", settings.keys.id, "/", scope,
                                          ", SignedHeaders=", names, ", Signature=", ToHexDigits(signature));
  return headers;
}

}  // namespace gyre::backup::s3
