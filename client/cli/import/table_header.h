// The separator and the columns of a table, as its first records show them.
#pragma once

#include <absl/status/statusor.h>
#include <cstddef>
#include <cstdint>
#include <string>

#include "client/cli/import/cells.h"
#include "client/cli/import/rows.h"
#include "client/cli/import/table_start.h"

namespace gyre::cli {

inline constexpr char kNotUtf8[] =
    "is not UTF-8: if it is Latin-1 or was saved on Windows, import the original file with --encoding "
    "WINDOWS-1252";

struct TableHeader {
  CellStyle style;
  Cells names = {};       // A column without a name goes by its number, from 1.
  Cells written = {};     // as the header has them; empty if the columns are only numbered
  std::string text = {};  // a header that says all this

  size_t offset = 0;               // of the header in the input
  size_t end = 0;                  // offset of the first row
  uint64_t line = 0;               // number of the first row's line
  size_t title_lines = 0;          // lines above the header that are not blank
  bool has_empty_columns = false;  // at the end of a table without a header; they are left out
};

// Chooses among the readings of `start`. If `form` has no header and names no key, it is completed.
// INVALID_ARGUMENT, in words that follow the name of the file, says which columns there are and which option
// is needed.
absl::StatusOr<TableHeader> FindHeader(const TableStart& start, RowForm& form);

// With --key-field 1, the row with the id 1 passes for a header. Fails as FindHeader.
absl::Status CheckHeaderIsNoRow(const TableHeader& header, const RowForm& form);

// Trimmed, and without the empty ones at the end, which spreadsheets write.
Cells AsHeader(Cells cells);

}  // namespace gyre::cli
