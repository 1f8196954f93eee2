// Tells a header from a title and from a row of data.
#include "client/cli/import/table_header.h"

#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>
#include <algorithm>
#include <optional>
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

// Sets the names of the columns: `names` first, and then spare ones up to `width`.
void NameColumns(TableHeader& header, Cells names, size_t width) {
  const size_t named = names.size();
  header.names = names;
  names.resize(std::max(width, named));
  names = Numbered(std::move(names));
  header.spare_names.assign(names.begin() + static_cast<std::ptrdiff_t>(named), names.end());
}

// The row above `header` that shows it to be a row of data: one that is as wide, with no blank line between.
// So many such rows are `borne` as a title.
const RecordAhead* RowOfTheSameTable(const std::vector<RecordAhead>& rows, size_t header, size_t borne) {
  const RecordAhead* topmost = nullptr;
  size_t wide = 0;
  for (size_t i = header; i-- > 0;) {
    const size_t width = FilledWidth(rows[i].record.cells);
    if (rows[i].record.valid() && width == 0) break;
    if (width >= FilledWidth(rows[header].record.cells) && ++wide > borne) topmost = &rows[i];
  }
  return topmost;
}

TableHeader HeaderAt(const TableStart& start, const Reading& reading, size_t at, const Cells& names) {
  const RecordAhead& row = reading.records[at];
  TableHeader header = {.style = reading.style,
                        .written = AsHeader(row.record.cells),
                        .text = std::string(start.TextOf(row)),
                        .offset = row.offset,
                        .end = row.end(),
                        .line = row.line + row.record.lines};
  NameColumns(header, names, row.record.cells.size());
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
  // A row of data may hold one name by chance, but hardly two.
  const Cells written = AsHeader(found->records[at].record.cells);
  const Cells names = ColumnNames(written, form, spelling);
  const Cells& cells = spelling == Spelling::kExact ? written : names;
  const bool has_two = key.parts.size() > 1 ? HasColumn(cells, key.parts[1].field)
                                            : !form.TakesAll() && HasColumn(cells, form.ValueName());
  const RecordAhead* const above = RowOfTheSameTable(found->records, at, has_two ? 1 : 0);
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

// How well a reading explains a table without a header.
struct Fit {
  size_t columns = 0;
  size_t width = 0;  // including spare columns
  size_t fits = 0;
  size_t misfits = 0;
  bool has_bare_quote = false;
};

// How many columns a table without names has. Columns at the end are spare if all `rows` leave them empty and
// `form` does not ask for them.
size_t ColumnsInUse(const std::vector<RecordAhead>& rows, size_t width, const RowForm& form) {
  // Other columns do not change a value that the user has named.
  if (!form.value.empty() && form.value != "*" && !form.value_is_implied) return width;
  size_t filled = 2;
  for (const RecordAhead& row : rows) filled = std::max(filled, FilledWidth(row.record.cells));
  const KeyTemplate key = form.Key();
  while (width > filled && !key.Has(std::to_string(width))) --width;
  return width;
}

// Returns nothing if no row has at least two cells, and as many as there are columns.
std::optional<Fit> FitOf(const Reading& reading, const RowForm& form) {
  const auto first =
      std::ranges::find_if(reading.records, [](const RecordAhead& row) { return row.record.valid(); });
  if (first == reading.records.end()) return std::nullopt;
  Fit fit = {.columns = form.columns.size(), .width = form.columns.size()};
  if (form.columns.empty()) {
    fit.width = first->record.cells.size();
    fit.columns = ColumnsInUse(reading.records, fit.width, form);
  }
  for (const RecordAhead& row : reading.records) {
    const size_t filled = FilledWidth(row.record.cells);
    const bool fits = filled <= fit.columns && fit.columns <= row.record.cells.size();
    if (fits) ++fit.fits;
    if (!fits && (filled > 0 || !row.record.valid())) ++fit.misfits;
    fit.has_bare_quote = fit.has_bare_quote || row.record.has_bare_quote;
  }
  return fit.fits > 0 && fit.columns > 1 ? std::optional(fit) : std::nullopt;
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

// The reading that fits best. A tie is refused, because a wrong choice would store wrong keys.
absl::StatusOr<std::pair<CellStyle, Fit>> BestReading(const TableStart& start, const RowForm& form) {
  std::vector<std::pair<CellStyle, Fit>> best;
  for (const Reading& reading : start.readings()) {
    const std::optional<Fit> fit = FitOf(reading, form);
    if (!fit || (!best.empty() && fit->misfits > best.front().second.misfits)) continue;
    if (!best.empty() && fit->misfits < best.front().second.misfits) best.clear();
    best.emplace_back(reading.style, *fit);
  }
  // A flawless reading explains away a separator that occurs only inside its quoted cells. TSV allows a quote
  // anywhere, so a tab remains a rival.
  const auto flawless = std::ranges::find_if(
      best, [](const auto& each) { return each.second.misfits == 0 && !each.second.has_bare_quote; });
  if (flawless != best.end()) {
    const Reading& reading = *std::ranges::find(start.readings(), flawless->first.separator,
                                                [](const Reading& each) { return each.style.separator; });
    std::erase_if(best, [&](const auto& each) {
      const char separator = each.first.separator;
      return each.second.has_bare_quote && separator != '\t' && !OccursUnquoted(start, reading, separator);
    });
  }
  if (best.size() > 1)
    return absl::InvalidArgumentError(
        "can be read with more than one separator; --separator says which it is");
  if (best.size() == 1) return best.front();
  if (absl::Status status = CheckLimits(start); !status.ok()) return status;
  return absl::InvalidArgumentError(
      form.columns.empty() ? "has no separator in its first line: a comma, a semicolon, a tab or |"
                           : absl::StrCat("has no row of ", form.columns.size(),
                                          " cells, as --columns names them, in its first lines"));
}

absl::StatusOr<TableHeader> GivenHeader(const TableStart& start, RowForm& form) {
  const std::string_view first_line = start.text().substr(0, start.text().find_first_of("\r\n"));
  if (first_line.size() == 5 && first_line.starts_with("sep=") &&
      kSeparators.find(first_line[4]) != kSeparators.npos)
    return absl::InvalidArgumentError(
        "begins with Excel's sep= line, which is not a row; add --skip-lines 1");
  const absl::StatusOr<std::pair<CellStyle, Fit>> best = BestReading(start, form);
  if (!best.ok()) return best.status();
  const auto& [style, fit] = *best;
  TableHeader header = {
      .style = style, .written = form.columns, .line = start.readings().front().records.front().line};
  NameColumns(header, Numbered(form.columns.empty() ? Cells(fit.columns) : form.columns), fit.width);
  for (const std::string& name : form.columns.empty() ? header.names : form.columns) {
    if (!header.text.empty()) header.text += style.separator;
    header.text += '"' + absl::StrReplaceAll(name, {{"\"", "\"\""}}) + '"';
  }
  header.has_rival = std::ranges::any_of(start.readings(), [&](const Reading& reading) {
    const std::optional<Fit> other = FitOf(reading, form);
    return reading.style.separator != header.style.separator && other && other->misfits == 1;
  });
  header.text.append(header.spare_names.size(), style.separator);
  if (form.columns.empty() && form.key.empty() && form.key_template.empty()) {
    form.key = "1";
    form.value_is_implied = form.value.empty() && header.names.size() == 2;
    if (form.value_is_implied) form.value = "2";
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

absl::Status CheckHeaderIsNoRow(TableHeader& header, const RowForm& form) {
  const std::string name = form.Key().parts.front().field;
  const Cells numbers = Numbered(Cells(header.written.size()));
  if (!form.HasHeader() || !HasColumn(numbers, name) || !HasColumn(header.written, name))
    return absl::OkStatus();
  // pandas numbers columns that have no names.
  header.of_numbers = std::ranges::all_of(header.written, [&](const std::string& cell) {
    return cell.empty() || cell == "0" || HasColumn(numbers, cell);
  });
  if (header.of_numbers) return absl::OkStatus();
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
  header->style.quotes = !form.no_quotes;
  if (absl::Status status = CheckColumns(*header, form); !status.ok()) return status;
  return header;
}

}  // namespace gyre::cli
