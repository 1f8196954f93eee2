// The files of client/console/page, which the build embeds (deploy/cmake/embed.cmake).
#pragma once

#include <string_view>

namespace gyre {

// By its path below that folder; empty where there is none.
std::string_view PageFile(std::string_view path);

}  // namespace gyre
