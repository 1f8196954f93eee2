// Compares the members that a cluster should have with its status. Pure functions.
#pragma once

#include <absl/status/statusor.h>
#include <optional>
#include <string>
#include <vector>

#include "gyre/admin.h"

namespace gyre::cli {

struct Declaration {
  std::vector<std::string> nodes = {};     // names, addresses, or at least 8 digits of ids
  std::optional<std::string> region = {};  // the members of other regions stay as they are
  bool replace_empty = false;
  bool allow_fewer_copies = false;
};

struct MemberDifference {
  ClusterChanges changes = {};
  std::vector<std::string> to_give_up = {};  // members that came back empty, and are still waited for
  std::string blocked = {};                  // not empty: nothing may be changed yet, for this reason
};

// While data moves, only `to_give_up` may be acted on. INVALID_ARGUMENT: a word fits several nodes, or two
// words fit one. FAILED_PRECONDITION: the change needs a flag that was not given.
absl::StatusOr<MemberDifference> DifferenceTo(const Declaration& declared, const ClusterInfo& info);

}  // namespace gyre::cli
