// Compares origins, and words the permission.
#include "client/gateways/dynamodb/http/cors.h"

#include <algorithm>

#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {

bool IsOrigin(std::string_view text) {
  const size_t scheme = text.find("://");
  if (scheme == 0 || scheme == text.npos) return text == "*";
  const std::string_view host = text.substr(scheme + 3);
  return !host.empty() && host.find_first_of("/*?#") == host.npos &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

std::string CorsHeaders(std::span<const std::string> origins, const HttpRequest& request) {
  const std::string_view origin = request.Header("origin");
  const auto listed =
      std::ranges::find_if(origins, [&](const std::string& each) { return each == origin || each == "*"; });
  if (origin.empty() || listed == origins.end()) return {};
  const std::string allowed = Join("Access-Control-Allow-Origin: ", *listed, "\r\nVary: Origin\r\n");
  if (request.method != "OPTIONS")
    return allowed + "Access-Control-Expose-Headers: x-amzn-RequestId, x-amz-crc32, Date\r\n";
  return Join(allowed, "Access-Control-Allow-Methods: POST\r\nAccess-Control-Max-Age: 600\r\n",
              "Access-Control-Allow-Headers: ", request.Header("access-control-request-headers"), "\r\n");
}

}  // namespace gyre::dynamodb
