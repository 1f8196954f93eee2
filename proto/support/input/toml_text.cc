// Counts dots, and knows the usual mistakes.
#include "proto/support/input/toml_text.h"

#include <algorithm>

namespace gyre {
namespace {

// Returns the length of the string or comment that begins `text`, or 1 if neither does. One that is not
// closed ends with its line, or with the text if it may span lines.
size_t TokenLength(std::string_view text) {
  const char first = text.front();
  if (first == '#') return std::min(text.find('\n'), text.size());
  if (first != '"' && first != '\'') return 1;
  const bool spans_lines = text.starts_with(std::string(3, first));
  const std::string_view quote = text.substr(0, spans_lines ? 3 : 1);
  for (size_t at = quote.size(); at < text.size(); ++at) {
    if (text[at] == '\n' && !spans_lines) return at;
    if (text.substr(at).starts_with(quote))  // The content of a long string may end with quotes.
      return spans_lines ? std::min(text.find_first_not_of(first, at), text.size()) : at + 1;
    if (first == '"' && text[at] == '\\') ++at;
  }
  return text.size();
}

std::string_view LineOf(std::string_view text, size_t number) {
  for (; number > 1 && !text.empty(); --number)
    text.remove_prefix(std::min(text.find('\n'), text.size() - 1) + 1);
  return text.substr(0, text.find('\n'));
}

// Whether a line assigns a value, or a list of values, that does not begin with a quote.
bool HasBareValue(std::string_view line) {
  const size_t equals = line.find_first_of("=#");
  if (equals == line.npos || line[equals] == '#') return false;
  const size_t value = line.find_first_not_of(" \t\r[", equals + 1);
  return value != line.npos && std::string_view("\"'{]#").find(line[value]) == line.npos;
}

}  // namespace

bool NestsTooDeeply(std::string_view toml) {
  constexpr int kPartsMax = 100;
  constexpr std::string_view kEnds = "\n=,{}";  // of a key
  for (int parts = 0; !toml.empty(); toml.remove_prefix(TokenLength(toml))) {
    if (kEnds.contains(toml.front())) parts = 0;
    if (toml.front() == '.' && ++parts > kPartsMax) return true;
  }
  return false;
}

std::string WithAdvice(std::string_view message, std::string_view toml, size_t line) {
  std::string text(message);
  if (text.contains("utf-8")) return text + "; save the file as UTF-8";
  const bool is_duplicate = text.contains("redefine");
  if (text.contains("value type") || (!is_duplicate && HasBareValue(LineOf(toml, line))))
    return text + "; put a string in straight quotes: \"text\"";
  return text;
}

}  // namespace gyre
