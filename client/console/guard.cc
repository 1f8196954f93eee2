// Checks token, Host and Origin.
#include "client/console/guard.h"

#include <openssl/crypto.h>
#include <string_view>

namespace gyre {
namespace {

// The port may be any: that of a tunnel.
std::string_view WithoutPort(std::string_view host) {
  return host.ends_with(']') ? host : host.substr(0, host.rfind(':'));
}

}  // namespace

absl::StatusOr<std::string> AdmittedPath(const HttpRequest& request, const std::string& token) {
  const std::string_view host = WithoutPort(request.host);
  const std::string& path = request.path;
  // A node's own port tells whoever reaches it of the cluster, but not of keys.
  if (token.empty()) return path.substr(path.empty() ? 0 : 1);
  const bool loopback = host == "127.0.0.1" || host == "localhost" || host == "[::1]";
  const bool own = request.origin.empty() || request.origin == "http://" + request.host;
  const std::string begin = "/" + token + "/";
  const bool knows =
      path.size() >= begin.size() && CRYPTO_memcmp(path.data(), begin.data(), begin.size()) == 0;
  if (loopback && own && knows) return path.substr(begin.size());
  return absl::PermissionDeniedError(
      "Open the whole address that gyre console printed, with the slash at its end.");
}

}  // namespace gyre
