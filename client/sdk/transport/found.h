// The value that a refused write found, carried in its status. Internal to the SDK.
#pragma once

#include <absl/status/status.h>

#include "gyre/types.h"

namespace gyre {
inline namespace sdk_v1 {

// After this, ValueFound(status) returns `found`. REQUIRES: `status` is an error.
void AttachValueFound(const GetResult& found, absl::Status& status);

}  // namespace sdk_v1
}  // namespace gyre
