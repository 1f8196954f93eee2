// Reads the records of a table one after another, and recovers from a damaged one where that is safe.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>

#include "client/cli/import/cells.h"
#include "client/cli/import/rows.h"

namespace gyre::cli {

// Recovery never invents a row. A record that is invalid, or over a limit, fails as a whole. If a bad quote
// leaves it open whether the following lines are rows or the rest of a cell, the reader gives up.
//
// For one thread. It buffers at most about kRecordBytesMax.
class RecordReader {
 public:
  enum class Found : uint8_t {
    kRecord,  // `record` is valid unless the row's status is an error.
    kEnd,
    kLost,  // The row's status says why the next record cannot be found. Do not call Next again.
  };

  // `input` is at the first record, which is in line `line`, and must outlive the reader.
  RecordReader(TextInput& input, CellStyle style, uint64_t line)
      : input_(input), style_(style), line_(line) {}

  // Sets the line, text and status of `row`. A record that is too long has no text. Fails as `input` does.
  absl::StatusOr<Found> Next(Row& row, Record& record);

 private:
  absl::StatusOr<Found> SkipLongRecord(Row& row);

  TextInput& input_;
  const CellStyle style_;
  uint64_t line_;  // of the next record
};

}  // namespace gyre::cli
