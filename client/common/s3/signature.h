// Signs a request with AWS Signature Version 4.
//
// CURLOPT_AWS_SIGV4 will not do: libcurl 8.14, which Debian 13 has, signs "%2B" in a query as "%20". The
// service then refuses each listing whose prefix or continuation token holds a '+'.
#pragma once

#include <absl/time/time.h>
#include <map>
#include <string>

#include "client/common/s3/settings.h"

namespace gyre::backup::s3 {

using Headers = std::map<std::string, std::string>;  // names are in lower case

// Returns `headers` with the host, the date, the session token, and the authorization that covers them all.
// REQUIRES: `url` is BucketUrl followed by PathAndQuery, and `headers` has x-amz-content-sha256.
Headers Sign(const std::string& method, const std::string& url, Headers headers, const Settings& settings,
             absl::Time now);

}  // namespace gyre::backup::s3
