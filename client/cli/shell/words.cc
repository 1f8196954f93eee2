// Quotes, backslashes and comments.
#include "client/cli/shell/words.h"

#include <utility>

namespace gyre::cli {

void CommandWords::Append(char c) {
  if (!std::exchange(in_word_, true)) words_.emplace_back();
  words_.back() += c;
}

bool CommandWords::Add(std::string_view line) {
  constexpr std::string_view kEscapedInQuotes = "$`\"\\";
  constexpr std::string_view kOperators = ";|&>";
  if (!std::exchange(joins_, false) && quote_ != '\0') Append('\n');
  for (size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (c == '\\' && quote_ != '\'') {
      joins_ = i + 1 == line.size();
      if (joins_) return true;
      const bool escapes = quote_ == '\0' || kEscapedInQuotes.contains(line[i + 1]);
      Append(escapes ? line[++i] : c);
    } else if (quote_ != '\0') {
      if (c == quote_) {
        quote_ = '\0';
      } else {
        Append(c);
      }
    } else if (c == ' ' || c == '\t') {
      in_word_ = false;
    } else if (c == '#' && !in_word_) {
      break;
    } else if (c == '\'' || c == '"') {
      quote_ = c;
      if (!std::exchange(in_word_, true)) words_.emplace_back();
    } else {
      const bool is_operator = kOperators.contains(c) || (c == '<' && !in_word_);
      if (refused_ == '\0' && is_operator) refused_ = c;
      Append(c);
    }
  }
  return quote_ != '\0';
}

absl::StatusOr<std::vector<std::string>> CommandWords::Take() && {
  if (quote_ != '\0') return absl::InvalidArgumentError(std::string("a quote is not closed: ") + quote_);
  if (refused_ != '\0') {
    return absl::InvalidArgumentError(
        std::string("this shell has no ") + refused_ +
        ", and nothing was done. Write one command a line; quote it if it is part of a word");
  }
  if (joins_) Append('\\');  // there was no next line
  return std::move(words_);
}

absl::StatusOr<std::vector<std::string>> SplitWords(std::string_view line) {
  CommandWords words;
  words.Add(line);
  return std::move(words).Take();
}

}  // namespace gyre::cli
