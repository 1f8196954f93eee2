// Addresses HOST:PORT, as people write them in settings and on command lines.
#pragma once

#include <absl/status/statusor.h>
#include <string>
#include <string_view>

namespace gyre {

struct HostPort {
  std::string host;  // without the brackets of an IPv6 address
  int port = 0;
};

// INVALID_ARGUMENT when `address` is anything else: an empty host, one with blanks, control characters or a
// slash, an IPv6 address without brackets, a port that is not 1 to 65535.
absl::StatusOr<HostPort> ParseHostPort(std::string_view address);

}  // namespace gyre
