// The cells of a row of CSV or TSV.
#pragma once

#include <absl/status/statusor.h>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace gyre::cli {

using Cells = std::vector<std::string>;

inline constexpr size_t kCellsMax = 16384;  // of a row, as spreadsheets have them

// Takes one line after another, until they make a row. A cell that begins with a quote is quoted as in RFC
// 4180. Anywhere else a quote is a character like any other, as in 24" screen.
class CellParser {
 public:
  struct Style {
    char separator = ',';
    bool padded = false;  // spaces around a cell are layout; else they belong to it
    bool quotes = true;   // false: no cell is quoted
  };
  explicit CellParser(Style style) : style_(style) {}

  // True: `cells` is a row. False: a quote is open, and the row goes on in the next line. INVALID_ARGUMENT
  // says what is wrong with the row; OUT_OF_RANGE, that it has more than kCellsMax. After an error it begins
  // a new row.
  absl::StatusOr<bool> Add(std::string_view line, Cells& cells);

 private:
  absl::StatusOr<bool> Parse(std::string_view line);
  bool TakeQuoted(std::string_view& rest);
  void SkipPadding(std::string_view& rest) const;

  const Style style_;
  Cells row_;
  bool in_quotes_ = false;  // of the last cell of row_
};

// Without blanks at its ends.
std::string_view Trimmed(std::string_view cell);

}  // namespace gyre::cli
