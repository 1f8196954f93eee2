// A SELECT that is sent alone, and so may find many items.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/gateways/dynamodb/api/capacity.h"
#include "client/gateways/dynamodb/api/statements/requested.h"

namespace gyre::dynamodb {

struct SelectRequest {
  RequestedStatement statement;
  Capacity capacity;
  uint64_t limit = 0;  // of the items that are read, whether or not they match
  std::optional<std::string> next_token;
  std::string hash;  // of the statement and its parameters, which a token is bound to
};

// The reply with one page. It checks for `scan` if it has to scan, and otherwise for `read`. Throws Error.
Task<std::string> RunSelect(CallRef call, TableRef table, SelectRequest request);

}  // namespace gyre::dynamodb
