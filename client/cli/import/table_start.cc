// Parses the same text once for each separator.
#include "client/cli/import/table_start.h"

#include <algorithm>
#include <utility>

namespace gyre::cli {
namespace {

// The first record decides how all records end.
absl::StatusOr<bool> EndsRecordsWithCr(TextInput& input, CellStyle style) {
  style.cr_ends = true;
  absl::StatusOr<Record> first = PeekRecord(input, 0, style);
  if (first.ok() && !first->valid()) first = PeekRecord(input, 0, style.WithoutQuotes());
  if (!first.ok()) return first.status();
  if (first->bytes == 0) return false;
  const absl::StatusOr<std::string_view> ending = input.Peek(first->bytes - 1);
  if (!ending.ok()) return ending.status();
  return ending->starts_with('\r') && !ending->starts_with("\r\r\n");
}

absl::StatusOr<Record> PeekRecordOrLine(TextInput& input, size_t offset, CellStyle style) {
  absl::StatusOr<Record> record = PeekRecord(input, offset, style);
  if (!record.ok() || !(record->has_bad_quote() || record->too_long())) return record;
  absl::StatusOr<Record> line = PeekRecord(input, offset, style.WithoutQuotes());
  if (line.ok() && style.separator != '\t' && !line->too_long()) line->stray_quote = true;
  return line;
}

absl::StatusOr<Reading> ReadAhead(TextInput& input, uint64_t line, CellStyle style) {
  const absl::StatusOr<bool> cr_ends = EndsRecordsWithCr(input, style);
  if (!cr_ends.ok()) return cr_ends.status();
  style.cr_ends = *cr_ends;
  Reading reading = {style};
  for (size_t offset = 0; reading.records.size() < kRecordsAhead && offset < kRecordBytesMax;) {
    absl::StatusOr<Record> record = PeekRecordOrLine(input, offset, style);
    if (!record.ok()) return record.status();
    if (record->bytes == 0) break;
    if (!record->valid()) record->cells.clear();
    const RecordAhead& added = reading.records.emplace_back(RecordAhead{offset, line, *std::move(record)});
    offset = added.end();
    line += added.record.lines;
  }
  return reading;
}

}  // namespace

CellStyle StyleOf(const RowForm& form, char separator) {
  const bool escapes = form.escapes.value_or(false);
  // The tab-separated exports that use escapes quote nothing.
  return {.separator = separator,
          .quotes = form.quotes.value_or(!escapes || separator != '\t'),
          .escapes = escapes};
}

absl::StatusOr<TableStart> TableStart::Peek(TextInput& input, uint64_t line, const RowForm& form) {
  TableStart start;
  size_t end = 0;
  for (const char separator : kSeparators) {
    if (form.separator != '\0' && separator != form.separator) continue;
    CellStyle style = StyleOf(form, separator);
    if (form.HasHeader()) style.padded = style.quotes = true;  // A header may be so, whatever its rows are.
    absl::StatusOr<Reading> reading = ReadAhead(input, line, style);
    if (!reading.ok()) return reading.status();
    if (!reading->records.empty()) end = std::max(end, reading->records.back().end());
    start.readings_.push_back(*std::move(reading));
  }
  const absl::StatusOr<std::string_view> text = input.Peek(0);
  if (!text.ok()) return text.status();
  start.text_ = text->substr(0, end);
  return start;
}

bool TableStart::IsWithinRow(size_t offset) const {
  return std::ranges::any_of(readings_, [offset](const Reading& reading) {
    return std::ranges::any_of(reading.records, [offset](const RecordAhead& ahead) {
      return ahead.record.cells.size() > 1 && ahead.offset < offset && offset < ahead.end();
    });
  });
}

}  // namespace gyre::cli
