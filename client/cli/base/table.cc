// Chooses the columns of a table, and aligns them.
#include "client/cli/base/table.h"

#include <algorithm>

#include "client/cli/base/characters.h"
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

struct ColumnLayout {
  Shown shown = Shown::kAlways;
  size_t width = 0;  // 0 leaves the column out.
  bool is_number = false;
};

void NarrowColumns(std::vector<ColumnLayout>& columns) {
  const auto fits = [&] {
    size_t total = 0;
    for (const ColumnLayout& column : columns) total += column.width == 0 ? 0 : column.width + kColumnGap;
    return total <= kTerminalColumns + kColumnGap;
  };
  for (size_t i = columns.size(); i-- > 0 && !fits();) {
    if (columns[i].shown == Shown::kIfItFits) columns[i].width = 0;
  }
  for (size_t limit = kTerminalColumns; limit >= kCutColumnsMin && !fits(); --limit) {
    for (ColumnLayout& column : columns)
      column.width = column.is_number ? column.width : std::min(column.width, limit);
  }
}

bool IsShown(const Column& column, TableStyle style) {
  if (!style.terminal) return column.piped_title.has_value();
  return column.shown < Shown::kIfWide || (column.shown == Shown::kIfWide && style.wide);
}

}  // namespace

Cell TextCell(const std::string& text, std::string piped, Colour colour) {
  Cell cell(text, colour);
  cell.piped = std::move(piped);
  return cell;
}

Cell NumberCell(const std::string& text, std::optional<std::string> piped) {
  Cell cell = TextCell(text, std::move(piped).value_or(text));
  cell.is_number = true;
  return cell;
}

std::string Rendered(Table table, TableStyle style) {
  const bool has_titles = !table.columns.empty();
  if (has_titles) table.rows.emplace(table.rows.begin());
  for (const Column& column : table.columns)
    table.rows[0].push_back(TextCell(column.title, column.piped_title.value_or("")));
  if (table.rows.empty()) return "";
  table.columns.resize(table.rows[0].size());
  std::vector<ColumnLayout> columns(table.columns.size());
  for (size_t i = 0; i < columns.size(); ++i) {
    if (!IsShown(table.columns[i], style)) continue;
    for (std::vector<Cell>& row : table.rows) {
      Cell& cell = row.at(i);
      cell.text = style.terminal ? Escaped(cell.text, /*keeps_layout=*/false) : cell.piped;
      columns[i] = {table.columns[i].shown, std::max(columns[i].width, ColumnsOf(cell.text)),
                    style.terminal && (columns[i].is_number || cell.is_number)};
    }
  }
  if (style.terminal && !style.wide && has_titles) NarrowColumns(columns);
  std::string lines;
  for (const std::vector<Cell>& row : table.rows) {
    for (size_t i = 0; i < row.size(); ++i) {
      if (columns[i].width == 0) continue;
      const std::string text = WithoutMiddle(row[i].text, columns[i].width);
      const size_t padding = columns[i].width - ColumnsOf(text);
      const size_t before = columns[i].is_number ? padding : 0;
      lines.append(before, ' ');
      lines += style.colour ? Coloured(text, row[i].colour) : text;
      lines.append(padding - before + kColumnGap, ' ');
    }
    lines.erase(lines.find_last_not_of(' ') + 1);
    lines += '\n';
  }
  return lines;
}

}  // namespace gyre::cli
