// Lays out tables and sentences for a terminal.
#include "client/cli/base/terminal.h"

#include <absl/strings/str_format.h>
#include <algorithm>
#include <array>
#include <cassert>
#include <cstdlib>
#include <unistd.h>

#include "client/cli/base/characters.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/text.h"
#include "proto/support/text/utf8.h"

namespace gyre::cli {
namespace {

constexpr size_t kColumnGap = 2;
constexpr size_t kCutColumnsMin = 12;

// Names of hosts and keys often differ only at their ends, so both ends stay. REQUIRES: `text` is UTF-8.
std::string WithoutMiddle(const std::string& text, size_t columns) {
  if (ColumnsOf(text) <= columns) return text;
  // No character takes more columns than bytes.
  const size_t head = (columns - 2) / 2;
  const size_t tail = Utf8Prefix(text, text.size() - (columns - 3 - head) - 1).size();
  return std::string(Utf8Prefix(text, head)) + "..." +
         text.substr(tail + Utf8SequenceBytes(std::string_view(text).substr(tail)));
}

// A width of 0 leaves the column out.
void NarrowColumns(const std::vector<TerminalTable::Column>& columns, std::vector<size_t>& widths) {
  const auto fits = [&] {
    size_t total = 0;
    for (const size_t width : widths) total += width == 0 ? 0 : width + kColumnGap;
    return total <= kTerminalColumns + kColumnGap;
  };
  for (size_t i = 0; i < columns.size(); ++i) {
    if (columns[i].shown == TerminalTable::Shown::kIfWide) widths[i] = 0;
  }
  for (size_t i = columns.size(); i-- > 0 && !fits();) {
    if (columns[i].shown == TerminalTable::Shown::kIfItFits) widths[i] = 0;
  }
  for (size_t limit = kTerminalColumns; limit >= kCutColumnsMin && !fits(); --limit) {
    for (size_t i = 0; i < columns.size(); ++i) {
      if (!columns[i].number) widths[i] = std::min(widths[i], limit);
    }
  }
}

}  // namespace

bool StdoutIsTerminal() { return isatty(STDOUT_FILENO) == 1; }

bool StdoutTakesColour() {
  const char* const refused = std::getenv("NO_COLOR");
  return ObeysCodes(STDOUT_FILENO) && (refused == nullptr || *refused == '\0');
}

std::string Coloured(const std::string& text, Colour colour) {
  if (colour == Colour::kNone || text.empty()) return text;
  const int code = colour == Colour::kRed ? 31 : colour == Colour::kGreen ? 32 : 33;
  return absl::StrFormat("\x1b[%dm%s\x1b[0m", code, text);
}

std::string Rendered(TerminalTable table, TableStyle style) {
  auto& titles = *table.rows.emplace(table.rows.begin());
  for (const TerminalTable::Column& column : table.columns) titles.emplace_back(column.title);
  std::vector<size_t> widths(table.columns.size());
  for (auto& row : table.rows) {
    assert(row.size() == widths.size());
    for (size_t i = 0; i < row.size(); ++i) {
      row[i].text = Escaped(row[i].text, /*keeps_layout=*/false);
      widths[i] = std::max(widths[i], ColumnsOf(row[i].text));
    }
  }
  if (!style.wide) NarrowColumns(table.columns, widths);
  std::string lines;
  for (const auto& row : table.rows) {
    for (size_t i = 0; i < row.size(); ++i) {
      if (widths[i] == 0) continue;
      const std::string text = WithoutMiddle(row[i].text, widths[i]);
      const size_t padding = widths[i] - ColumnsOf(text);
      const size_t before = table.columns[i].number ? padding : 0;
      lines.append(before, ' ');
      lines += style.colour ? Coloured(text, row[i].colour) : text;
      lines.append(padding - before + kColumnGap, ' ');
    }
    lines.erase(lines.find_last_not_of(' ') + 1);
    lines += '\n';
  }
  return lines;
}

std::string Wrapped(const std::string& text, size_t indent) {
  std::string lines;
  size_t column = 0;
  for (size_t at = 0; at < text.size();) {
    const size_t word = text.find_first_not_of(' ', at);
    if (word == text.npos) break;
    const size_t end = std::min(text.find(' ', word), text.size());
    if (at > 0 && column + ColumnsOf(text.substr(at, end - at)) > kTerminalColumns) {
      lines.append("\n").append(indent, ' ');
      column = indent;
      at = word;
    }
    lines.append(text, at, end - at);
    column += ColumnsOf(text.substr(at, end - at));
    at = end;
  }
  return lines;
}

}  // namespace gyre::cli
