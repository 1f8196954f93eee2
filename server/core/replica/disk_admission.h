// Decides which writes a replica accepts while its disk is full or failing.
//
// A full disk must not refuse everything, because deletes and garbage collection are what frees its space.
// So the store reports a level (StoreHealth::Takes), and each lower level refuses more: first clients' puts,
// then repairs, then clients' deletes, then tombstones from other replicas, and finally erasures.
#pragma once

#include <absl/status/status.h>

#include "server/core/message/message.h"

namespace gyre {

// Invariant: if health() is an error, so is room_for_deletes(); and if that is an error, so is room().
// Not thread-safe.
class DiskAdmission {
 public:
  void OnHealth(StoreHealth health);

  // An error while the disk accepts no write at all.
  const absl::Status& health() const { return health_; }
  // An error while it accepts no new values.
  const absl::Status& room() const { return room_; }
  // An error while it refuses clients' deletes.
  const absl::Status& room_for_deletes() const { return room_for_deletes_; }
  // Whether it accepts rows that other replicas already have.
  bool takes_repairs() const { return takes_repairs_; }
  // True once the disk nears its reserve. The remaining space is for this node's own rows.
  bool refuses_hints() const { return refuses_hints_; }

  // Whether `store` may change a row from `before` to `after`. Either may be nullptr.
  bool HasRoomFor(const peer::StoreRow& store, ConflictRule rule, const RecordBytes& before,
                  const RecordBytes& after) const {
    return room_.ok() || after == nullptr || after == before || FitsFullDisk(store, rule, before, after);
  }

 private:
  bool FitsFullDisk(const peer::StoreRow& store, ConflictRule rule, const RecordBytes& before,
                    const RecordBytes& after) const;

  absl::Status health_;
  absl::Status room_;
  absl::Status room_for_deletes_;
  bool takes_repairs_ = true;
  bool takes_tombstones_ = true;
  bool refuses_hints_ = false;
};

}  // namespace gyre
