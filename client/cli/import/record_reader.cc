// Decides where a damaged record ends.
#include "client/cli/import/record_reader.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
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

absl::StatusOr<RecordReader::Found> RecordReader::Next(Row& row, Record& record) {
  if (absl::Status status = input_.SkipByteOrderMarks(); !status.ok()) return status;
  absl::StatusOr<Record> next = PeekRecord(input_, 0, style_);
  if (!next.ok()) return next.status();
  record = *std::move(next);
  if (record.bytes == 0) return Found::kEnd;
  row = Row{.line = line_};
  if (record.too_long()) return SkipLongRecord(row);
  row.text = input_.Peek(0)->substr(0, record.bytes);  // It is in memory already.
  row.status = record.Check();
  if (record.has_bad_quote() && !EndsInItsFirstLine(row.text, record, style_)) return Found::kLost;
  input_.Skip(record.bytes);
  line_ += record.lines;
  return Found::kRecord;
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

}  // namespace gyre::cli
