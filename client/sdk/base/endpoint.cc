// Reads addresses of nodes, and says what is wrong with those that are none.
#include "client/sdk/base/endpoint.h"

#include <absl/strings/escaping.h>
#include <algorithm>

#include "proto/support/input/host_port.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr std::string_view kBlanks = " \t\r\n";
constexpr size_t kShownMax = 200;  // of a text that is no address

// How to write what was probably meant.
std::string HowToWrite(std::string_view text) {
  std::string_view address = text;
  if (const size_t scheme = address.find("://"); scheme != address.npos) address.remove_prefix(scheme + 3);
  address = address.substr(0, address.find('/'));
  const std::string with_port = std::string(address) + ":7400";
  if (ParseHostPort(address).ok()) return "write " + std::string(address);
  if (ParseHostPort(with_port).ok()) return "write " + with_port + ", or the port it has";
  if (std::ranges::count(address, ':') > 1 && !address.contains('['))
    return "an IPv6 address must be in brackets, as in [::1]:7400";
  if (const size_t colon = address.rfind(':');
      colon != address.npos && ParseHostPort(std::string(address.substr(0, colon)) + ":7400").ok())
    return "a port is a number from 1 to 65535";
  return "write it like 192.0.2.1:7400";
}

}  // namespace

absl::StatusOr<std::string> ReadEndpoint(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  text = text.substr(0, text.find_last_not_of(kBlanks) + 1);
  for (const std::string_view name : {"dns:///", "dns:", "ipv4:", "ipv6:"}) {
    if (text.starts_with(name) && ParseHostPort(text.substr(name.size())).ok())
      return std::string(text.substr(name.size()));
  }
  if (ParseHostPort(text).ok() || text.starts_with("unix:") || text.starts_with("unix-abstract:"))
    return std::string(text);
  const std::string shown(text.substr(0, kShownMax));
  return absl::InvalidArgumentError("endpoint \"" + absl::Utf8SafeCHexEscape(shown) +
                                    "\" is not HOST:PORT: " + HowToWrite(shown));
}

}  // namespace sdk_v1
}  // namespace gyre
