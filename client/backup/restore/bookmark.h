// Keeps the place of a restore: in the repository, or on this machine if the repository is read-only or full.
//
// Threads: one at a time.
#pragma once

#include <memory>
#include <optional>

#include "client/backup/format/place.h"
#include "client/common/store/object_store.h"

namespace gyre::backup {

class Bookmark {
 public:
  // `name`: PlaceName. `repository` outlives it.
  Bookmark(ObjectStore& repository, std::string name) : repository_(repository), name_(std::move(name)) {}

  // nullopt: no restore was interrupted, or its place is damaged.
  absl::StatusOr<std::optional<Place>> Load();
  // Whether Load has found a damaged or unreadable place in the repository.
  bool was_damaged() const { return was_damaged_; }
  // False if it can be kept nowhere. The restore works all the same.
  bool Save(const Place& place);
  void Remove();

 private:
  ObjectStore& repository_;
  const std::string name_;
  std::unique_ptr<ObjectStore> here_;  // gyre's folder in XDG_STATE_HOME or ~/.local/state, once that is used
  bool repository_refuses_ = false;
  bool was_damaged_ = false;
};

}  // namespace gyre::backup
