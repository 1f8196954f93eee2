// Whose a store's files are, where this process may not use them.
#pragma once

#include <string>

namespace gyre {

// Names `directory`, or the first file in it, that belongs to another user than this process runs as, and
// both users; empty: there is none, or it cannot be asked.
std::string DescribeForeignFile(const std::string& directory);

}  // namespace gyre
