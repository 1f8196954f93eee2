// JSON as text: its parts as they are written.
//
// A value that goes through the library's numbers comes out changed: 1.10 as 1.1, and a long number rounded.
// What people bring is data, so only its blanks are left out.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace gyre::cli {

inline constexpr std::string_view kBlanks = " \t\r\n";  // that may stand between values

// INVALID_ARGUMENT says at which byte (from 1) `text` is not one JSON value, or what else is wrong with it:
// it is no UTF-8, or nested more than 1,000 levels deep. All below REQUIRES text that passed.
absl::Status CheckJson(std::string_view text);

struct JsonMember {
  std::string name;
  std::string_view value;  // into the object's text
};
// Of an object, in its order; a name may stand there twice.
std::vector<JsonMember> MembersOf(std::string_view object);
std::vector<std::string_view> ElementsOf(std::string_view array);

// The text that a string stands for; nullopt when `value` is no string.
std::optional<std::string> StringOf(std::string_view value);

// What AddBytes wrote: NAME as text, or NAME_base64. Nothing when neither is there; INVALID_ARGUMENT when one
// is wrong.
absl::StatusOr<std::optional<std::string>> TakeBytes(const std::vector<JsonMember>& members,
                                                     std::string name);

// The same without blanks between its parts.
std::string Compact(std::string_view value);

// Finds where a value ends in text that comes in pieces. It counts brackets only: whether the text is JSON is
// for CheckJson to say.
class JsonEnd {
 public:
  // Takes the next character of an object or array. True: it was the last.
  bool Take(char c) {
    if (in_string_) {
      if (escaped_) {
        escaped_ = false;
      } else if (c == '\\') {
        escaped_ = true;
      } else if (c == '"') {
        in_string_ = false;
      }
      return false;
    }
    if (c == '"') in_string_ = true;
    if (c == '{' || c == '[') ++depth_;
    if (c == '}' || c == ']') return --depth_ <= 0;
    return false;
  }
  bool in_string() const { return in_string_; }

 private:
  int64_t depth_ = 0;
  bool in_string_ = false;
  bool escaped_ = false;
};

}  // namespace gyre::cli
