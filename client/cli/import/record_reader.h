// Reads the records of a table one after another, and recovers from a damaged one where that is safe.
#pragma once

#include <absl/status/statusor.h>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "client/cli/import/cells.h"
#include "client/cli/import/rows.h"

namespace gyre::cli {

// Recovery never invents a row. A record that is invalid, or over a limit, fails as a whole. If a bad quote
// leaves it open whether the following lines are rows or the rest of a cell, the reader gives up.
//
// The one exception is TSV, which many programs write without quoting. A quote that is not properly closed is
// an ordinary character there, provided that all the lines concerned are valid rows when read that way.
//
// For one thread. It buffers at most about kRecordBytesMax.
class RecordReader {
 public:
  enum class Found : uint8_t {
    kRecord,  // `cells` is valid unless the row's status is an error.
    kEnd,
    kLost,  // The row's status says why the next record cannot be found. Do not call Next again.
  };

  // `input` is at the first record, which is in line `line`, and must outlive the reader.
  RecordReader(TextInput& input, CellStyle style, size_t columns, uint64_t line)
      : input_(input), style_(style), columns_(columns), line_(line) {}

  // Sets the line, text and status of `row`. A record that is too long has no text. Fails as `input` does.
  absl::StatusOr<Found> Next(Row& row, Cells& cells);

  // Lines within quoted cells of TSV that would be rows without quoting.
  uint64_t maybe_rows() const { return maybe_rows_; }
  // Rows of TSV in which a quote at the start of a cell was taken as an ordinary character.
  const LineTally& ordinary_quotes() const { return ordinary_quotes_; }

 private:
  absl::StatusOr<Record> Peek();
  absl::StatusOr<Found> SkipLongRecord(Row& row);
  // Counts the lines at the start of `text` that are blank, or rows of TSV without quoting. `text` loses
  // them.
  uint64_t TakePlainRows(std::string_view& text, uint64_t lines_max) const;
  // Tries to replace `record`, which has a bad quote, by its first line as TSV without quoting.
  bool RereadAsPlainTsv(std::string_view text, Record& record);

  TextInput& input_;
  const CellStyle style_;
  const size_t columns_;
  uint64_t line_;  // of the next record
  // The lines before this one were found to be rows of TSV, so none of them begins a cell of several lines.
  uint64_t plain_until_line_ = 0;
  uint64_t maybe_rows_ = 0;
  LineTally ordinary_quotes_;
};

}  // namespace gyre::cli
