// The locale's character set, and the widths of characters.
#include "client/cli/base/characters.h"

#include <clocale>
#include <cwchar>

namespace gyre::cli {

void UseCharacterSet() {
  const char* const taken = std::setlocale(LC_CTYPE, "");
  const std::string_view name = taken == nullptr ? "C" : taken;
  // These know ASCII only, and a prompt would refuse the rest.
  if (name == "C" || name == "POSIX") std::setlocale(LC_CTYPE, "C.UTF-8");
}

size_t ColumnsOf(std::string_view text) {
  size_t columns = 0;
  while (!text.empty()) {
    wchar_t character = 0;
    std::mbstate_t state = {};
    const size_t bytes = std::mbrtowc(&character, text.data(), text.size(), &state);
    const bool valid = bytes != 0 && bytes <= text.size();
    const int width = valid ? wcwidth(character) : 1;
    if (width > 0) columns += static_cast<size_t>(width);
    text.remove_prefix(valid ? bytes : 1);
  }
  return columns;
}

}  // namespace gyre::cli
