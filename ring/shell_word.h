// Quoting for the commands that messages suggest. Every program uses this for a name that a user chose,
// unless the rules for that name allow only plain characters.
#pragma once

#include <string>
#include <string_view>

namespace gyre {

// Returns `text` as one word of a POSIX shell, in single quotes if it needs them.
std::string AsShellWord(std::string_view text);

}  // namespace gyre
