// Replaces a file by writing another beside it, and renaming that.
//
// Names count from the open directory `folder`, which may be AT_FDCWD. On failure these return false, and
// errno says why. With `sync`, the new file survives a power cut once they have returned true.
#pragma once

#include <string>
#include <string_view>
#include <sys/types.h>

namespace gyre {

struct Replacing {
  int folder;
  std::string name;
  std::string part;  // where the new content is written first; on the same file system
  bool sync = true;
};

// Writes `content` as a file with the permissions `mode`. Only one process may do so for a name at a time.
[[nodiscard]] bool ReplaceFile(const Replacing& how, std::string_view content, mode_t mode);
// The last step alone, for a part that the caller has written and still has open as `file`.
[[nodiscard]] bool PutInPlace(const Replacing& how, int file);

}  // namespace gyre
