// What a reader does when it meets damage: it stops, or notes the rows that are affected and goes on.
#pragma once

#include <absl/status/status.h>
#include <functional>
#include <string>
#include <vector>

#include "client/backup/format/generation.h"
#include "client/backup/format/manifest_parts.h"

namespace gyre::backup {

// `why` is DATA_LOSS. The reader goes on without these rows if it gets OK back.
using OnDamage = std::function<absl::Status(const absl::Status& why, const Stretch& rows)>;
inline absl::Status StopAtDamage(const absl::Status& why, const Stretch& /*rows*/) { return why; }
inline absl::Status IgnoreDamage(const absl::Status& /*why*/, const Stretch& /*rows*/) { return {}; }

// `status`, unless it is damage that the reader may pass.
inline absl::Status Passing(const OnDamage& on_damage, const absl::Status& status, const Stretch& rows) {
  return absl::IsDataLoss(status) ? on_damage(status, rows) : status;
}

struct DamagedRange {
  std::string keyspace;  // empty: no rows are affected
  uint64_t first = 0;    // tokens, both included
  uint64_t last = 0;
  std::string why;
  bool operator==(const DamagedRange&) const = default;
};

// Adds `rows`, as far as they are of the generation's keyspaces. A keyspace gets one range for each damaged
// object, from the first affected row to the last. From 1,000 ranges on, it gets one for all further objects.
void NoteDamage(const Generation& generation, const absl::Status& why, const Stretch& rows,
                std::vector<DamagedRange>& ranges);

}  // namespace gyre::backup
