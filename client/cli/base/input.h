// What commands read whole from files and from stdin.
#pragma once

#include <absl/status/statusor.h>
#include <cstddef>
#include <string>

namespace gyre::cli {

// All bytes of a file, or with - of stdin. INVALID_ARGUMENT with a sentence when they cannot be read to the
// end, as those of a directory or of a closed stdin, and as soon as there are more than `bytes_max`.
absl::StatusOr<std::string> ReadInput(const std::string& path, size_t bytes_max);

// For a shell whose commands come from stdin: from now on no command can read its input there.
void KeepStdinForCommands();
// OK; or where the open `file` is that stdin, by whatever name, INVALID_ARGUMENT with a sentence that says
// what to do.
absl::Status MayRead(int file);

// False for a pipe, and for any stdin but a regular file. If those are empty, their writer may have failed.
bool IsFileAtRest(const std::string& path);

}  // namespace gyre::cli
