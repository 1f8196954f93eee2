// A table that is described once. A terminal shows names and units, and a pipe gets ids and exact numbers.
//
// Scripts read the piped titles and columns, so those must stay as they are.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/base/terminal.h"

namespace gyre::cli {

// Whether a terminal shows a column.
enum class Shown : uint8_t {
  kAlways,
  kIfItFits,  // of these columns, the rightmost is left out first
  kIfWide,    // only with --wide
  kOnlyInPipe,
};
inline constexpr std::nullopt_t kNotPiped = std::nullopt;

struct Column {
  std::string title;
  Shown shown = Shown::kAlways;
  std::optional<std::string> piped_title = title;  // or kNotPiped
};

struct Cell {
  // NOLINTBEGIN(google-explicit-constructor): a row is written as a list of texts
  Cell(const std::string& words, Colour in = Colour::kNone) : text(words), piped(words), colour(in) {}
  Cell(const char* words) : text(words), piped(words) {}
  // NOLINTEND(google-explicit-constructor)
  std::string text;
  std::string piped;
  Colour colour = Colour::kNone;
  bool is_number = false;  // On a terminal, its column is aligned to the right, and never cut.
};

Cell TextCell(const std::string& text, std::string piped, Colour colour = Colour::kNone);
Cell NumberCell(const std::string& text, std::optional<std::string> piped = {});
inline Cell CountCell(uint64_t count) { return NumberCell(HumanCount(count), std::to_string(count)); }
inline Cell BytesCell(uint64_t bytes) { return NumberCell(HumanBytes(bytes), std::to_string(bytes)); }
inline Cell OrDash(const std::string& text) { return text.empty() ? "-" : text; }

struct Table {
  std::vector<Column> columns;               // Empty: the table has no titles, and is never cut.
  std::vector<std::vector<Cell>> rows = {};  // Each has one cell for each column.
};

struct TableStyle {
  bool terminal = true;
  bool wide = false;  // show all columns and whole cells, however long the lines get
  bool colour = false;
};
// The lines of `table`, each with its line end. For a terminal, control characters are escaped. If the lines
// would exceed kTerminalColumns, the kIfItFits columns are left out. If that is not enough, the longest texts
// lose their middle to "...".
std::string Rendered(Table table, TableStyle style);

}  // namespace gyre::cli
