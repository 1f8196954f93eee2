// What a file is that was given for text, by how it begins.
#pragma once

#include <string>
#include <string_view>

namespace gyre {

// "UTF-16" or "UTF-32", as iconv names them, where `start` begins with that byte order mark; else empty.
std::string_view MarkedEncoding(std::string_view start);

// Both say what the file is instead, and what to do, in words that follow its name; or nothing. They look at
// eight bytes at most.
std::string WhyNoText(std::string_view start);
std::string WhyNoUtf8(std::string_view start);

}  // namespace gyre
