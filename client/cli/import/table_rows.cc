// Rows out of a table, below its header.
#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <utility>

#include "client/cli/base/text.h"
#include "client/cli/import/record_reader.h"
#include "client/cli/import/rows.h"
#include "client/cli/import/table_header.h"

namespace gyre::cli {
namespace {

// Some databases write \" for a quote, \N for a null, and a backslash before a separator or a line break.
// JSON has escaped quotes too, but only between plain ones.
bool LooksEscaped(std::string_view cell) {
  if (cell == "\\N" || cell.ends_with('\\')) return true;
  size_t quote = cell.find('"');
  if (quote == cell.npos) return false;
  while (quote != cell.npos && quote > 0 && cell[quote - 1] == '\\') quote = cell.find('"', quote + 1);
  return quote == cell.npos;
}

// Adds the likely cause to the error of a row that could not be split into its cells.
absl::Status WithBackslashHint(const Row& row, char separator) {
  if (!absl::StrContains(row.text, "\\\"") && !absl::StrContains(row.text, std::string{'\\', separator}))
    return row.status;
  return absl::InvalidArgumentError(
      absl::StrCat(row.status.message(), " (a backslash does not escape a quote or a separator)"));
}

class CellRows final : public Rows {
 public:
  // `may_repeat_header`: the input may be several files that were joined.
  CellRows(TextInput& input, RowForm form, TableHeader header, bool may_repeat_header)
      : form_(std::move(form)),
        header_(std::move(header)),
        may_repeat_header_(may_repeat_header),
        reader_(input, header_.style, header_.names.size(), header_.line),
        oddities_{.title_lines = header_.title_lines,
                  .header_of_numbers = header_.of_numbers,
                  .has_rival_separator = header_.has_rival,
                  .has_spare_columns = !form_.HasHeader() && !header_.spare_names.empty()} {}

  absl::StatusOr<bool> Next(Row& row) override {
    for (Cells cells;;) {
      const absl::StatusOr<RecordReader::Found> found = reader_.Next(row, cells);
      if (!found.ok()) return found.status();
      if (*found == RecordReader::Found::kEnd) return false;
      if (*found == RecordReader::Found::kLost) return Lost(row);
      if (row.status.ok() && FilledWidth(cells) == 0) continue;
      if (!row.status.ok() || !IsHeader(cells)) {
        Take(cells, row);
        return true;
      }
      if (AsHeader(cells) != header_.written) {
        return absl::InvalidArgumentError(
            absl::StrCat("line ", row.line,
                         " is a header with the columns in another order; import each table by itself"));
      }
      ++oddities_.headers;
    }
  }

  std::string what() const override {
    const char separator = header_.style.separator;
    const std::string name = separator == '\t' ? "tabs" : std::string("'") + separator + "'";
    return absl::StrCat("a table with ", name, " between its columns ", absl::StrJoin(header_.names, ", "));
  }

  Oddities oddities() const override {
    Oddities all = oddities_;
    all.maybe_rows = reader_.maybe_rows();
    all.ordinary_quotes = reader_.ordinary_quotes();
    return all;
  }

 private:
  bool IsHeader(const Cells& cells) const {
    const Cells& written = header_.written;
    return may_repeat_header_ && std::ranges::find(written, Trimmed(cells.front())) != written.end() &&
           std::ranges::is_permutation(AsHeader(cells), written);
  }

  void Take(const Cells& cells, Row& row) {
    if (row.status.ok()) row.status = CheckWidth(cells);
    if (!row.status.ok()) row.status = WithBackslashHint(row, header_.style.separator);
    if (row.status.ok()) row.status = TakeCells(cells, row);
    if (row.status.ok()) return;
    row.form = form_;
    row.header = header_.text;
  }

  absl::Status CheckWidth(const Cells& cells) const {
    // With only a key and a value by default, a further cell would be left out unasked.
    const size_t spare = form_.value.empty() && !form_.TakesAll() ? 0 : header_.spare_names.size();
    const size_t columns = header_.names.size();
    const size_t width = cells.size() < columns ? cells.size() : std::max(FilledWidth(cells), columns);
    if (width >= columns && width <= columns + spare) return absl::OkStatus();
    return absl::InvalidArgumentError(
        absl::StrCat("has ", width, " cells, and the ", form_.HasHeader() ? "header " : "table ", columns));
  }

  absl::Status TakeCells(const Cells& cells, Row& row) {
    if (!IsUtf8(row.text)) return absl::InvalidArgumentError(kNotUtf8);
    if (row.text.find('\\') != std::string::npos && std::ranges::any_of(cells, LooksEscaped))
      oddities_.backslashes.Add(row.line);
    const size_t columns = header_.names.size();
    std::vector<Field> fields(std::max(FilledWidth(cells), columns));
    for (size_t i = 0; i < fields.size(); ++i)
      fields[i] = {i < columns ? header_.names[i] : header_.spare_names[i - columns], cells[i]};
    if (fields.size() == columns) return TakeFields(fields, form_, row);
    RowForm wider = form_;
    if (wider.value_is_implied) wider.value = "*";
    if (wider.TakesAll()) oddities_.wider_rows.Add(row.line);
    return TakeFields(fields, wider, row);
  }

  // The options that continue this import at `line`; empty if no options would read the rest the same way.
  std::string OptionsToContinue(uint64_t line) const {
    const auto has_comma = [](const std::string& name) { return absl::StrContains(name, ','); };
    const bool is_numbered = header_.written.empty();
    if (form_.skip_lines > 0 || header_.style.padded || header_.style.cr_ends ||
        !header_.spare_names.empty() || std::ranges::any_of(header_.names, has_comma) ||
        (is_numbered && header_.names.size() > 2))
      return "";
    const char separator = header_.style.separator;
    std::string options = absl::StrCat("--skip-lines ", line - 1);
    if (form_.separator == '\0')
      options += " --separator " + (separator == '\t' ? "tab" : AsShellWord(std::string(1, separator)));
    if (!form_.HasHeader()) return options;
    Cells names = header_.names;
    if (header_.written.front().empty()) names.front().clear();
    return options + " --columns " + AsShellWord(absl::StrJoin(names, ","));
  }

  absl::Status Lost(const Row& row) const {
    const std::string options = OptionsToContinue(row.line);
    return absl::InvalidArgumentError(
        absl::StrCat("line ", row.line, " ", WithBackslashHint(row, header_.style.separator).message(),
                     ". The lines after it could be rows or the rest of that cell, so they were not read. ",
                     header_.style.separator == '\t'
                         ? "If the file does not quote its cells, use --no-quotes. Otherwise, correct"
                         : "Correct",
                     " the row, and import the file again",
                     options.empty() ? "" : "; to continue from that row, add ", options));
  }

  const RowForm form_;
  const TableHeader header_;
  const bool may_repeat_header_;
  RecordReader reader_;
  Oddities oddities_;
};

}  // namespace

std::unique_ptr<Rows> TableRows(TextInput& input, RowForm form, TableHeader header) {
  input.Skip(header.end);
  return std::make_unique<CellRows>(input, std::move(form), std::move(header), /*may_repeat_header=*/true);
}

Row ReadTableRow(const std::string& header_text, const std::string& text, RowForm form) {
  const absl::StatusOr<TableStart> start = TableStart::Peek(*TextInput::OfText(header_text), 1, form);
  absl::StatusOr<TableHeader> header = start.ok() ? FindHeader(*start, form) : start.status();
  if (!header.ok()) return {.status = header.status()};
  const std::unique_ptr<TextInput> input = TextInput::OfText(text);
  CellRows rows(*input, form, *std::move(header), /*may_repeat_header=*/false);
  Row row;
  Row more;
  const absl::StatusOr<bool> first = rows.Next(row);
  if (first.ok() && !*first) return {.status = absl::InvalidArgumentError("has an empty \"text\"")};
  if (first.ok() && !rows.Next(more).value_or(true)) return row;
  return {.text = text,
          .status = first.ok() ? absl::InvalidArgumentError("has several rows in its \"text\"") : row.status,
          .form = std::move(form),
          .header = header_text};
}

}  // namespace gyre::cli
