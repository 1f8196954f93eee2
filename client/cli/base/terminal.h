// Output for a person at a terminal: tables that fit, numbers with units, wrapped sentences, a little colour.
//
// Commands use it where Session::terminal is set, and print through Session. Output to a pipe keeps its lines
// and columns, because scripts read them. NodeLabels (node_name.h) says what to call a node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "proto/support/numbers/number_text.h"

namespace gyre::cli {

inline constexpr size_t kTerminalColumns = 100;

bool StdoutIsTerminal();
// Whether stdout is a terminal, TERM is neither empty nor "dumb", and NO_COLOR is unset or empty.
bool StdoutTakesColour();

// Only for states and verdicts. The words must say the same without it.
enum class Colour : uint8_t { kNone, kGreen, kYellow, kRed };
std::string Coloured(const std::string& text, Colour colour);

// A table with a line of titles.
struct TerminalTable {
  enum class Shown : uint8_t {
    kAlways,
    kIfItFits,  // of these columns, the rightmost is left out first
    kIfWide,    // only with --wide
  };
  struct Column {
    std::string title;
    bool number = false;  // aligned to the right
    Shown shown = Shown::kAlways;
  };
  struct Cell {
    // NOLINTBEGIN(google-explicit-constructor): a row is written as a list of texts
    Cell(std::string words, Colour in = Colour::kNone) : text(std::move(words)), colour(in) {}
    Cell(const char* words) : text(words) {}
    // NOLINTEND(google-explicit-constructor)
    std::string text;
    Colour colour = Colour::kNone;
  };
  std::vector<Column> columns;
  std::vector<std::vector<Cell>> rows = {};  // each has one cell for each column
};

inline TerminalTable::Column NumberColumn(std::string title,
                                          TerminalTable::Shown shown = TerminalTable::Shown::kAlways) {
  return {.title = std::move(title), .number = true, .shown = shown};
}

struct TableStyle {
  bool wide = false;  // show all columns and whole cells, however long the lines get
  bool colour = false;
};
// The lines of `table`, each with its line end, and with control characters escaped. If they would exceed
// kTerminalColumns, the kIfItFits columns are left out. If that is not enough, the longest texts lose their
// middle to "...". Numbers are never cut.
std::string Rendered(TerminalTable table, TableStyle style);

// `text` broken at spaces into lines of at most kTerminalColumns, without a last line end. It keeps its
// leading spaces, and later lines begin with `indent` spaces. A word is never broken.
std::string Wrapped(const std::string& text, size_t indent = 0);

}  // namespace gyre::cli
