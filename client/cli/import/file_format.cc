// Decides whether a file is JSON or a table. Implements Rows::Of.
#include <absl/strings/str_cat.h>
#include <utility>

#include "client/cli/data/json_text.h"
#include "client/cli/import/rows.h"
#include "client/cli/import/table_header.h"
#include "client/cli/import/table_start.h"

namespace gyre::cli {
namespace {

using RowsOr = absl::StatusOr<std::unique_ptr<Rows>>;

// Whether a line begins an object, or an array of them: a cell may begin with a bracket, too.
bool BeginsJson(std::string_view line) {
  const size_t bracket = line.find_first_not_of(kBlanks);
  if (bracket == line.npos || (line[bracket] != '{' && line[bracket] != '[')) return false;
  const size_t next = line.find_first_not_of(kBlanks, bracket + 1);
  if (next == line.npos) return true;
  return line[bracket] == '{' ? line[next] == '"' || line[next] == '}'
                              : line[next] == '{' || line[next] == ']';
}

// Consumes the lines that `form` skips, and then blank ones. Returns the number of the next line.
absl::StatusOr<uint64_t> SkipToContent(TextInput& input, const RowForm& form) {
  for (uint64_t number = 1;;) {
    if (absl::Status status = input.SkipByteOrderMarks(); !status.ok()) return status;
    const absl::StatusOr<std::string_view> line = input.PeekLine(0, TextInput::kLineBytesMax);
    if (!line.ok()) return line.status();
    if (number > form.skip_lines && (line->empty() || !Trimmed(*line).empty())) return number;
    if (line->empty())
      return absl::InvalidArgumentError(input.name() + " has fewer lines than --skip-lines says");
    if (line->size() < TextInput::kLineBytesMax || line->ends_with('\n')) ++number;
    input.Skip(line->size());
  }
}

RowsOr TableFrom(TextInput& input, RowForm form, uint64_t number) {
  const absl::StatusOr<TableStart> start = TableStart::Peek(input, number, form);
  if (!start.ok()) return start.status();
  absl::StatusOr<TableHeader> header = FindHeader(*start, form);
  const absl::Status status = header.ok() ? CheckHeaderIsNoRow(*header, form) : header.status();
  if (status.ok()) return TableRows(input, std::move(form), *std::move(header));
  return absl::InvalidArgumentError(absl::StrCat(input.name(), " ", status.message()));
}

}  // namespace

RowsOr Rows::Of(TextInput& input, const RowForm& form) {
  RowForm checked = form;
  if (form.no_header && form.key.empty()) checked.key = "1";
  if (form.no_header && form.value.empty()) checked.value = "2";
  if (absl::Status status = checked.Check(); !status.ok()) return status;
  const absl::StatusOr<uint64_t> number = SkipToContent(input, form);
  if (!number.ok()) return number.status();
  const std::string_view first = *input.PeekLine(0, TextInput::kLineBytesMax);  // It is in memory already.
  if (first.empty()) return JsonRows(input, form, JsonLayout::kLines, *number);
  if (!form.HasHeader() || !BeginsJson(first)) return TableFrom(input, form, *number);
  // Objects that each have their own line are read by lines, because then a damaged one costs only that line.
  return JsonRows(input, form, ObjectsIn(first) == 1 ? JsonLayout::kLines : JsonLayout::kObjects, *number);
}

}  // namespace gyre::cli
