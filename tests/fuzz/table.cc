// A file for gyre import. The first byte chooses the options.
#include <algorithm>
#include <cassert>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/import/cells.h"
#include "client/cli/import/rows.h"

namespace gyre::cli {
namespace {

// Hands out a few bytes at a time, as a pipe may.
class Trickle final : public ByteSource {
 public:
  Trickle(std::string_view text, size_t step) : text_(text), step_(step) {}

  absl::StatusOr<size_t> Read(std::span<char> room) override {
    const size_t count = text_.copy(room.data(), std::min(step_, room.size()));
    text_.remove_prefix(count);
    return count;
  }

 private:
  std::string_view text_;
  const size_t step_;
};

std::string Written(const Cells& cells, char separator) {
  std::string text;
  for (const std::string& cell : cells) {
    if (!text.empty()) text += separator;
    text += '"';
    for (const char c : cell) text.append(c == '"' ? 2 : 1, c);
    text += '"';
  }
  return text + "\r\n";
}

void TryRecord(std::string_view text, CellStyle style) {
  const Record whole = ParseRecord(text, style);
  CellParser parser(style);
  for (std::string_view rest = text; !parser.done();) rest.remove_prefix(parser.Add(rest.substr(0, 1)));
  assert(parser.record().cells == whole.cells && parser.record().bytes == whole.bytes);
  assert(parser.record().lines == whole.lines && parser.record().Check() == whole.Check());
  if (!whole.valid() || !style.quotes) return;
  const Record again = ParseRecord(Written(whole.cells, style.separator), style);
  assert(again.valid() && again.cells == whole.cells);
}

void TryFile(std::string_view text, const RowForm& form, size_t step) {
  const auto input = TextInput::Open("file", std::make_unique<Trickle>(text, step), "");
  if (!input.ok()) return;
  const auto rows = Rows::Of(**input, form);
  if (!rows.ok()) return;
  const bool is_json = (*rows)->what().starts_with("JSON");
  uint64_t line = 0;
  for (Row row; (*rows)->Next(row).value_or(false); line = row.line) {
    assert(is_json ? row.line >= line : row.line > line);
    assert(!row.status.ok() || (!row.key.empty() && !row.values.empty()));
    // A rejected row that nobody has corrected is rejected again.
    if (!row.status.ok() && !is_json) assert(!ReadTableRow(row.header, row.text, row.form).status.ok());
  }
}

void Try(uint8_t options, std::string_view text) {
  const auto has = [options](int bit) { return (options >> bit & 1) != 0; };
  const char separator = kSeparators[options & 3];
  TryRecord(text, {.separator = separator, .padded = has(2), .quotes = !has(3), .cr_ends = has(4)});
  TryFile(text,
          {.value = has(5) ? "*" : "",
           .no_header = has(6),
           .separator = has(2) ? separator : '\0',
           .quotes = has(3) ? std::optional(false) : std::nullopt,
           .escapes = has(4) ? std::optional(true) : std::nullopt},
          has(7) ? 1 : text.size());
}

}  // namespace
}  // namespace gyre::cli

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size > 0) gyre::cli::Try(data[0], {reinterpret_cast<const char*>(data) + 1, size - 1});
  return 0;
}
