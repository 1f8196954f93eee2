// Rows out of a table whose header names the columns. libcsv takes the fields apart.
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <array>
#include <csv.h>
#include <optional>
#include <utility>

#include "client/cli/json_text.h"
#include "client/cli/rows.h"
#include "client/cli/text.h"

namespace gyre::cli {
namespace {

constexpr std::array kSeparators = {',', ';', '\t', '|'};
constexpr size_t kColumnsShown = 20;
constexpr size_t kCellsMax = 16384;    // of a row, as spreadsheets have them
constexpr size_t kLinesMax = 100'000;  // of a cell
constexpr char kNotUtf8[] = "is not UTF-8: where it is Latin-1 or of Windows, say --encoding WINDOWS-1252";

using Cells = std::vector<std::string>;

std::string Trim(const std::string& cell) {
  const size_t begin = cell.find_first_not_of(kBlanks);
  return begin == std::string::npos ? "" : cell.substr(begin, cell.find_last_not_of(kBlanks) + 1 - begin);
}

bool IsBlank(const Cells& cells) {
  return std::ranges::all_of(cells, [](const std::string& cell) { return Trim(cell).empty(); });
}

// One line after another, until they make a row.
class Parser {
 public:
  // `padded`: spaces around a cell are layout. Else they belong to it: nothing of what somebody brings is
  // left out.
  explicit Parser(char separator, bool padded = false) {
    csv_init(&parser_, CSV_STRICT | CSV_STRICT_FINI);
    csv_set_delim(&parser_, static_cast<unsigned char>(separator));
    csv_set_space_func(&parser_, padded ? IsSpace : IsNothing);
  }
  Parser(const Parser&) = delete;
  Parser& operator=(const Parser&) = delete;
  ~Parser() { csv_free(&parser_); }

  // True: `cells` is a row. False: it goes on in the next line, as a quote is open.
  absl::StatusOr<bool> Add(std::string_view line, Cells& cells) {
    // Plain TSV has no quoting: where no cell begins with a quote, one is a character like any other.
    const bool plain = csv_get_delim(&parser_) == '\t' && !in_row_ && !line.starts_with('"') &&
                       line.find("\t\"") == line.npos;
    csv_set_opts(&parser_, plain ? 0 : CSV_STRICT | CSV_STRICT_FINI);
    Done done;
    const size_t taken = csv_parse(&parser_, line.data(), line.size(), OnField, OnRow, &done);
    in_row_ = done.rows == 0;
    return Judge(taken == line.size(), done, cells);
  }
  // The last line may lack its end.
  absl::StatusOr<bool> End(Cells& cells) {
    Done done;
    return Judge(csv_fini(&parser_, OnField, OnRow, &done) == 0, done, cells);
  }

 private:
  struct Done {
    Cells cells;
    size_t count = 0;
    int rows = 0;
  };
  static int IsSpace(unsigned char c) { return c == ' '; }
  static int IsNothing(unsigned char) { return 0; }
  static void OnField(void* text, size_t size, void* done) {
    Done& row = *static_cast<Done*>(done);
    if (++row.count <= kCellsMax) row.cells.emplace_back(static_cast<const char*>(text), size);
  }
  static void OnRow(int /*end*/, void* done) { ++static_cast<Done*>(done)->rows; }

  absl::StatusOr<bool> Judge(bool right, Done& done, Cells& cells) {
    if (done.count + open_.size() > kCellsMax) {
      open_.clear();
      return absl::InvalidArgumentError(absl::StrCat("has more than ", kCellsMax, " cells"));
    }
    std::ranges::move(done.cells, std::back_inserter(open_));
    if (!right || done.rows > 1) {
      open_.clear();
      return absl::InvalidArgumentError(
          right ? "has a carriage return in a cell without quotes"
                : "has a quote where none can be: in a quoted cell it is written \"\"");
    }
    if (done.rows == 0) return false;
    cells = std::exchange(open_, {});
    return true;
  }

  csv_parser parser_;
  bool in_row_ = false;
  Cells open_;  // of a row that goes on
};

class CellRows final : public Rows {
 public:
  CellRows(TextInput* input, RowForm form, Lines ahead, uint64_t number)
      : input_(input), form_(std::move(form)), ahead_(std::move(ahead)), begin_(number) {}

  // Looks for the header in the first lines, with each separator.
  absl::Status Begin() {
    const std::string key = form_.KeyName();
    for (const char separator : kSeparators) {
      if (FindHeader(separator, key)) return CheckColumns();
    }
    return absl::InvalidArgumentError("has no column \"" + key + "\"" + Columns());
  }

  absl::StatusOr<bool> Next(Row& row) override {
    for (;;) {
      Cells cells;
      absl::StatusOr<bool> more = NextCells(row, cells);
      if (!more.ok() || !*more) return more;
      if (row.status.ok() && IsBlank(cells)) continue;
      if (row.status.ok()) row.status = Take(std::move(cells), row);
      if (!row.status.ok()) {
        row.form = form_;
        row.header = header_line_;
      }
      return true;
    }
  }

  std::string what() const override {
    const std::string name = separator_ == '\t' ? "tabs" : std::string("'") + separator_ + "'";
    return absl::StrCat("a table with ", name, " between its columns ", absl::StrJoin(header_, ", "));
  }

 private:
  bool FindHeader(char separator, const std::string& key) {
    std::optional<Parser> parser(std::in_place, separator);
    Cells cells;
    for (size_t i = 0; i < ahead_.size(); ++i) {
      absl::StatusOr<bool> row = parser->Add(ahead_[i], cells);
      if (row.ok() && !*row && i + 1 == ahead_.size()) row = parser->End(cells);
      if (!row.ok()) parser.emplace(separator);  // a title may be anything
      if (!row.value_or(false)) continue;
      padded_ = std::all_of(cells.begin() + 1, cells.end(),
                            [](const std::string& cell) { return cell.starts_with(' '); });
      for (std::string& cell : cells) cell = Trim(cell);
      if (std::ranges::count(cells, key) == 0) continue;
      separator_ = separator;
      header_ = std::move(cells);
      while (header_.back().empty()) header_.pop_back();  // spreadsheets write columns without anything, too
      header_line_ = ahead_[i];
      ahead_.erase(ahead_.begin(), ahead_.begin() + static_cast<std::ptrdiff_t>(i) + 1);
      begin_ += i + 1;
      parser_.emplace(separator, padded_);
      return true;
    }
    return false;
  }

  absl::Status CheckColumns() const {
    for (const std::string& name : header_) {
      if (!IsUtf8(name)) return absl::InvalidArgumentError(kNotUtf8);
      if (name.empty()) return absl::InvalidArgumentError("has a column without a name" + Columns());
      if (std::ranges::count(header_, name) > 1)
        return absl::InvalidArgumentError("has two columns \"" + name + "\"" + Columns());
    }
    if (header_.size() == 1) return absl::InvalidArgumentError("has nothing beside its keys" + Columns());
    if (form_.TakesAll()) return absl::OkStatus();
    if (std::ranges::count(header_, form_.ValueName()) == 0) {
      return absl::InvalidArgumentError("has no column \"" + form_.ValueName() + "\"" + Columns());
    }
    // To leave columns out unasked would lose them.
    if (form_.value.empty() && header_.size() > 2)
      return absl::InvalidArgumentError("has more columns than key and value" + Columns());
    return absl::OkStatus();
  }

  // For messages: what there is to choose from.
  std::string Columns() const {
    Cells cells = header_;
    for (size_t i = 0; header_.empty() && i < kSeparators.size(); ++i) {
      for (const std::string& line : ahead_) {  // a title has fewer cells than the header
        Cells found;
        if (!Parser(kSeparators[i]).Add(line, found).value_or(false)) continue;
        std::erase_if(found, [](const std::string& cell) { return Trim(cell).empty(); });
        if (found.size() > std::max<size_t>(cells.size(), 1)) cells = std::move(found);
      }
    }
    if (cells.empty()) return "; it is neither JSON nor a table with a header";
    if (cells.size() > kColumnsShown) cells.resize(kColumnsShown);
    return "; --key-field NAME says which is the key, --value-field NAME which the value, or * all but the "
           "key. "
           "Its header has: " +
           absl::StrJoin(cells, ", ");
  }

  absl::StatusOr<std::string> NextLine() {
    if (ahead_.empty()) return input_ == nullptr ? std::string() : input_->NextLine();
    std::string line = std::move(ahead_.front());
    ahead_.pop_front();
    return line;
  }

  // The cells of the next row. A wrong one costs its first line: what an open quote took along is read again.
  absl::StatusOr<bool> NextCells(Row& row, Cells& cells) {
    Lines lines;
    size_t bytes = 0;
    absl::StatusOr<bool> whole = false;
    while (whole.ok() && !*whole) {
      absl::StatusOr<std::string> line = NextLine();
      if (!line.ok()) return line.status();
      if (lines.empty() && line->empty()) return false;
      if (lines.empty() && line->find_first_not_of("\r\n") == std::string::npos) {
        ++begin_;
        continue;
      }
      const bool at_end = line->empty();
      whole = at_end ? parser_->End(cells) : parser_->Add(*line, cells);
      bytes += line->size();
      if (!at_end) lines.push_back(*std::move(line));
      const bool open = at_end || bytes > TextInput::kLineBytesMax || lines.size() > kLinesMax ||
                        (!whole.ok() && lines.size() > 1);
      if (open && !whole.value_or(false))
        whole = absl::InvalidArgumentError("has a quote that is not closed");
    }
    if (!whole.ok()) {
      parser_.emplace(separator_, padded_);
      ahead_.insert(ahead_.begin(), std::make_move_iterator(lines.begin() + 1),
                    std::make_move_iterator(lines.end()));
      lines.resize(1);
    }
    row = Row{.line = begin_,
              .text = absl::StrJoin(lines, ""),
              .key = {},
              .values = {},
              .status = whole.status(),
              .form = {},
              .header = {}};
    begin_ += lines.size();
    return true;
  }

  absl::Status Take(Cells cells, Row& row) const {
    while (cells.size() > header_.size() && cells.back().empty()) cells.pop_back();
    if (cells.size() != header_.size()) {
      return absl::InvalidArgumentError(
          absl::StrCat("has ", cells.size(), " cells, and the header ", header_.size()));
    }
    if (!IsUtf8(row.text)) return absl::InvalidArgumentError(kNotUtf8);
    std::vector<Field> fields(cells.size());
    for (size_t i = 0; i < cells.size(); ++i) fields[i] = {header_[i], cells[i]};
    return TakeFields(fields, form_, row);
  }

  TextInput* const input_;  // null: there are only the lines ahead
  const RowForm form_;
  Lines ahead_;     // read, and not yet taken apart
  uint64_t begin_;  // number of the next line
  char separator_ = ',';
  bool padded_ = false;  // the header has a space behind each separator
  Cells header_;
  std::string header_line_;
  std::optional<Parser> parser_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Rows>> TableRows(TextInput* input, RowForm form, Lines ahead,
                                                uint64_t number) {
  auto table = std::make_unique<CellRows>(input, std::move(form), std::move(ahead), number);
  if (absl::Status status = table->Begin(); !status.ok()) return status;
  return table;
}

}  // namespace gyre::cli
