// The first records of a file, parsed with each separator that the file might have. All guesses about a table
// are made from these records, and never from its physical lines.
#pragma once

#include <absl/status/statusor.h>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "client/cli/import/cells.h"
#include "client/cli/import/rows.h"

namespace gyre::cli {

inline constexpr size_t kRecordsAhead = 20;  // Titles and blank lines often stand above a header.

struct RecordAhead {
  size_t offset = 0;  // from the input's position
  uint64_t line = 0;  // in the file, from 1
  // A record with a bad quote is cut off after its first line, because a title may contain anything. It stays
  // invalid, except in TSV, which needs no quoting. The cells of an invalid record are empty.
  Record record = {};

  size_t end() const { return offset + record.bytes; }
};

CellStyle StyleOf(const RowForm& form, char separator);

// One way to parse the file.
struct Reading {
  CellStyle style;
  std::vector<RecordAhead> records = {};  // kRecordsAhead, unless the file or kRecordBytesMax ends earlier
};

class TableStart {
 public:
  // Looks ahead without consuming anything. `line` is the number of the input's next line. Fails as `input`.
  static absl::StatusOr<TableStart> Peek(TextInput& input, uint64_t line, const RowForm& form);

  // One for each separator, or only for the separator that `form` gives.
  const std::vector<Reading>& readings() const { return readings_; }
  // The text that the records cover.
  std::string_view text() const { return text_; }
  std::string_view TextOf(const RecordAhead& ahead) const {
    return text().substr(ahead.offset, ahead.record.bytes);
  }
  // Whether some reading has a valid row that begins before `offset` and continues there. Such a line is part
  // of a quoted cell, whatever it looks like.
  bool IsWithinRow(size_t offset) const;

 private:
  std::vector<Reading> readings_;
  std::string text_;
};

}  // namespace gyre::cli
