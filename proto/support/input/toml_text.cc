// Counts dots, and knows the usual mistakes.
#include "proto/support/input/toml_text.h"

namespace gyre {

bool NestsTooDeeply(std::string_view toml) {
  constexpr int kPartsMax = 100;
  constexpr std::string_view kEnds = "\n=,{}#";  // of a key
  int parts = 0;
  for (const char c : toml) {
    if (kEnds.find(c) != kEnds.npos) parts = 0;
    if (c == '.' && ++parts > kPartsMax) return true;
  }
  return false;
}

std::string WithAdvice(std::string_view message) {
  std::string text(message);
  if (text.find("value type") != text.npos) return text + "; put a string in straight quotes: \"text\"";
  if (text.find("utf-8") != text.npos) return text + "; save the file as UTF-8";
  return text;
}

}  // namespace gyre
