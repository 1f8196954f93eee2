// A state machine over separators, quotes and line endings.
#include "client/cli/import/cells.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_replace.h>
#include <algorithm>
#include <cassert>
#include <utility>

#include "client/cli/data/json_text.h"

namespace gyre::cli {
namespace {

constexpr std::string_view kEscapeLetters = "ntrbfv0";
constexpr std::string_view kEscapedBytes = {"\n\t\r\b\f\v\0", 7};

}  // namespace

bool LooksEscaped(std::string_view text, const Record& record, char separator) {
  size_t at = text.find('\\');
  if (at == text.npos) return false;
  if (separator != '\t') {
    // JSON has escaped quotes too, but only between plain ones.
    const auto escapes_all_quotes = [](const std::string& cell) {
      return cell.contains('"') && absl::StrReplaceAll(cell, {{"\\\"", ""}}).find('"') == cell.npos;
    };
    return record.has_bad_quote()
               ? text.contains("\\\"")
               : record.has_bare_quote && std::ranges::any_of(record.cells, escapes_all_quotes);
  }
  for (; at != text.npos; at = text.find('\\', at + 2)) {
    if (at + 1 == text.size() || std::string_view("\\N\t\nntrbfv0").find(text[at + 1]) == text.npos)
      return false;
  }
  return true;
}

std::string_view Trimmed(std::string_view cell) {
  cell.remove_prefix(std::min(cell.find_first_not_of(kBlanks), cell.size()));
  return cell.substr(0, cell.find_last_not_of(kBlanks) + 1);
}

size_t FilledWidth(const Cells& cells) {
  size_t width = cells.size();
  while (width > 0 && Trimmed(cells[width - 1]).empty()) --width;
  return width;
}

absl::Status Record::Check() const {
  if (valid()) return absl::OkStatus();
  if (open_quote || (stray_quote && lines > 1))
    return absl::InvalidArgumentError("has a quote that is not closed");
  if (stray_quote)
    return absl::InvalidArgumentError("has a quote where none can be: in a quoted cell it is written \"\"");
  if (too_long()) {
    return absl::InvalidArgumentError(
        absl::StrCat("is longer than ", kRecordBytesMax >> 20, " MiB, which is the limit for a row"));
  }
  if (stray_cr) return absl::InvalidArgumentError("has a carriage return in a cell without quotes");
  return absl::InvalidArgumentError(absl::StrCat("has more than ", kCellsMax, " cells"));
}

size_t CellParser::Add(std::string_view text) {
  assert(!done());
  if (text.empty()) End();
  std::string_view rest = text;
  while (!rest.empty() && !done()) Step(rest);
  record_.bytes += text.size() - rest.size();
  return text.size() - rest.size();
}

void CellParser::Step(std::string_view& text) {
  const char next = text.front();
  const bool is_padding = style_.padded && next == ' ';
  switch (state_) {
    case State::kBeforeCell:
      if (is_padding) return text.remove_prefix(1);
      BeginCell();
      state_ = style_.quotes && next == '"' ? State::kQuoted : State::kPlain;
      return text.remove_prefix(state_ == State::kQuoted ? 1 : 0);
    case State::kPlain:
      return ReadPlain(text);
    case State::kQuoted:
      return ReadQuoted(text);
    case State::kAtQuote:  // It closes the cell, unless it is doubled.
      state_ = next == '"' ? State::kQuoted : State::kAfterCell;
      if (next != '"') return;
      Append("\"");
      return text.remove_prefix(1);
    case State::kAfterCell:
      return is_padding ? text.remove_prefix(1) : ReadDelimiter(text);
    case State::kAfterCr:
      return ReadAfterCr(text);
    case State::kEscape:
      return ReadEscape(text);
    case State::kDone:
      return;
  }
}

void CellParser::BeginCell() {
  constexpr size_t kUsualCells = 8;
  if (record_.cells.empty()) record_.cells.reserve(kUsualCells);
  record_.too_many_cells = record_.cells.size() == kCellsMax;
  if (!record_.too_many_cells) record_.cells.emplace_back();
}

void CellParser::Append(std::string_view text) {
  if (!record_.too_many_cells && !record_.too_long()) record_.cells.back().append(text);
}

void CellParser::EndPlainCell() {
  std::string& cell = record_.cells.back();
  if (style_.padded) cell.resize(cell.find_last_not_of(' ') + 1);
  state_ = State::kAfterCell;
}

void CellParser::ReadPlain(std::string_view& text) {
  const auto ends_part = [this](char c) {
    return c == style_.separator || c == '\n' || c == '\r' || c == '\\';
  };
  const std::string_view part(text.begin(), std::ranges::find_if(text, ends_part));
  if (part.contains('"')) record_.has_bare_quote = true;
  Append(part);
  text.remove_prefix(part.size());
  if (text.empty()) return;
  if (text.front() != '\\') return EndPlainCell();
  text.remove_prefix(1);
  if (!style_.escapes) return Append("\\");
  after_escape_ = std::exchange(state_, State::kEscape);
}

void CellParser::ReadQuoted(std::string_view& text) {
  const std::string_view part = text.substr(0, style_.escapes ? text.find_first_of("\"\\") : text.find('"'));
  record_.lines += std::ranges::count(part, '\n') + (style_.cr_ends ? std::ranges::count(part, '\r') : 0);
  Append(part);
  after_escape_ = State::kQuoted;
  if (part.size() < text.size()) state_ = text[part.size()] == '"' ? State::kAtQuote : State::kEscape;
  text.remove_prefix(std::min(part.size() + 1, text.size()));
}

// After a backslash, a separator, a line break or a quote stands for itself.
void CellParser::ReadEscape(std::string_view& text) {
  const size_t letter = kEscapeLetters.find(text.front());
  const bool keeps_cells = !record_.too_many_cells && !record_.too_long();
  if (text.front() == 'N' && keeps_cells && record_.cells.back().empty())
    record_.nulls.push_back(record_.cells.size() - 1);
  record_.lines += text.front() == '\n';
  Append(letter == text.npos ? text.substr(0, 1) : kEscapedBytes.substr(letter, 1));
  text.remove_prefix(1);
  state_ = after_escape_;
}

void CellParser::ReadDelimiter(std::string_view& text) {
  const char next = text.front();
  if (next != style_.separator && next != '\n' && next != '\r') {
    record_.stray_quote = true;
    state_ = State::kPlain;
    return;
  }
  state_ = next == '\n' ? State::kDone : next == '\r' ? State::kAfterCr : State::kBeforeCell;
  text.remove_prefix(1);
}

// A program that writes CRLF through a Windows text stream ends its lines with \r\r\n.
void CellParser::ReadAfterCr(std::string_view& text) {
  if (text.front() == '\n') {
    state_ = State::kDone;
    text.remove_prefix(1);
  } else if (style_.cr_ends) {
    state_ = State::kDone;
  } else if (text.front() == '\r') {
    text.remove_prefix(1);
  } else {
    record_.stray_cr = true;
    state_ = State::kPlain;
  }
}

void CellParser::End() {
  if (state_ == State::kEscape) Append("\\");
  if (state_ == State::kEscape) state_ = after_escape_;
  if (state_ == State::kBeforeCell) BeginCell();
  if (state_ == State::kPlain) EndPlainCell();
  record_.open_quote = state_ == State::kQuoted;
  state_ = State::kDone;
}

Record ParseRecord(std::string_view text, CellStyle style) {
  CellParser parser(style);
  while (!parser.done()) text.remove_prefix(parser.Add(text));
  return std::move(parser).Take();
}

absl::StatusOr<Record> PeekRecord(TextInput& input, size_t offset, CellStyle style) {
  CellParser parser(style);
  while (!parser.done() && !parser.record().too_long()) {
    const absl::StatusOr<std::string_view> text = input.Peek(offset + parser.record().bytes);
    if (!text.ok()) return text.status();
    parser.Add(*text);
  }
  return std::move(parser).Take();
}

}  // namespace gyre::cli
