// What the TOML parser leaves to its callers.
#pragma once

#include <string>
#include <string_view>

namespace gyre {

// Whether a key has so many dotted parts that the tables they make would take more stack than there is.
bool NestsTooDeeply(std::string_view toml);

// A parser's message about line `line` (from 1) of `toml`, and what to do about it where that is likely.
std::string WithAdvice(std::string_view message, std::string_view toml = {}, size_t line = 1);

}  // namespace gyre
