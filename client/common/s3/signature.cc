// Puts an S3 request into canonical form.
#include "client/common/s3/signature.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>
#include <utility>

#include "client/common/aws/sigv4.h"

namespace gyre::backup::s3 {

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

  std::string lines;
  std::string names;
  for (const auto& [name, value] : headers) {
    absl::StrAppend(&lines, name, ":", value, "\n");
    absl::StrAppend(&names, names.empty() ? "" : ";", name);
  }

  const std::string scope =
      absl::StrCat(time.substr(0, time.find('T')), "/", settings.region, "/s3/aws4_request");
  const aws::SignedParts parts = {.method = method,
                                  .path = path,
                                  .query = query,
                                  .headers = std::move(lines),
                                  .header_names = names,
                                  .body_sha256 = headers.at("x-amz-content-sha256"),
                                  .time = time,
                                  .scope = scope};
  headers["authorization"] = aws::Authorization(parts, settings.keys.id, settings.keys.secret);
  return headers;
}

}  // namespace gyre::backup::s3
