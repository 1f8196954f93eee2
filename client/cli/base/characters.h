// The characters of people's terminals.
#pragma once

#include <cstddef>
#include <string_view>

namespace gyre::cli {

// Takes the character set of the environment's locale, and UTF-8 where it names none. Nothing else of a
// locale is taken: numbers are printed as ever. Call it before there are threads.
void UseCharacterSet();

// How many columns a terminal takes for `text`, whose bytes are in that character set: wide characters take
// two, those that join another none, and a byte that is no character one.
size_t ColumnsOf(std::string_view text);

}  // namespace gyre::cli
