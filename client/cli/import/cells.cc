// Separators and quotes.
#include "client/cli/import/cells.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <utility>

#include "client/cli/data/json_text.h"

namespace gyre::cli {
namespace {

std::string_view WithoutLineEnd(std::string_view line) {
  return line.substr(0, line.find_last_not_of("\r\n") + 1);
}

}  // namespace

std::string_view Trimmed(std::string_view cell) {
  cell.remove_prefix(std::min(cell.find_first_not_of(kBlanks), cell.size()));
  return cell.substr(0, cell.find_last_not_of(kBlanks) + 1);
}

absl::StatusOr<bool> CellParser::Add(std::string_view line, Cells& cells) {
  absl::StatusOr<bool> whole = Parse(line);
  if (whole.ok() && !*whole) return false;
  cells = std::exchange(row_, {});
  in_quotes_ = false;
  return whole;
}

absl::StatusOr<bool> CellParser::Parse(std::string_view line) {
  for (std::string_view rest = line;; rest.remove_prefix(1)) {
    if (!in_quotes_) {
      if (row_.size() == kCellsMax)
        return absl::OutOfRangeError(absl::StrCat("has more than ", kCellsMax, " cells"));
      row_.emplace_back();
      SkipPadding(rest);
      in_quotes_ = style_.quotes && rest.starts_with('"');
      if (in_quotes_) rest.remove_prefix(1);
    }
    if (in_quotes_) {
      if (!TakeQuoted(rest)) return false;
      SkipPadding(rest);
    } else {
      std::string_view cell = WithoutLineEnd(rest);
      cell = cell.substr(0, cell.find(style_.separator));
      rest.remove_prefix(cell.size());
      if (cell.find('\r') != cell.npos)
        return absl::InvalidArgumentError("has a carriage return in a cell without quotes");
      row_.back() = style_.padded ? cell.substr(0, cell.find_last_not_of(' ') + 1) : cell;
    }
    if (WithoutLineEnd(rest).empty()) return true;
    if (rest.front() != style_.separator)
      return absl::InvalidArgumentError("has a quote where none can be: in a quoted cell it is written \"\"");
  }
}

// Up to and including the quote that closes the cell. False: the line has none.
bool CellParser::TakeQuoted(std::string_view& rest) {
  for (;;) {
    const size_t quote = rest.find('"');
    row_.back().append(rest.substr(0, quote));
    if (quote == rest.npos) return false;
    rest.remove_prefix(quote + 1);
    if (!rest.starts_with('"')) break;
    row_.back() += '"';
    rest.remove_prefix(1);
  }
  in_quotes_ = false;
  return true;
}

void CellParser::SkipPadding(std::string_view& rest) const {
  while (style_.padded && rest.starts_with(' ')) rest.remove_prefix(1);
}

}  // namespace gyre::cli
