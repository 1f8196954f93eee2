// Calls for which a node reads or compares its rows: verify, digests and repair. They take longer the more
// rows there are, so the default timeout of 5 s is not meant for them.
#pragma once

#include <absl/status/status.h>

#include "client/cli/base/session.h"
#include "client/sdk/admin/unreached.h"

namespace gyre::cli {

// Asks that node alone. The SDK's pings notice a node that dies meanwhile.
inline AdminClient AdminForLongWork(const Session& session, const NodeStatus& node) {
  return AdminClient({node.address}, session.long_timeout, session.tls);
}

// The error of such a call, with the node's id and, after a timeout, with what to do.
inline absl::Status LongWorkFailed(const NodeStatus& node, const absl::Status& status) {
  std::string message = "node " + node.id + ": " + std::string(status.message());
  // A longer timeout would not help if the node does not answer at all.
  if (absl::IsDeadlineExceeded(status) && !IsUnreached(status)) message += " (give a longer --timeout)";
  return {status.code(), message};
}

}  // namespace gyre::cli
