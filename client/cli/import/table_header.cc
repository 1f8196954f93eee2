// Tells a header from a title and from a row of data.
#include "client/cli/import/table_header.h"

#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>
#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "client/cli/base/text.h"

namespace gyre::cli {
namespace {

constexpr std::array kSeparators = {',', ';', '\t', '|'};
constexpr size_t kColumnsShown = 20;

struct RowAhead {
  size_t begin = 0;  // places of its lines
  size_t end = 0;
  absl::Status status = {};
  Cells cells = {};  // as a header
  size_t width = 0;  // with the empty cells at its end; 0: it is no row
};

std::vector<RowAhead> RowsAhead(const Lines& ahead, CellParser::Style style) {
  std::vector<RowAhead> rows;
  for (size_t begin = 0; begin < ahead.size(); begin = rows.back().end) {
    RowAhead& row = rows.emplace_back(RowAhead{.begin = begin, .end = begin});
    CellParser parser(style);
    absl::StatusOr<bool> whole = false;
    while (whole.ok() && !*whole && row.end < ahead.size()) whole = parser.Add(ahead[row.end++], row.cells);
    if (whole.value_or(false)) {
      row.width = row.cells.size();
      row.cells = AsHeader(std::move(row.cells));
    } else {  // a title may be anything
      row = {.begin = begin, .end = begin + 1, .status = whole.status()};
    }
  }
  return rows;
}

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

// A title has fewer cells than the header.
absl::Status NoSuchColumn(const Lines& ahead, const std::string& name) {
  Cells widest;
  for (const char separator : kSeparators) {
    for (RowAhead& row : RowsAhead(ahead, {.separator = separator, .padded = true})) {
      if (absl::IsOutOfRange(row.status))
        return absl::InvalidArgumentError(
            absl::StrCat("has more than ", kCellsMax, " columns, which is the limit"));
      if (row.cells.size() > std::max<size_t>(widest.size(), 1)) widest = std::move(row.cells);
    }
  }
  return WrongColumns("has no column \"" + name + "\"", std::move(widest));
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
// So many such rows are `borne` as a title.
const RowAhead* RowOfTheSameTable(const std::vector<RowAhead>& rows, size_t header, size_t borne) {
  const RowAhead* topmost = nullptr;
  size_t wide = 0;
  for (size_t i = header; i-- > 0;) {
    if (rows[i].status.ok() && rows[i].cells.empty()) break;
    if (rows[i].cells.size() >= rows[header].cells.size() && ++wide > borne) topmost = &rows[i];
  }
  return topmost;
}

TableHeader HeaderAt(const Lines& ahead, const RowAhead& row, const Cells& names, char separator) {
  TableHeader header = {
      .style = {.separator = separator}, .names = names, .written = row.cells, .lines = row.end};
  for (size_t i = 0; i < row.end; ++i) {
    if (i >= row.begin) header.text += ahead[i];
    if (i < row.begin && ahead[i].find_first_not_of(std::string(" \r\n") + separator) != std::string::npos)
      ++header.title_lines;
  }
  Cells cells;
  CellParser({.separator = separator}).Add(header.text, cells).IgnoreError();
  header.style.padded =
      cells.size() > 1 && std::all_of(cells.begin() + 1, cells.end(),
                                      [](const std::string& cell) { return cell.starts_with(' '); });
  return header;
}

std::string SeparatorsOf(const RowForm& form) {
  return form.separator != '\0' ? std::string(1, form.separator)
                                : std::string(kSeparators.begin(), kSeparators.end());
}

// The first line that names the key's column, with any separator.
absl::StatusOr<TableHeader> WrittenHeader(const Lines& ahead, uint64_t first, const RowForm& form,
                                          Spelling spelling) {
  const KeyTemplate key = form.Key();
  const std::string& name = key.parts.front().field;
  std::vector<RowAhead> rows;
  size_t at = 0;
  char found_with = '\0';
  for (const char separator : SeparatorsOf(form)) {
    std::vector<RowAhead> tried = RowsAhead(ahead, {.separator = separator, .padded = true});
    const auto row = std::ranges::find_if(tried, [&](const RowAhead& each) {
      return HasColumn(ColumnNames(each.cells, form, spelling), name);
    });
    if (row == tried.end() || (found_with != '\0' && row->begin >= rows[at].begin)) continue;
    at = static_cast<size_t>(row - tried.begin());
    rows = std::move(tried);
    found_with = separator;
  }
  if (found_with == '\0') return NoSuchColumn(ahead, name);
  // A row of data may hold one name by chance, but hardly two.
  const Cells names = ColumnNames(rows[at].cells, form, spelling);
  const Cells& cells = spelling == Spelling::kExact ? rows[at].cells : names;
  const bool has_two = key.parts.size() > 1 ? HasColumn(cells, key.parts[1].field)
                                            : !form.TakesAll() && HasColumn(cells, form.ValueName());
  const RowAhead* const above = RowOfTheSameTable(rows, at, has_two ? 1 : 0);
  if (above == nullptr) return HeaderAt(ahead, rows[at], names, found_with);
  const uint64_t line = first + rows[at].begin;
  return WrongColumns(
      absl::StrCat("has no column \"", name, "\" in line ", first + above->begin, ". Line ", line,
                   " holds that word; if it is the header, say --skip-lines ", line - 1),
      above->cells);
}

// How many columns a table without names has. Many programs end each row with a separator, so columns at the
// end do not count if all `rows` leave them empty and `form` does not ask for them. REQUIRES: there is a row.
size_t ColumnsInUse(const std::vector<RowAhead>& rows, const RowForm& form) {
  size_t filled = 2;
  for (const RowAhead& row : rows) filled = std::max(filled, row.cells.size());
  size_t columns = rows.front().width;
  if (!form.value.empty() && form.value != "*") return columns;  // Other columns do not change that value.
  const KeyTemplate key = form.Key();
  while (columns > filled && !key.Has(std::to_string(columns))) --columns;
  return columns;
}

// With the separator that gives the most lines as many cells as there are columns, or as the first line has.
absl::StatusOr<TableHeader> GivenHeader(const Lines& ahead, RowForm& form) {
  for (const char separator : kSeparators) {
    if (ahead.front().substr(0, ahead.front().find_first_of("\r\n")) == std::string("sep=") + separator)
      return absl::InvalidArgumentError(
          "begins with Excel's sep= line, which is not a row; add --skip-lines 1");
  }
  TableHeader header;
  std::pair<size_t, size_t> best;  // such lines, and their cells
  bool is_tied = false;
  for (const char separator : SeparatorsOf(form)) {
    std::vector<RowAhead> rows;
    for (RowAhead& row : RowsAhead(ahead, {.separator = separator, .quotes = !form.no_quotes})) {
      if (absl::IsOutOfRange(row.status)) return NoSuchColumn(ahead, "");
      if (row.width > 0) rows.push_back(std::move(row));
    }
    if (rows.empty()) continue;
    const size_t width = form.columns.empty() ? ColumnsInUse(rows, form) : form.columns.size();
    const auto fits = [width](const RowAhead& row) {
      return row.cells.size() <= width && width <= row.width;
    };
    const size_t lines = width > 1 ? std::ranges::count_if(rows, fits) : 0;
    if (lines == 0 || lines < best.first) continue;
    is_tied = lines == best.first;
    best = {lines, width};
    header.style.separator = separator;
    header.empty_columns = form.columns.empty() ? rows.front().width - width : 0;
  }
  if (is_tied)
    return absl::InvalidArgumentError(
        "can be read with more than one separator; --separator says which it is");
  if (best.first == 0) {
    return absl::InvalidArgumentError(
        form.columns.empty() ? "has no separator in its first line: a comma, a semicolon, a tab or |"
                             : absl::StrCat("has no row of ", form.columns.size(),
                                            " cells, as --columns names them, in its first lines"));
  }
  header.written = form.columns;
  header.names = Numbered(form.columns.empty() ? Cells(best.second) : form.columns);
  for (const std::string& name : header.names) {
    if (!header.text.empty()) header.text += header.style.separator;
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
  if (form.value.empty() && names.size() > 2 + numbering)
    return WrongColumns("has more columns than key and value", names);
  return absl::OkStatus();
}

}  // namespace

Cells AsHeader(Cells cells) {
  for (std::string& cell : cells) cell = std::string(Trimmed(cell));
  while (!cells.empty() && cells.back().empty()) cells.pop_back();
  return cells;
}

absl::Status CheckHeaderIsNoRow(TableHeader& header, uint64_t first, const RowForm& form) {
  const std::string name = form.Key().parts.front().field;
  const Cells numbers = Numbered(Cells(header.written.size()));
  if (!form.HasHeader() || !HasColumn(numbers, name) || !HasColumn(header.written, name))
    return absl::OkStatus();
  // pandas numbers columns that have no names.
  header.of_numbers = std::ranges::all_of(header.written, [&](const std::string& cell) {
    return cell.empty() || cell == "0" || HasColumn(numbers, cell);
  });
  if (header.of_numbers) return absl::OkStatus();
  const uint64_t line = first + header.lines - 1;
  return absl::InvalidArgumentError(absl::StrCat(
      "has \"", name, "\" in line ", line, ", which looks like a row and not like a header. If column ", name,
      " is the key, say --no-header. If that line is the header, say --skip-lines ", line, " and --columns"));
}

absl::StatusOr<TableHeader> FindHeader(const Lines& ahead, uint64_t first, RowForm& form) {
  absl::StatusOr<TableHeader> header =
      form.HasHeader() ? WrittenHeader(ahead, first, form, Spelling::kExact) : GivenHeader(ahead, form);
  // The exact spelling goes first, so that a title "Key" does not hide the header below it.
  if (form.HasHeader() && (!header.ok() || !CheckColumns(*header, form).ok()))
    header = WrittenHeader(ahead, first, form, Spelling::kAnyCase);
  if (!header.ok()) return header;
  header->style.quotes = !form.no_quotes;
  if (absl::Status status = CheckColumns(*header, form); !status.ok()) return status;
  return header;
}

}  // namespace gyre::cli
