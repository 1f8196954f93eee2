// get and delete of more than one key.
#pragma once

#include <functional>
#include <string>

#include "client/cli/base/session.h"
#include "client/cli/data/key_list.h"

namespace gyre::cli {

// Prints each as `print` does, in the order of the list.
void GetMany(Session& session, KeyList keys, const GetOptions& options,
             const std::function<void(const std::string& key, const GetResult& get)>& print);

// Says how many were deleted, and how many were not there.
void DeleteMany(Session& session, KeyList keys, const DeleteOptions& options);

// All keys that begin with `prefix`. Unless `sure`, it says how many there are and asks; where nobody can be
// asked it refuses.
void DeletePrefix(Session& session, const std::string& prefix, bool sure, const DeleteOptions& options);
// The same for a range.
void DeleteRange(Session& session, const RangeOptions& which, bool sure, const DeleteOptions& options);

}  // namespace gyre::cli
