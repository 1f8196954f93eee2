// Evaluates the rows that replicas return with their acknowledgements.
#include "server/core/coordinator/objections.h"

#include <algorithm>

namespace gyre {

void Objections::KeepVersionsOf(const Record& base) {
  found_ = std::make_unique<Record>(Record{.seen = base.seen, .superseded = base.superseded});
  for (const Version& version : base.versions)
    found_->versions.push_back(
        {.dot = version.dot, .write_id = version.write_id, .expires_ms = version.expires_ms});
}

bool Objections::OnRow(const std::string& row, ConflictRule rule) {
  const absl::StatusOr<Record> record = DecodeRecord(row);
  if (!record.ok()) return false;
  if (Objects(check_, record->seen, write_)) above_ = std::max(above_, record->seen.Max());
  if (found_) *found_ = Merge(*found_, *record, rule);
  return true;
}

}  // namespace gyre
