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

// Whether a line begins with a whole object.
bool HoldsObject(std::string_view line) {
  line = Trimmed(line);
  JsonEnd end;
  for (const char c : line) {
    if (end.Take(c)) return line.front() == '{';
  }
  return false;
}

bool IsJsonLine(std::string_view line) { return BeginsJson(line) && CheckJson(line).ok(); }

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

// Objects that each have their own line are read by lines, because then a damaged one costs only that line.
RowsOr JsonFrom(TextInput& input, const RowForm& form, std::string_view first, uint64_t number) {
  bool by_lines = HoldsObject(first);
  // If the first object is the damaged one, the second line shows it. Within an object it would be indented.
  if (!by_lines && first.starts_with('{')) {
    const absl::StatusOr<std::string_view> second = input.PeekLine(first.size(), TextInput::kLineBytesMax);
    if (!second.ok()) return second.status();
    by_lines = second->starts_with('{') && CheckJson(*second).ok();
  }
  return JsonRows(input, form, by_lines ? JsonLayout::kLines : JsonLayout::kObjects, number);
}

// The first line before `end` that passes `test`, and is not part of a quoted cell.
const RecordAhead* FindLine(const TableStart& start, size_t end, bool (*test)(std::string_view)) {
  for (const RecordAhead& ahead : start.readings().front().records) {
    if (ahead.offset < end && test(start.TextOf(ahead)) && !start.IsWithinRow(ahead.offset)) return &ahead;
  }
  return nullptr;
}

RowsOr AsTable(TextInput& input, RowForm form, absl::StatusOr<TableHeader> header) {
  const absl::Status status = header.ok() ? CheckHeaderIsNoRow(*header, form) : header.status();
  if (!status.ok()) return absl::InvalidArgumentError(absl::StrCat(input.name(), " ", status.message()));
  return TableRows(input, std::move(form), *std::move(header));
}

// The file does not begin with JSON. It may still be JSON lines whose first lines are damaged.
RowsOr TableOrDamagedJson(TextInput& input, RowForm form, uint64_t number) {
  const absl::StatusOr<TableStart> start = TableStart::Peek(input, number, form);
  if (!start.ok()) return start.status();
  absl::StatusOr<TableHeader> header = FindHeader(*start, form);
  if (!form.HasHeader()) return AsTable(input, std::move(form), std::move(header));
  const size_t end = header.ok() ? header->end : start->text().size();
  const auto is_layout = [](std::string_view line) {
    return BeginsJson(line) && (Trimmed(line).starts_with('[') || line.find('"') == line.npos);
  };
  const RecordAhead* const object = FindLine(*start, end, IsJsonLine);
  const RecordAhead* const layout = header.ok() ? nullptr : FindLine(*start, end, is_layout);
  // JSON that is laid out over several lines would fail in each of them.
  if (layout != nullptr && (object == nullptr || layout->offset <= object->offset)) {
    return absl::InvalidArgumentError(absl::StrCat(input.name(),
                                                   " has other text above its JSON, which begins in line ",
                                                   layout->line, ": remove that"));
  }
  if (object != nullptr) return JsonRows(input, form, JsonLayout::kLines, number);
  return AsTable(input, std::move(form), std::move(header));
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
  if (!form.HasHeader() || !BeginsJson(first)) return TableOrDamagedJson(input, form, *number);
  // The name of a column may look like JSON. --separator says that the file is a table, if it can be one.
  if (form.separator != '\0' && !IsJsonLine(first)) {
    const absl::StatusOr<TableStart> start = TableStart::Peek(input, *number, form);
    if (!start.ok()) return start.status();
    absl::StatusOr<TableHeader> header = FindHeader(*start, checked);
    if (header.ok() && header->offset == 0) return AsTable(input, form, std::move(header));
  }
  return JsonFrom(input, form, *input.PeekLine(0, TextInput::kLineBytesMax), *number);
}

}  // namespace gyre::cli
