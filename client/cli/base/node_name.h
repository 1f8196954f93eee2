// Which nodes a command means: the one that is named by its id, the beginning of it, or its address; or all.
#pragma once

#include <absl/status/statusor.h>
#include <string>

#include "gyre/admin.h"

namespace gyre::cli {

// The id of the node of that address, HOST:PORT; any other name is returned as it is, for the server to
// judge. INVALID_ARGUMENT when the name is not UTF-8, or when no node has the address, or several do.
absl::StatusOr<std::string> IdOfAddress(const ClusterInfo& info, const std::string& name);
// The id of the one member of that address, or whose id begins so. INVALID_ARGUMENT unless there is one.
absl::StatusOr<std::string> MemberOf(const ClusterInfo& info, const std::string& name);

// The members that commands ask and wait for.
inline bool IsRemainingMember(const NodeStatus& node) { return node.member && !node.given_up; }
// Whether the member or leaver of that id was given up.
bool IsGivenUp(const ClusterInfo& info, const std::string& id);

// Whether a name is an address.
inline bool IsAddress(const std::string& name) { return name.find(':') != name.npos; }

}  // namespace gyre::cli
