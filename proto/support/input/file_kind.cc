// Signatures and byte order marks.
#include "proto/support/input/file_kind.h"

#include <array>

namespace gyre {
namespace {

struct Signature {
  std::string_view bytes;
  const char* what;
};

// What is often taken for text, by how it begins.
constexpr std::array kNoText = {
    Signature{{"PK\x03\x04", 4},
              "a ZIP archive, as spreadsheets are: unpack it, or save a spreadsheet as CSV"},
    Signature{{"\xd0\xcf\x11\xe0", 4}, "an old spreadsheet or document: save it as CSV"},
    Signature{{"\x28\xb5\x2f\xfd", 4}, "compressed by zstd: unpack it first"},
    Signature{{"\xfd"
               "7zXZ",
               5},
              "compressed by xz: unpack it first"},
    Signature{{"\x1f\x8b", 2}, "compressed by gzip: unpack it first"},
    Signature{{"BZh", 3}, "compressed by bzip2: unpack it first"},
    Signature{{"REDIS00", 7}, "a dump of Redis (RDB): read the keys from a running server"},
};

}  // namespace

std::string_view MarkedEncoding(std::string_view start) {
  using std::literals::operator""sv;
  if (start.starts_with("\xff\xfe\0\0"sv) || start.starts_with("\0\0\xfe\xff"sv)) return "UTF-32";
  return start.starts_with("\xff\xfe") || start.starts_with("\xfe\xff") ? "UTF-16" : "";
}

std::string WhyNoText(std::string_view start) {
  for (const Signature& one : kNoText) {
    if (start.starts_with(one.bytes)) return std::string("is not text but ") + one.what;
  }
  return "";
}

std::string WhyNoUtf8(std::string_view start) {
  std::string_view encoding = MarkedEncoding(start);
  // Without a mark, one of the two bytes of an ASCII character is NUL.
  if (start.size() >= 2 && (start[0] == '\0') != (start[1] == '\0')) encoding = "UTF-16";
  return encoding.empty() ? WhyNoText(start) : "is " + std::string(encoding) + ": save it as UTF-8";
}

}  // namespace gyre
