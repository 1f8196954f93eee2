// Rows out of a table, below its header.
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <optional>
#include <utility>

#include "client/cli/base/text.h"
#include "client/cli/import/rows.h"
#include "client/cli/import/table_header.h"

namespace gyre::cli {
namespace {

constexpr size_t kLinesMax = 100'000;  // of a cell

class CellRows final : public Rows {
 public:
  CellRows(TextInput* input, RowForm form, TableHeader header, Lines ahead, uint64_t number)
      : input_(input),
        form_(std::move(form)),
        header_(std::move(header)),
        ahead_(std::move(ahead)),
        begin_(number + header_.lines) {
    ahead_.erase(ahead_.begin(), ahead_.begin() + static_cast<std::ptrdiff_t>(header_.lines));
    skipped_.title_lines = header_.title_lines;
    skipped_.header_of_numbers = header_.of_numbers;
    skipped_.empty_columns = header_.empty_columns;
  }

  absl::StatusOr<bool> Next(Row& row) override {
    for (;;) {
      Cells cells;
      absl::StatusOr<bool> more = NextCells(row, cells);
      if (!more.ok() || !*more) return more;
      const Cells trimmed = AsHeader(cells);
      if (row.status.ok() && trimmed.empty()) continue;
      if (row.status.ok() && std::ranges::is_permutation(trimmed, header_.written)) {
        if (trimmed != header_.written) {
          return absl::InvalidArgumentError(
              absl::StrCat("line ", row.line,
                           " is a header with the columns in another order; import each table by itself"));
        }
        ++skipped_.headers;
        continue;
      }
      if (row.status.ok()) row.status = Take(std::move(cells), row);
      if (!row.status.ok()) {
        row.form = form_;
        row.header = header_.text;
      }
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
  absl::StatusOr<std::string> NextLine() {
    if (ahead_.empty()) return input_ == nullptr ? std::string() : input_->NextLine();
    std::string line = std::move(ahead_.front());
    ahead_.pop_front();
    return line;
  }

  // Many programs write TSV without any quoting. nullopt: it is no TSV, or no whole row when it is read so.
  std::optional<Cells> AsPlainTsv(const std::string& line) const {
    if (header_.style.separator != '\t') return std::nullopt;
    Cells cells;
    const bool whole = CellParser({.separator = '\t', .padded = header_.style.padded, .quotes = false})
                           .Add(line, cells)
                           .ok();
    return whole && cells.size() == header_.names.size() ? std::optional(std::move(cells)) : std::nullopt;
  }

  // Reads `lines` until they make a row. OUT_OF_RANGE: there is none. `wrong` says what is wrong with the
  // row.
  absl::Status ReadRow(Lines& lines, Cells& cells, absl::Status& wrong) {
    CellParser parser(header_.style);
    for (size_t bytes = 0;;) {
      absl::StatusOr<std::string> line = NextLine();
      if (!line.ok()) return line.status();
      if (lines.empty()) DropByteOrderMark(*line);
      if (lines.empty() && line->empty()) return absl::OutOfRangeError("the table has ended");
      const bool at_end = line->empty();
      const absl::StatusOr<bool> whole = parser.Add(*line, cells);
      bytes += line->size();
      if (!at_end) lines.push_back(*std::move(line));
      if (whole.value_or(false)) {
        if (lines.size() > 1 && AsPlainTsv(lines[0]) && AsPlainTsv(lines[1]))
          skipped_.maybe_rows += lines.size() - 1;
        return absl::OkStatus();
      }
      if (!whole.ok() && lines.size() == 1) {
        wrong = absl::InvalidArgumentError(whole.status().message());
        return absl::OkStatus();
      }
      if (!whole.ok() || at_end || bytes > TextInput::kLineBytesMax || lines.size() > kLinesMax) {
        wrong = absl::InvalidArgumentError("has a quote that is not closed");
        return absl::OkStatus();
      }
    }
  }

  // The cells of the next row. A wrong one costs its first line: what an open quote took along is read again.
  absl::StatusOr<bool> NextCells(Row& row, Cells& cells) {
    Lines lines;
    row = Row{.line = begin_};
    if (absl::Status status = ReadRow(lines, cells, row.status); !status.ok())
      return absl::IsOutOfRange(status) ? absl::StatusOr<bool>(false) : status;
    if (!row.status.ok()) {
      ahead_.insert(ahead_.begin(), std::make_move_iterator(lines.begin() + 1),
                    std::make_move_iterator(lines.end()));
      lines.resize(1);
      if (std::optional<Cells> plain = AsPlainTsv(lines.front())) {
        cells = *std::move(plain);
        row.status = absl::OkStatus();
      }
    }
    row.text = absl::StrJoin(lines, "");
    begin_ += lines.size();
    return true;
  }

  absl::Status Take(Cells cells, Row& row) const {
    const Cells& names = header_.names;
    while (cells.size() > names.size() && Trimmed(cells.back()).empty()) cells.pop_back();
    if (cells.size() != names.size()) {
      return absl::InvalidArgumentError(absl::StrCat("has ", cells.size(), " cells, and the ",
                                                     form_.HasHeader() ? "header " : "table ", names.size()));
    }
    if (!IsUtf8(row.text)) return absl::InvalidArgumentError(kNotUtf8);
    std::vector<Field> fields(cells.size());
    for (size_t i = 0; i < cells.size(); ++i) fields[i] = {names[i], cells[i]};
    return TakeFields(fields, form_, row);
  }

  TextInput* const input_;  // null: there are only the lines ahead
  const RowForm form_;
  const TableHeader header_;
  Lines ahead_;     // read, and not yet taken apart
  uint64_t begin_;  // number of the next line
  Skipped skipped_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Rows>> TableRows(TextInput* input, RowForm form, Lines ahead,
                                                uint64_t number) {
  absl::StatusOr<TableHeader> header = FindHeader(ahead, number, form);
  if (!header.ok()) return header.status();
  if (input != nullptr) {  // a rejected row comes with its header
    if (absl::Status status = CheckHeaderIsNoRow(*header, number, form); !status.ok()) return status;
  }
  return std::make_unique<CellRows>(input, std::move(form), *std::move(header), std::move(ahead), number);
}

}  // namespace gyre::cli
