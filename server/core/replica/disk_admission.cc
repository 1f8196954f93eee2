// What each level of the store's health admits.
#include "server/core/replica/disk_admission.h"

#include <cassert>
#include <utility>

#include "storage/format/register_codec.h"

namespace gyre {
namespace {

// The tombstone of a linearizable key is an ordinary version, which holds an empty register.
bool HoldsValue(const RecordBytes& row, ConflictRule rule) {
  if (rule != ConflictRule::kLinearizable) return !NewestPut(*row).dot.counter.is_zero();
  const absl::StatusOr<std::optional<Register>> state = DecodeRegister(row);
  return !state.ok() || (state->has_value() && (*state)->version != 0);
}

}  // namespace

void DiskAdmission::OnHealth(StoreHealth health) {
  refuses_hints_ = health.hints_yield;
  room_ = std::move(health.status);
  health_ = health.takes == StoreHealth::Takes::kNothing ? room_ : absl::OkStatus();
  room_for_deletes_ = health.takes < StoreHealth::Takes::kDeletes ? room_ : absl::OkStatus();
  takes_tombstones_ = room_.ok() || health.takes >= StoreHealth::Takes::kTombstones;
  takes_repairs_ = room_.ok() || health.takes == StoreHealth::Takes::kRepairs;
  assert(health_.ok() || !room_for_deletes_.ok());
  assert(room_for_deletes_.ok() || !room_.ok());
}

bool DiskAdmission::FitsFullDisk(const peer::StoreRow& store, ConflictRule rule, const RecordBytes& before,
                                 const RecordBytes& after) const {
  if (!takes_tombstones_) return false;
  if (takes_repairs_ && store.repair && !store.hint_for) return true;
  if (store.as_delete && room_for_deletes_.ok()) return true;
  return !HoldsValue(after, rule) || (before != nullptr && after->size() < before->size());
}

}  // namespace gyre
