// Sums damage up for people.
#include "client/backup/repository/damage.h"

#include <algorithm>

namespace gyre::backup {

void NoteDamage(const Generation& generation, const absl::Status& why, const Stretch& rows,
                std::vector<DamagedRange>& ranges) {
  constexpr size_t kRangesMax = 1000;
  for (const SavedKeyspace& keyspace : generation.keyspaces) {
    if (keyspace.id < rows.first.keyspace || keyspace.id > rows.last.keyspace) continue;
    const DamagedRange range = {
        .keyspace = keyspace.name,
        .first = keyspace.id == rows.first.keyspace ? rows.first.token : 0,
        .last = keyspace.id == rows.last.keyspace ? rows.last.token : UINT64_MAX,
        .why = ranges.size() < kRangesMax ? std::string(why.message()) : "more objects are damaged"};
    const auto known = std::find_if(ranges.rbegin(), ranges.rend(), [&](const DamagedRange& each) {
      return each.keyspace == range.keyspace && each.why == range.why;
    });
    DamagedRange& noted = known != ranges.rend() ? *known : ranges.emplace_back(range);
    noted.first = std::min(noted.first, range.first);
    noted.last = std::max(noted.last, range.last);
  }
}

}  // namespace gyre::backup
