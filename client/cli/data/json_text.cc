// Takes JSON apart without making it anything else.
#include "client/cli/data/json_text.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <nlohmann/json.hpp>

#include "client/cli/base/text.h"

namespace gyre::cli {
namespace {

// What the library tells of a text that it reads: only how deep it is, and where it is wrong.
class Checker {
 public:
  static constexpr int kDepthMax = 1000;

  bool null() { return true; }
  bool boolean(bool /*value*/) { return true; }
  bool number_integer(nlohmann::json::number_integer_t /*value*/) { return true; }
  bool number_unsigned(nlohmann::json::number_unsigned_t /*value*/) { return true; }
  bool number_float(nlohmann::json::number_float_t /*value*/, const std::string& /*text*/) { return true; }
  bool string(std::string& /*value*/) { return true; }
  bool binary(nlohmann::json::binary_t& /*value*/) { return true; }
  bool start_object(size_t /*members*/) { return Deeper(); }
  bool key(std::string& /*name*/) { return true; }
  bool end_object() { return --depth_, true; }
  bool start_array(size_t /*elements*/) { return Deeper(); }
  bool end_array() { return --depth_, true; }
  bool parse_error(size_t position, const std::string& /*token*/,
                   const nlohmann::detail::exception& /*error*/) {
    status_ = absl::InvalidArgumentError(absl::StrCat("is not JSON from byte ", position, " on"));
    return false;
  }

  absl::Status status_;

 private:
  bool Deeper() {
    if (++depth_ <= kDepthMax) return true;
    status_ = absl::InvalidArgumentError(absl::StrCat("is nested more than ", kDepthMax, " levels deep"));
    return false;
  }
  int depth_ = 0;
};

std::string_view Trim(std::string_view text) {
  const size_t begin = std::min(text.find_first_not_of(kBlanks), text.size());
  const size_t end = text.find_last_not_of(kBlanks);
  return begin == text.size() ? std::string_view() : text.substr(begin, end + 1 - begin);
}

// The parts of an object or array between its commas, and those of a member around its colon.
std::vector<std::string_view> Split(std::string_view inner, char separator) {
  std::vector<std::string_view> parts;
  if (Trim(inner).empty()) return parts;
  JsonEnd nesting;
  int depth = 0;
  size_t begin = 0;
  for (size_t i = 0; i < inner.size(); ++i) {
    const char c = inner[i];
    const bool quoted = nesting.in_string();
    nesting.Take(c);
    if (quoted || c == '"') continue;
    if (c == '{' || c == '[') ++depth;
    if (c == '}' || c == ']') --depth;
    if (c != separator || depth != 0) continue;
    parts.push_back(Trim(inner.substr(begin, i - begin)));
    begin = i + 1;
  }
  parts.push_back(Trim(inner.substr(begin)));
  return parts;
}

std::string_view Inner(std::string_view value) {
  const std::string_view trimmed = Trim(value);
  return trimmed.substr(1, trimmed.size() - 2);
}

}  // namespace

absl::Status CheckJson(std::string_view text) {
  if (!IsUtf8(text)) {
    return absl::InvalidArgumentError(
        "is not UTF-8: if it is Latin-1 or was saved on Windows, add --encoding WINDOWS-1252");
  }
  Checker checker;
  nlohmann::json::sax_parse(text, &checker);
  // The library takes a zero byte for the end of the text, and would accept anything after it.
  if (const size_t zero = text.find('\0'); checker.status_.ok() && zero != text.npos)
    return absl::InvalidArgumentError(absl::StrCat("is not JSON from byte ", zero + 1, " on"));
  return checker.status_;
}

std::vector<JsonMember> MembersOf(std::string_view object) {
  std::vector<JsonMember> members;
  for (const std::string_view member : Split(Inner(object), ',')) {
    const std::vector<std::string_view> parts = Split(member, ':');
    members.push_back({*StringOf(parts.front()), parts.back()});
  }
  return members;
}

std::vector<std::string_view> ElementsOf(std::string_view array) { return Split(Inner(array), ','); }

std::optional<std::string> StringOf(std::string_view value) {
  const std::string_view text = Trim(value);
  if (text.empty() || text.front() != '"') return std::nullopt;
  if (!text.contains('\\')) return std::string(text.substr(1, text.size() - 2));
  return nlohmann::json::parse(text).get<std::string>();
}

absl::StatusOr<std::optional<std::string>> TakeBytes(const std::vector<JsonMember>& members,
                                                     std::string name) {
  const auto plain = std::ranges::find(members, name, &JsonMember::name);
  if (plain != members.end()) {
    std::optional<std::string> text = StringOf(plain->value);
    if (!text) return absl::InvalidArgumentError("has a \"" + name + "\" that is not a string");
    return text;
  }
  name += "_base64";
  const auto coded = std::ranges::find(members, name, &JsonMember::name);
  if (coded == members.end()) return std::nullopt;
  const std::optional<std::string> text = StringOf(coded->value);
  std::optional<std::string> bytes = text ? FromBase64(*text) : std::nullopt;
  if (!bytes) return absl::InvalidArgumentError("has a \"" + name + "\" that is not base64");
  return bytes;
}

std::string Compact(std::string_view value) {
  std::string text;
  text.reserve(value.size());
  JsonEnd place;
  for (const char c : value) {
    const bool quoted = place.in_string();
    place.Take(c);
    if (quoted || !kBlanks.contains(c)) text += c;
  }
  return text;
}

}  // namespace gyre::cli
