// Decides where a damaged record ends.
#include "client/cli/import/record_reader.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <limits>
#include <utility>

namespace gyre::cli {
namespace {

// Whether the damage of a record with a bad quote is confined to its first line. If a quote is left unpaired
// there, its cell may continue.
bool EndsInItsFirstLine(std::string_view text, const Record& record, CellStyle style) {
  const size_t line_bytes = ParseRecord(text, style.WithoutQuotes()).bytes;
  if (!Trimmed(text.substr(line_bytes)).empty()) return false;
  return record.open_quote || std::ranges::count(text, '"') % 2 == 0;
}

}  // namespace

absl::StatusOr<RecordReader::Found> RecordReader::Next(Row& row, Cells& cells) {
  absl::StatusOr<Record> record = Peek();
  if (!record.ok()) return record.status();
  if (record->bytes == 0) return Found::kEnd;
  row = Row{.line = line_};
  if (record->too_long()) return SkipLongRecord(row);
  const std::string_view text = input_.Peek(0)->substr(0, record->bytes);  // It is in memory already.
  if (record->has_bad_quote()) {
    if (!RereadAsPlainTsv(text, *record) && !EndsInItsFirstLine(text, *record, style_)) {
      row.text = text;
      row.status = record->Check();
      return Found::kLost;
    }
  } else if (std::string_view rest = text; record->lines > 1 && TakePlainRows(rest, 2) == 2) {
    maybe_rows_ += record->lines - 1;
  }
  row.text = text.substr(0, record->bytes);
  row.status = record->Check();
  cells = std::move(record->cells);
  input_.Skip(record->bytes);
  line_ += record->lines;
  return Found::kRecord;
}

absl::StatusOr<Record> RecordReader::Peek() {
  if (absl::Status status = input_.SkipByteOrderMarks(); !status.ok()) return status;
  if (line_ >= plain_until_line_) return PeekRecord(input_, 0, style_);
  const std::string_view text = *input_.Peek(0);
  return ParseRecord(text.substr(0, ParseRecord(text, style_.WithoutQuotes()).bytes), style_);
}

absl::StatusOr<RecordReader::Found> RecordReader::SkipLongRecord(Row& row) {
  CellParser parser(style_);
  while (!parser.done() && !parser.record().has_bad_quote()) {
    const absl::StatusOr<std::string_view> text = input_.Peek(0);
    if (!text.ok()) return text.status();
    input_.Skip(parser.Add(*text));
  }
  line_ += parser.record().lines;
  row.status = parser.record().Check();
  if (!parser.record().has_bad_quote()) return Found::kRecord;
  row.status = absl::InvalidArgumentError(absl::StrCat("has a quote that is not closed within ",
                                                       kRecordBytesMax >> 20, " MiB, the limit for a row"));
  return Found::kLost;
}

uint64_t RecordReader::TakePlainRows(std::string_view& text, uint64_t lines_max) const {
  uint64_t lines = 0;
  for (; style_.separator == '\t' && !text.empty() && lines < lines_max; ++lines) {
    const Record line = ParseRecord(text, style_.WithoutQuotes());
    const size_t filled = FilledWidth(line.cells);
    if (!line.valid() || filled > columns_ || (filled > 0 && line.cells.size() < columns_)) break;
    text.remove_prefix(line.bytes);
  }
  return lines;
}

bool RecordReader::RereadAsPlainTsv(std::string_view text, Record& record) {
  std::string_view rest = text;
  const uint64_t lines = TakePlainRows(rest, std::numeric_limits<uint64_t>::max());
  if (!rest.empty()) return false;
  // The last line has the quote that ended the record, which may well open a cell.
  plain_until_line_ = std::max(plain_until_line_, line_ + lines - 1);
  record = ParseRecord(text, style_.WithoutQuotes());
  ordinary_quotes_.Add(line_);
  return true;
}

}  // namespace gyre::cli
