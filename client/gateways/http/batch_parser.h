// From the JSON of a batch to its calls. A pure function.
#pragma once

#include <absl/status/statusor.h>
#include <string>
#include <string_view>
#include <vector>

#include "client/gateways/http/request.h"

namespace gyre::http {

inline constexpr size_t kBatchCallsMax = 1000;

struct BatchCall {
  KeyCall call;
  std::string value;  // of a put
};

// Each call inherits the parameters of `batch`. One wrong operation makes the whole batch INVALID_ARGUMENT.
// The parser builds no tree, so it needs little more memory than the keys and values.
absl::StatusOr<std::vector<BatchCall>> ParseBatch(const KeyCall& batch, std::string_view body);

}  // namespace gyre::http
