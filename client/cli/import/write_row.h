// Writes one row of an import, and keeps the order of its siblings.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>

#include "client/cli/base/exit_code.h"
#include "client/cli/import/rows.h"
#include "gyre/client.h"

namespace gyre::cli {

struct RowOutcome {
  uint64_t written = 0;       // values
  absl::Status failure = {};  // the first
  ExitCode code = kDone;
};

// Calls `done` once, on any thread. `ttl` is for values that have no expiry of their own. `again`: an earlier
// import may have written the row. REQUIRES: the row has a value. It and the client live until `done`.
void WriteRow(Client& client, const Row& row, std::optional<std::chrono::milliseconds> ttl, bool again,
              std::function<void(RowOutcome)> done);

}  // namespace gyre::cli
