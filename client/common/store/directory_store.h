// Objects as the files of a directory.
//
// Nothing is reached through a symbolic link below it, so neither reading nor writing leaves it. A file is
// written as NAME.*.part and renamed, and never changed. So a copy by hard links (cp -al) stays as it is.
#pragma once

#include <memory>

#include "client/common/store/object_store.h"

namespace gyre::backup {

// `create`: it is made if it is missing; its parent must exist.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenDirectory(const std::string& path, bool create);

}  // namespace gyre::backup
