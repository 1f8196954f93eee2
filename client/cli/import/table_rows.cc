// Rows out of a table, below its header.
#include <absl/container/flat_hash_set.h>
#include <absl/strings/ascii.h>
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

// Whether each line of `text` is a row of TSV with so many `columns`, if no cell is quoted.
bool ArePlainRows(std::string_view text, CellStyle style, size_t columns) {
  while (!text.empty()) {
    const Record line = ParseRecord(text, style.WithoutQuotes());
    const size_t filled = FilledWidth(line.cells);
    if (!line.valid() || filled > columns || (filled > 0 && line.cells.size() < columns)) return false;
    text.remove_prefix(line.bytes);
  }
  return true;
}

class CellRows final : public Rows {
 public:
  // `may_repeat_header`: the input may be several files that were joined.
  CellRows(TextInput& input, RowForm form, TableHeader header, bool may_repeat_header)
      : form_(std::move(form)),
        key_(form_.Key()),
        header_(std::move(header)),
        reader_(input, header_.style, header_.line),
        skipped_{.title_lines = header_.title_lines, .empty_columns = header_.has_empty_columns} {
    for (const std::string& name : header_.written) {
      if (may_repeat_header && !name.empty()) names_.insert(absl::AsciiStrToLower(name));
      longest_name_ = std::max(longest_name_, name.size());
    }
  }

  absl::StatusOr<bool> Next(Row& row) override {
    for (Record record;;) {
      const absl::StatusOr<RecordReader::Found> found = reader_.Next(row, record);
      if (!found.ok()) return found.status();
      if (*found == RecordReader::Found::kEnd) return false;
      if (const char* doubt = DoubtAbout(row, record))
        return absl::InvalidArgumentError(absl::StrCat("line ", row.line, " ", doubt));
      if (*found == RecordReader::Found::kLost) return Lost(row);
      if (row.status.ok() && FilledWidth(record.cells) == 0) continue;
      if (row.status.ok() && IsHeader(record.cells)) {
        const auto is_same = [](const std::string& a, const std::string& b) {
          return absl::EqualsIgnoreCase(a, b);
        };
        if (!std::ranges::equal(AsHeader(record.cells), header_.written, is_same)) return SecondHeader(row);
        ++skipped_.headers;
        continue;
      }
      Take(record, row);
      return true;
    }
  }

  std::string what() const override {
    const char separator = header_.style.separator;
    const std::string name = separator == '\t' ? "tabs" : std::string("'") + separator + "'";
    return absl::StrCat("a table with ", name, " between its columns ", absl::StrJoin(header_.names, ", "));
  }

  Skipped skipped() const override { return skipped_; }

 private:
  bool is_tsv() const { return header_.style.separator == '\t'; }

  // Why it is unknown what the row means, and where the next one begins; or nullptr.
  const char* DoubtAbout(const Row& row, const Record& record) {
    if (!form_.escapes && LooksEscaped(row.text, record, header_.style.separator))
      return "has a backslash that may be an escape. Import the file again: with --escapes if it is an "
             "export of PostgreSQL or MySQL, or with --no-escapes to keep backslashes";
    if (!is_tsv()) return nullptr;
    // An export would have doubled this backslash, so the file is none.
    if (!form_.escapes && absl::StrContains(row.text, '\\')) form_.escapes = false;
    if (form_.quotes || !header_.style.quotes || !record.valid()) return nullptr;
    has_bare_quote_ = has_bare_quote_ || record.has_bare_quote;  // A program that quotes writes none.
    if ((has_bare_quote_ && (row.text.starts_with('"') || absl::StrContains(row.text, "\t\""))) ||
        (record.lines > 1 && ArePlainRows(row.text, header_.style, header_.names.size())))
      return "has quotes that may be part of its cells. Import the file again with --quotes or --no-quotes";
    return nullptr;
  }

  // A row of data may hold one column's name by chance, but hardly two. With --columns, it must hold all.
  // The name of the key's column suffices elsewhere in the row, because the keys below it would be wrong.
  bool IsHeader(const Cells& cells) const {
    absl::flat_hash_set<std::string> found;
    for (size_t i = 0; i < cells.size() && !names_.empty(); ++i) {
      if (cells[i].size() > longest_name_ + 2) continue;  // It may have a space at each end.
      const std::string name = absl::AsciiStrToLower(std::string(Trimmed(cells[i])));
      if (!names_.contains(name)) continue;
      const std::string& key = key_.parts.front().field;
      if (form_.HasHeader() && absl::EqualsIgnoreCase(name, key) &&
          (i >= header_.names.size() || header_.names[i] != key))
        return true;
      found.insert(name);
    }
    return found.size() >= std::max<size_t>(2, form_.HasHeader() ? 0 : names_.size());
  }

  absl::Status SecondHeader(const Row& row) const {
    return absl::InvalidArgumentError(absl::StrCat(
        "line ", row.line,
        " is a header with other columns, or in another order; import each table by itself",
        form_.HasHeader() ? ". If it is a row, skip the first header with --skip-lines, and give --columns"
                          : ""));
  }

  void Take(const Record& record, Row& row) {
    if (row.status.ok()) row.status = TakeCells(record, row);
    if (row.status.ok()) return;
    if (is_tsv() && record.has_bad_quote()) {
      row.status = absl::InvalidArgumentError(
          absl::StrCat(row.status.message(), "; if the file does not quote its cells, use --no-quotes"));
    }
    row.form = form_;
    row.header = header_.text;
  }

  absl::Status TakeCells(const Record& record, Row& row) {
    const Cells& cells = record.cells;
    const size_t columns = header_.names.size();
    if (cells.size() < columns || FilledWidth(cells) > columns) {
      const bool fills_empty_column = cells.size() > columns && header_.has_empty_columns;
      return absl::InvalidArgumentError(
          absl::StrCat("has ", cells.size() < columns ? cells.size() : FilledWidth(cells), " cells, and the ",
                       form_.HasHeader() ? "header " : "table ", columns,
                       fills_empty_column ? "; name all columns with --columns" : ""));
    }
    if (!IsUtf8(row.text)) return absl::InvalidArgumentError(kNotUtf8);
    fields_.resize(columns);
    for (size_t i = 0; i < columns; ++i) fields_[i] = {header_.names[i], cells[i]};
    for (const size_t i : record.nulls) {
      if (i < columns && cells[i] == "N") fields_[i] = {header_.names[i], "null", /*is_json=*/true};
    }
    return TakeFields(fields_, form_, key_, row);
  }

  // The options that continue this import at `line`; empty if no options would read the rest the same way.
  std::string OptionsToContinue(uint64_t line) const {
    const auto has_comma = [](const std::string& name) { return absl::StrContains(name, ','); };
    const bool is_numbered = header_.written.empty();
    if (form_.skip_lines > 0 || header_.style.padded || header_.style.cr_ends || header_.has_empty_columns ||
        std::ranges::any_of(header_.names, has_comma) || (is_numbered && header_.names.size() > 2))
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
    return absl::InvalidArgumentError(absl::StrCat(
        "line ", row.line, " ", row.status.message(),
        ". The lines after it could be rows or the rest of that cell, so they were not read. ",
        is_tsv() ? "If the file does not quote its cells, use --no-quotes. Otherwise, correct" : "Correct",
        " the row, and import the file again", options.empty() ? "" : "; to continue from that row, add ",
        options));
  }

  RowForm form_;
  const KeyTemplate key_;
  const TableHeader header_;
  RecordReader reader_;
  Skipped skipped_;
  absl::flat_hash_set<std::string> names_;  // of the header, in lower case; empty if it cannot come again
  size_t longest_name_ = 0;
  bool has_bare_quote_ = false;  // in some row so far
  std::vector<Field> fields_;    // of the current row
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
