// The columns of a table, as its first lines show them.
#pragma once

#include <absl/status/statusor.h>
#include <cstddef>
#include <string>

#include "client/cli/import/cells.h"
#include "client/cli/import/rows.h"

namespace gyre::cli {

inline constexpr char kNotUtf8[] =
    "is not UTF-8: if it is Latin-1 or was saved on Windows, add --encoding WINDOWS-1252";

struct TableHeader {
  CellParser::Style style;
  Cells names = {};          // a column without one goes by its number, from 1
  Cells written = {};        // as the header has them; empty where the columns are only numbered
  std::string text = {};     // a header that says all this
  size_t lines = 0;          // above the first row
  size_t title_lines = 0;    // of them, those above the header that are not blank
  bool of_numbers = false;   // so it may be a row
  size_t empty_columns = 0;  // dropped from the end of a table without a header
};

// Looks for the header in `ahead`, whose first line has the number `first`, with each separator. Where `form`
// says that there is none and names no key, it is completed. INVALID_ARGUMENT, in words that follow the name
// of the file, says which columns there are.
absl::StatusOr<TableHeader> FindHeader(const Lines& ahead, uint64_t first, RowForm& form);

// With --key-field 1, the row with the id 1 passes for a header. Fails as FindHeader, or sets `of_numbers`.
absl::Status CheckHeaderIsNoRow(TableHeader& header, uint64_t first, const RowForm& form);

// Trimmed, and without the empty ones at the end, which spreadsheets write.
Cells AsHeader(Cells cells);

}  // namespace gyre::cli
