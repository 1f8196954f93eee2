// Replaces a file by writing another beside it, and renaming that.
//
// Names count from the open directory `folder`, which may be AT_FDCWD. On failure these return false, and
// errno says why.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <sys/stat.h>

namespace gyre {

// Whether the new file survives a power cut once the call has returned true.
enum class Durable : uint8_t {
  kNo,
  kIfPossible,  // for files of users: some directories cannot be read, and some file systems cannot sync one
  kSurely,
};

struct Replacing {
  int folder;
  std::string name;
  std::string part;  // where the new content is written first; on the same file system
  Durable durable = Durable::kSurely;
  bool only_new = false;    // EEXIST if there is a file of that name
  bool keep_owner = false;  // ReplaceFile takes the owner and group from the old file, if there is one.
};

// Writes `content` as a file with the permissions `mode`. Only one process may do so for a name at a time.
[[nodiscard]] bool ReplaceFile(const Replacing& how, std::string_view content, mode_t mode);
// The last step alone, for a part that the caller has written and still has open as `file`.
[[nodiscard]] bool PutInPlace(const Replacing& how, int file);
// Gives the open `file` the permissions of the one that it will replace, and its owner and group as far as
// this process may. Failures are ignored.
void CopyOwnerAndMode(const struct stat& replaced, int file);

}  // namespace gyre
