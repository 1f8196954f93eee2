// Tells a header from a title and from a row of data.
#include "client/cli/import/table_header.h"

#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>
#include <algorithm>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "client/cli/base/text.h"

namespace gyre::cli {
namespace {

constexpr size_t kColumnsShown = 20;

absl::Status WrongColumns(const std::string& what, Cells cells) {
  if (cells.empty())
    return absl::InvalidArgumentError(what + "; it is neither JSON nor a table with a header");
  if (cells.size() > kColumnsShown) cells.resize(kColumnsShown);
  return absl::InvalidArgumentError(
      what +
      "; name the key with --key-field NAME, and the value with --value-field NAME (* takes all but the "
      "key). If the first line is a row, add --no-header. Its header has: " +
      absl::StrJoin(cells, ", "));
}

// If no reading works, the cause may be a limit.
absl::Status CheckLimits(const TableStart& start) {
  for (const Reading& reading : start.readings()) {
    for (const RecordAhead& ahead : reading.records) {
      if (ahead.record.too_many_cells)
        return absl::InvalidArgumentError(
            absl::StrCat("has more than ", kCellsMax, " columns, which is the limit"));
    }
  }
  const std::vector<RecordAhead>& records = start.readings().front().records;
  if (records.empty() || !records.front().record.too_long()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("begins with a line longer than ", kRecordBytesMax >> 20,
                                                 " MiB, which is the limit; add --skip-lines ",
                                                 records.front().line, " to leave it out"));
}

// A title has fewer cells than the header.
absl::Status NoSuchColumn(const TableStart& start, const std::string& name) {
  if (absl::Status status = CheckLimits(start); !status.ok()) return status;
  Cells widest;
  for (const Reading& reading : start.readings()) {
    for (const RecordAhead& ahead : reading.records) {
      const bool is_wider = FilledWidth(ahead.record.cells) > std::max<size_t>(widest.size(), 1);
      if (is_wider && !start.IsWithinRow(ahead.offset)) widest = AsHeader(ahead.record.cells);
    }
  }
  return WrongColumns(absl::StrCat("has no column \"", name, "\" in its first ", kRecordsAhead,
                                   " rows (if its header or its JSON begins later, add --skip-lines)"),
                      std::move(widest));
}

Cells Numbered(Cells names) {
  for (size_t i = 0; i < names.size(); ++i) {
    if (!names[i].empty()) continue;
    const std::string number = std::to_string(i + 1);
    names[i] = std::ranges::count(names, number) == 0 ? number : "_" + number;  // pandas writes ",0,1"
  }
  return names;
}

bool HasColumn(const Cells& names, const std::string& name) { return std::ranges::count(names, name) > 0; }

enum class Spelling : uint8_t { kExact, kAnyCase };

// The names of the columns. With kAnyCase, a column "Key" gets the name "key" if `form` asks for that, and no
// other column could be meant.
Cells ColumnNames(const Cells& cells, const RowForm& form, Spelling spelling) {
  Cells names = Numbered(cells);
  if (spelling == Spelling::kExact) return names;
  const auto respell = [&names](const std::string& wanted) {
    const auto matches = [&](const std::string& name) { return absl::EqualsIgnoreCase(name, wanted); };
    if (std::ranges::count_if(names, matches) == 1) *std::ranges::find_if(names, matches) = wanted;
  };
  for (const KeyTemplate key = form.Key(); const KeyTemplate::Part& part : key.parts) respell(part.field);
  respell(form.ValueName());
  return names;
}

// The row above `header` that shows it to be a row of data: one that is as wide, with no blank line between.
const RecordAhead* RowOfTheSameTable(const std::vector<RecordAhead>& rows, size_t header) {
  const RecordAhead* topmost = nullptr;
  for (size_t i = header; i-- > 0;) {
    const size_t width = FilledWidth(rows[i].record.cells);
    if (rows[i].record.valid() && width == 0) break;
    if (width >= FilledWidth(rows[header].record.cells)) topmost = &rows[i];
  }
  return topmost;
}

TableHeader HeaderAt(const TableStart& start, const Reading& reading, size_t at, const Cells& names) {
  const RecordAhead& row = reading.records[at];
  TableHeader header = {.style = reading.style,
                        .names = names,
                        .written = AsHeader(row.record.cells),
                        .text = std::string(start.TextOf(row)),
                        .offset = row.offset,
                        .end = row.end(),
                        .line = row.line + row.record.lines};
  for (const RecordAhead& title : std::span(reading.records).first(at)) {
    if (!title.record.valid() || FilledWidth(title.record.cells) > 0)
      header.title_lines += title.record.lines;
  }
  // A space after each separator of the header shows that spaces are padding.
  header.style.padded = false;
  const Cells cells = ParseRecord(header.text, header.style).cells;
  header.style.padded =
      cells.size() > 1 && std::all_of(cells.begin() + 1, cells.end(),
                                      [](const std::string& cell) { return cell.starts_with(' '); });
  return header;
}

// The first record that names the key's column, with any separator.
absl::StatusOr<TableHeader> WrittenHeader(const TableStart& start, const RowForm& form, Spelling spelling) {
  const KeyTemplate key = form.Key();
  const std::string& name = key.parts.front().field;
  const Reading* found = nullptr;
  size_t at = 0;
  for (const Reading& reading : start.readings()) {
    const auto row = std::ranges::find_if(reading.records, [&](const RecordAhead& each) {
      return HasColumn(ColumnNames(AsHeader(each.record.cells), form, spelling), name) &&
             !start.IsWithinRow(each.offset);
    });
    if (row == reading.records.end() || (found != nullptr && row->offset >= found->records[at].offset))
      continue;
    at = static_cast<size_t>(row - reading.records.begin());
    found = &reading;
  }
  if (found == nullptr) return NoSuchColumn(start, name);
  const Cells names = ColumnNames(AsHeader(found->records[at].record.cells), form, spelling);
  const RecordAhead* const above = RowOfTheSameTable(found->records, at);
  if (above == nullptr) return HeaderAt(start, *found, at, names);
  const uint64_t line = found->records[at].line;
  return WrongColumns(absl::StrCat("has no column \"", name, "\" in line ", above->line, ". Line ", line,
                                   " holds that word; if it is the header, say --skip-lines ", line - 1),
                      AsHeader(above->record.cells));
}

// Whether `header` comes before `rival`, and is directly followed by a row of its own width. Then `rival` is
// a row that holds the key's name by chance.
bool HeadsARow(const TableStart& start, const TableHeader& header, const TableHeader& rival) {
  const bool is_title = header.end == rival.offset && header.style.separator == rival.style.separator;
  if (header.offset >= rival.offset || is_title || header.names.size() < 2) return false;
  const Cells next = ParseRecord(start.text().substr(header.end), header.style).cells;
  return FilledWidth(next) == header.names.size();
}

// How many columns a table without names has. Columns at the end are left out if all `rows` leave them empty
// and `form` does not ask for them.
size_t ColumnsInUse(const std::vector<RecordAhead>& rows, size_t width, const RowForm& form) {
  // Other columns do not change a value that the user has named.
  if (!form.value.empty() && form.value != "*") return width;
  size_t filled = 2;
  for (const RecordAhead& row : rows) filled = std::max(filled, FilledWidth(row.record.cells));
  const KeyTemplate key = form.Key();
  while (width > filled && !key.Has(std::to_string(width))) --width;
  return width;
}

bool IsSplit(const RecordAhead& row) { return row.record.cells.size() > 1; }

// A separator is possible if it splits at least half of the rows, and some into the columns that `form`
// names. Their widths may differ, because a table with short rows must fail, and not be split elsewhere.
bool IsPossible(const Reading& reading, const RowForm& form) {
  const auto is_row = [](const RecordAhead& row) {
    return !row.record.valid() || FilledWidth(row.record.cells) > 0;
  };
  const auto fits = [named = form.columns.size()](const RecordAhead& row) {
    const Cells& cells = row.record.cells;
    return IsSplit(row) && (named == 0 || (FilledWidth(cells) <= named && named <= cells.size()));
  };
  const auto& rows = reading.records;
  return std::ranges::any_of(rows, fits) &&
         (form.separator != '\0' ||
          2 * std::ranges::count_if(rows, IsSplit) >= std::ranges::count_if(rows, is_row));
}

// REQUIRES: `reading` has no bare quote, so that its quotes come in pairs.
bool OccursUnquoted(const TableStart& start, const Reading& reading, char wanted) {
  for (const RecordAhead& row : reading.records) {
    bool quoted = false;
    for (const char c : start.TextOf(row)) {
      if (c == '"') quoted = !quoted;
      if (c == wanted && !quoted) return true;
    }
  }
  return false;
}

// Two possible separators are refused, because a wrong choice would store wrong keys.
absl::StatusOr<const Reading*> OnlyReading(const TableStart& start, const RowForm& form) {
  std::vector<const Reading*> possible;
  for (const Reading& reading : start.readings()) {
    if (IsPossible(reading, form)) possible.push_back(&reading);
  }
  // A flawless reading explains away a separator that occurs only inside its quoted cells. TSV allows a quote
  // anywhere, so a tab remains possible.
  const auto flawless = std::ranges::find_if(possible, [](const Reading* reading) {
    return std::ranges::all_of(reading->records, [](const RecordAhead& row) {
      return row.record.valid() && !row.record.has_bare_quote;
    });
  });
  if (flawless != possible.end()) {
    std::erase_if(possible, [&start, reading = *flawless](const Reading* each) {
      return each->style.separator != '\t' && !OccursUnquoted(start, *reading, each->style.separator);
    });
  }
  if (possible.size() == 1) return possible.front();
  if (!possible.empty())
    return absl::InvalidArgumentError(
        "can be read with more than one separator; --separator says which it is");
  if (absl::Status status = CheckLimits(start); !status.ok()) return status;
  return absl::InvalidArgumentError(
      form.columns.empty() ? "has no separator in most of its first lines: a comma, a semicolon, a tab or |"
                           : absl::StrCat("has no row of ", form.columns.size(),
                                          " cells, as --columns names them, in its first lines"));
}

absl::StatusOr<TableHeader> GivenHeader(const TableStart& start, RowForm& form) {
  const std::string_view first_line = start.text().substr(0, start.text().find_first_of("\r\n"));
  if (first_line.size() == 5 && first_line.starts_with("sep=") && kSeparators.contains(first_line[4]))
    return absl::InvalidArgumentError(
        "begins with Excel's sep= line, which is not a row; add --skip-lines 1");
  const absl::StatusOr<const Reading*> reading = OnlyReading(start, form);
  if (!reading.ok()) return reading.status();
  const auto& [style, rows] = **reading;
  TableHeader header = {
      .style = style, .names = Numbered(form.columns), .written = form.columns, .line = rows.front().line};
  if (form.columns.empty()) {
    const size_t width = std::ranges::find_if(rows, IsSplit)->record.cells.size();
    header.names = Numbered(Cells(ColumnsInUse(rows, width, form)));
    header.has_empty_columns = header.names.size() < width;
  }
  for (const std::string& name : form.columns.empty() ? header.names : form.columns) {
    if (!header.text.empty()) header.text += style.separator;
    header.text += '"' + absl::StrReplaceAll(name, {{"\"", "\"\""}}) + '"';
  }
  if (form.columns.empty() && form.key.empty() && form.key_template.empty()) {
    form.key = "1";
    if (form.value.empty() && header.names.size() == 2) form.value = "2";
  }
  return header;
}

absl::Status CheckColumns(const TableHeader& header, const RowForm& form) {
  const Cells& names = header.names;
  std::set<std::string> seen;
  for (const std::string& name : names) {
    if (!IsUtf8(name)) return absl::InvalidArgumentError(kNotUtf8);
    if (!seen.insert(name).second) return WrongColumns("has two columns \"" + name + "\"", names);
  }
  for (const KeyTemplate key = form.Key(); const KeyTemplate::Part& part : key.parts) {
    if (!seen.contains(part.field)) return WrongColumns("has no column \"" + part.field + "\"", names);
  }
  if (names.size() == 1) return WrongColumns("has nothing beside its keys", names);
  if (form.TakesAll()) return absl::OkStatus();
  if (!seen.contains(form.ValueName()))
    return WrongColumns("has no column \"" + form.ValueName() + "\"", names);
  // To leave columns out unasked would lose them. A first one without a name only numbers the rows.
  const size_t numbering = !header.written.empty() && header.written.front().empty() ? 1 : 0;
  const size_t expiry = !form.no_expiry && seen.contains("expires_at") ? 1 : 0;
  if (form.value.empty() && names.size() > 2 + numbering + expiry)
    return WrongColumns("has more columns than key and value", names);
  return absl::OkStatus();
}

}  // namespace

Cells AsHeader(Cells cells) {
  for (std::string& cell : cells) cell = std::string(Trimmed(cell));
  while (!cells.empty() && cells.back().empty()) cells.pop_back();
  return cells;
}

absl::Status CheckHeaderIsNoRow(const TableHeader& header, const RowForm& form) {
  const std::string name = form.Key().parts.front().field;
  const Cells numbers = Numbered(Cells(header.written.size()));
  if (!form.HasHeader() || !HasColumn(numbers, name) || !HasColumn(header.written, name))
    return absl::OkStatus();
  if (header.written.front().empty()) return absl::OkStatus();  // pandas writes ",0,1"
  const uint64_t line = header.line - 1;
  return absl::InvalidArgumentError(absl::StrCat(
      "has \"", name, "\" in line ", line, ", which looks like a row and not like a header. If column ", name,
      " is the key, say --no-header. If that line is the header, say --skip-lines ", line, " and --columns"));
}

absl::StatusOr<TableHeader> FindHeader(const TableStart& start, RowForm& form) {
  absl::StatusOr<TableHeader> header =
      form.HasHeader() ? WrittenHeader(start, form, Spelling::kExact) : GivenHeader(start, form);
  if (form.HasHeader()) {
    // The exact spelling goes first, so that a title "Key" does not hide the header below it.
    absl::StatusOr<TableHeader> loose = WrittenHeader(start, form, Spelling::kAnyCase);
    if (!header.ok() || !CheckColumns(*header, form).ok() ||
        (loose.ok() && HeadsARow(start, *loose, *header)))
      header = std::move(loose);
  }
  if (!header.ok()) return header;
  if (form.HasHeader() && !form.quotes && header->text.starts_with('"')) form.quotes = true;
  header->style.quotes = StyleOf(form, header->style.separator).quotes;
  if (absl::Status status = CheckColumns(*header, form); !status.ok()) return status;
  return header;
}

}  // namespace gyre::cli
