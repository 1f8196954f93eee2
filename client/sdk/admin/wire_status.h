// A status as the node sent it, for `gyre cluster status`, which judges it with the console's code. Internal.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <string>

#include "gyre/admin.h"
#include "proto/admin.pb.h"

namespace gyre {
inline namespace sdk_v1 {

struct WireStatus {
  // Blocks and fails as AdminClient::ClusterStatus does.
  static absl::StatusOr<WireStatus> Fetch(AdminClient& admin);
  ClusterInfo Info() const;

  v1::ClusterStatusReply reply;
  std::string endpoint = {};  // The address that answered, as HOST:PORT.
  uint64_t now_ms = 0;        // That node's clock, since 1970.
};

}  // namespace sdk_v1
}  // namespace gyre
