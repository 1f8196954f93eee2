// Finds the values in a decoded record.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "server/core/message/call.h"

namespace gyre {

// The version that the put `id` created, if the record still has it; otherwise nullptr.
inline const Version* FindWrite(const Record& record, const WriteId& id) {
  if (id.empty()) return nullptr;
  for (const Version& version : record.versions) {
    if (version.write_id == id) return &version;
  }
  return nullptr;
}

// Whether the record says that the put `id` was replaced, so that no attempt of it may add a value.
inline bool IsSuperseded(const Record& record, const WriteId& id) {
  return std::ranges::count(record.superseded, id, &SupersededWrite::write_id) > 0;
}

// The latest expiry among the siblings, so that none expires early; 0 means never. Returns nullopt if the key
// has no value at `now_ms`.
inline std::optional<uint64_t> LatestExpiry(const Record& record, uint64_t now_ms) {
  std::optional<uint64_t> latest;
  for (const Version& version : record.versions) {
    if (version.expires_ms == 0) return 0;
    if (version.expires_ms > now_ms) latest = std::max(latest.value_or(0), version.expires_ms);
  }
  return latest;
}

// The context of a read at `now_ms`.
inline CausalContext ContextOfRead(const Record& record, uint64_t now_ms) {
  CausalContext context = ContextOf(record);
  context.expires_ms = LatestExpiry(record, now_ms).value_or(0);
  return context;
}

// The expiry for a put that keeps it, or nullopt if there is none to keep. What the writer has read may have
// expired since, and may have been erased. The put then must not bring it back. But a plain put replaces
// values that its writer has not seen, and must not make those vanish.
inline std::optional<uint64_t> KeptExpiry(const Record& record, const CausalContext* context, bool is_plain,
                                          uint64_t now_ms) {
  const std::optional<uint64_t> current = LatestExpiry(record, now_ms);
  const uint64_t read = context != nullptr ? context->expires_ms : 0;
  return read != 0 && (!current || (read <= now_ms && !is_plain)) ? read : current;
}

// Moves the values that have not expired at `now_ms` (since 1970) out of the record.
inline std::vector<ReadValue> TakeValues(Record& record, uint64_t now_ms, bool keys_only) {
  std::vector<ReadValue> values;
  for (const Version* visible : VisibleVersions(record, now_ms)) {
    Version& version = record.versions[static_cast<size_t>(visible - record.versions.data())];
    values.push_back({keys_only ? std::string() : std::move(version.value), version.dot, version.expires_ms});
  }
  return values;
}

}  // namespace gyre
