// The grammar of CSV and TSV: where a record ends, and which cells it has.
#pragma once

#include <absl/status/statusor.h>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/common/text/text_input.h"

namespace gyre::cli {

using Cells = std::vector<std::string>;

inline constexpr size_t kCellsMax = 16384;  // per record, as in spreadsheets
inline constexpr size_t kRecordBytesMax = TextInput::kLineBytesMax;

struct CellStyle {
  char separator = ',';
  bool padded = false;   // Spaces around a cell are layout. Otherwise they belong to it.
  bool quotes = true;    // If false, no cell is quoted.
  bool cr_ends = false;  // A carriage return alone ends a record, too.
  bool escapes = false;  // A backslash begins an escape, as in the exports of PostgreSQL and MySQL.

  CellStyle WithoutQuotes() const { return {separator, padded, false, cr_ends, escapes}; }
};

// One row of a table as it is written. It spans several lines if a quoted cell contains line breaks.
struct Record {
  Cells cells = {};
  std::vector<size_t> nulls = {};  // the cells that were written as \N, in order
  uint64_t bytes = 0;              // including the line ending; 0 at the end of the text
  uint64_t lines = 1;
  bool has_bare_quote = false;  // in a cell that is not quoted, as in 24" screen

  // Each of these makes the cells invalid. After the first two, the record's end is uncertain as well.
  bool open_quote = false;   // The text ends within a quoted cell.
  bool stray_quote = false;  // Something other than a separator follows a closing quote.
  bool stray_cr = false;
  bool too_many_cells = false;

  bool too_long() const { return bytes > kRecordBytesMax; }
  bool has_bad_quote() const { return open_quote || stray_quote; }
  bool valid() const { return !has_bad_quote() && !stray_cr && !too_many_cells && !too_long(); }
  // INVALID_ARGUMENT unless it is valid, in words that follow "line 7".
  absl::Status Check() const;
};

// Parses one record from text that arrives in pieces. A cell that begins with a quote is quoted as in RFC
// 4180; anywhere else, a quote is an ordinary character. The parser always continues to the end of the
// record, but keeps no cells beyond the limits, so its memory is bounded.
class CellParser {
 public:
  explicit CellParser(CellStyle style) : style_(style) {}

  // Takes the bytes of `text` that belong to the record, and returns their number. Empty text means the end
  // of the input. REQUIRES: !done().
  size_t Add(std::string_view text);
  bool done() const { return state_ == State::kDone; }
  const Record& record() const { return record_; }
  Record Take() && { return std::move(record_); }

 private:
  enum class State : uint8_t { kBeforeCell, kPlain, kQuoted, kAtQuote, kAfterCell, kAfterCr, kEscape, kDone };

  void Step(std::string_view& text);
  void BeginCell();
  void Append(std::string_view text);
  void EndPlainCell();
  void ReadPlain(std::string_view& text);
  void ReadQuoted(std::string_view& text);
  void ReadEscape(std::string_view& text);
  void ReadDelimiter(std::string_view& text);
  void ReadAfterCr(std::string_view& text);
  void End();

  const CellStyle style_;
  State state_ = State::kBeforeCell;
  State after_escape_ = State::kPlain;
  Record record_;
};

// Parses the first record of `text`, which is all the text that there is.
Record ParseRecord(std::string_view text, CellStyle style);
// Parses the record at `offset` without consuming it. Stops early if it is too long. Fails as `input` does.
absl::StatusOr<Record> PeekRecord(TextInput& input, size_t offset, CellStyle style);

// Whether `text`, which was parsed as `record` without escapes, may have them: with tabs, if all are valid.
bool LooksEscaped(std::string_view text, const Record& record, char separator);

// Without blanks at its ends.
std::string_view Trimmed(std::string_view cell);
// The number of cells up to the last one that is not blank. Many programs end each row with a separator.
size_t FilledWidth(const Cells& cells);

}  // namespace gyre::cli
