// Keeps CLI11 from changing what a word means.
//
// It gives `--prefix=` the next word as its value, and takes `--yes=` for yes. Newer versions also read the
// key
// `[a,b]` as the keys `a` and `b`, and the value `[[11]]` as `[1]`. It has no switch for any of that. So such
// a word gets a mark at its end, which each option takes off again.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace gyre::cli {

// Call it once, when `app` has all its commands and options, and before it parses `words`.
void KeepLiteral(CLI::App& app, std::vector<std::string>& words);

// For an error message that may quote a marked word.
std::string WithoutMarks(std::string message);

}  // namespace gyre::cli
