// Cross-origin requests: a browser lets a web page call the front only if the front names that page's origin.
#pragma once

#include <span>
#include <string>

#include "client/gateways/base/message.h"

namespace gyre::dynamodb {

using gateway::HttpRequest;

// Whether it is "*", or SCHEME://HOST[:PORT] as browsers send it.
bool IsOrigin(std::string_view text);

// The header lines for the response to `request`. Empty unless it comes from one of `origins`.
std::string CorsHeaders(std::span<const std::string> origins, const HttpRequest& request);

}  // namespace gyre::dynamodb
