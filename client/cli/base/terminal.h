// Output for a person at a terminal: wrapped sentences, and a little colour. table.h has the tables.
//
// Commands use it where Session::terminal is set, and print through Session. Output to a pipe keeps its lines
// and columns, because scripts read them. NodeLabels (node_name.h) says what to call a node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "proto/support/numbers/number_text.h"

namespace gyre::cli {

inline constexpr size_t kTerminalColumns = 100;

bool StdoutIsTerminal();
// Whether stdout is a terminal, TERM is neither empty nor "dumb", and NO_COLOR is unset or empty.
bool StdoutTakesColour();

// Only for states and verdicts. The words must say the same without it.
enum class Colour : uint8_t { kNone, kGreen, kYellow, kRed };
std::string Coloured(const std::string& text, Colour colour);

// `text` broken at spaces into lines of at most kTerminalColumns, without a last line end. It keeps its
// leading spaces, and later lines begin with `indent` spaces. A word is never broken.
std::string Wrapped(const std::string& text, size_t indent = 0);

}  // namespace gyre::cli
