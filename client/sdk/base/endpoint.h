// The address of a node as people write it, checked before anybody is asked for it.
// Internal to the SDK.
#pragma once

#include <absl/status/statusor.h>
#include <string>
#include <string_view>

namespace gyre {
inline namespace sdk_v1 {

// `text` as gRPC takes it: HOST:PORT by the rules that nodes have for their own addresses, without blanks
// around it. gRPC's names for the same (dns:///HOST:PORT, ipv4:, ipv6:) and for sockets of this machine
// (unix:PATH) are taken, too. INVALID_ARGUMENT quotes anything else, and shows how to write it.
absl::StatusOr<std::string> ReadEndpoint(std::string_view text);

}  // namespace sdk_v1
}  // namespace gyre
