// Takes addresses apart.
#include "proto/support/input/host_port.h"

#include <algorithm>
#include <charconv>

namespace gyre {

absl::StatusOr<HostPort> ParseHostPort(std::string_view address) {
  auto wrong = absl::InvalidArgumentError(std::string(address) + " is not an address HOST:PORT");
  const size_t colon = address.rfind(':');
  if (colon == std::string_view::npos) return wrong;
  std::string_view host = address.substr(0, colon);
  const std::string_view port = address.substr(colon + 1);
  HostPort result;
  const auto [end, error] = std::from_chars(port.data(), port.data() + port.size(), result.port);
  if (error != std::errc() || end != port.data() + port.size()) return wrong;
  if (result.port < 1 || result.port > 65535) return wrong;
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
  } else if (host.contains(':')) {
    return wrong;  // an IPv6 host without brackets
  }
  const auto foreign = [](unsigned char c) {
    return c <= ' ' || c == 0x7f || c == '[' || c == ']' || c == '/' || c == ',';
  };
  if (host.empty() || std::ranges::any_of(host, foreign)) return wrong;
  result.host = host;
  return result;
}

}  // namespace gyre
