// Builds JSON values from what the library's parser finds, within limits.
#include "client/backup/format/json.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <utility>
#include <vector>

#include "client/backup/format/names.h"
#include "proto/support/text/encoding.h"
#include "proto/support/text/utf8.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

// A text as the parser reads it, that tells how far it is.
class Reading {
 public:
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = const char&;

  Reading(const char* next, const char*& reached) : next_(next), reached_(&reached) {}
  reference operator*() const { return *next_; }
  Reading& operator++() {
    *reached_ = ++next_;
    return *this;
  }
  bool operator==(const Reading& other) const { return next_ == other.next_; }
  bool operator!=(const Reading& other) const { return next_ != other.next_; }

 private:
  const char* next_;
  const char** reached_;
};

// Called by the parser. Each call returns whether it should go on; once it should not, `wrong` says why.
class Builder {
 public:
  explicit Builder(const JsonLimits& limits) : limits_(limits) {}

  bool null() { return Add(nullptr); }
  bool boolean(bool value) { return Add(value); }
  bool number_integer(int64_t value) { return Add(value); }
  bool number_unsigned(uint64_t value) { return Add(value); }
  bool number_float(double value, const std::string& /*text*/) { return Add(value); }
  bool string(std::string& value) { return Add(std::move(value)); }
  bool binary(Json::binary_t& /*value*/) { return Fail("binary data is not JSON"); }
  bool start_object(size_t /*members*/) { return Open(Json::object()); }
  bool start_array(size_t /*elements*/) { return Open(Json::array()); }
  bool end_array() { return Close(); }
  bool key(std::string& name) {
    name_ = std::move(name);
    return true;
  }
  bool end_object() {
    std::vector<std::string_view> names;
    for (const auto& [name, value] : open_.back()->get_ref<Json::object_t&>()) names.push_back(name);
    std::ranges::sort(names);
    if (const auto twice = std::ranges::adjacent_find(names); twice != names.end())
      return Fail("the object that ends here has \"" + std::string(twice->substr(0, kShownMax)) + "\" twice");
    return Close();
  }
  bool parse_error(size_t /*position*/, const std::string& /*token*/, const Json::exception& error) {
    // "[...] parse error at line 1, column 2: syntax error while parsing value - WHAT; last read: ..." or
    // "[...] WHAT".
    std::string_view what = error.what();
    for (const std::string_view before : {"] ", " - "}) {
      if (const size_t found = what.find(before); found != what.npos)
        what.remove_prefix(found + before.size());
    }
    if (what.contains("an empty input")) what = "unexpected end of input";  // as before its 3.11.3
    return Fail("this is not JSON: " + std::string(what.substr(0, what.find("; ")).substr(0, kShownMax)));
  }

  Json& root() { return root_; }
  const std::string& wrong() const { return wrong_; }

 private:
  static constexpr size_t kShownMax = 100;

  // Where the next value goes. The library's own way looks through all members of an object for each.
  bool Add(Json value) {
    if (++values_ > limits_.values)
      return Fail("more than " + std::to_string(limits_.values) + " values are not read");
    if (open_.empty()) {
      last_ = &(root_ = std::move(value));
    } else if (open_.back()->is_array()) {
      last_ = &open_.back()->get_ref<Json::array_t&>().emplace_back(std::move(value));
    } else {
      last_ =
          &open_.back()->get_ref<Json::object_t&>().emplace_back(std::move(name_), std::move(value)).second;
    }
    return true;
  }
  bool Open(Json value) {
    if (open_.size() == limits_.depth)
      return Fail("it is nested deeper than " + std::to_string(limits_.depth) + " levels");
    if (!Add(std::move(value))) return false;
    open_.push_back(last_);
    return true;
  }
  bool Close() {
    open_.pop_back();
    return true;
  }
  bool Fail(std::string why) {
    wrong_ = std::move(why);
    return false;
  }

  const JsonLimits limits_;
  Json root_;
  std::vector<Json*> open_;  // objects and arrays that have not ended, the innermost last
  Json* last_ = nullptr;
  std::string name_;  // of the next member
  size_t values_ = 0;
  std::string wrong_;
};

// Of the last character of `read`.
std::string PlaceOf(std::string_view read) {
  const std::string_view before = read.substr(0, read.empty() ? 0 : read.size() - 1);
  const size_t line = before.rfind('\n');
  const std::string_view in_line = read.substr(line == before.npos ? 0 : line + 1);
  return "line " + std::to_string(std::ranges::count(before, '\n') + 1) + ", column " +
         std::to_string(CountCharacters(in_line.substr(0, in_line.size() - 1)) + 1);
}

}  // namespace

absl::StatusOr<Json> ParseJson(std::string_view text, const JsonLimits& limits) {
  if (text.size() > limits.bytes) {
    return absl::InvalidArgumentError("it is longer than the " + std::to_string(limits.bytes) +
                                      " bytes that are read");
  }
  const absl::StatusOr<std::string> decoded = DecodeText(text);
  if (!decoded.ok()) return absl::InvalidArgumentError("this " + std::string(decoded.status().message()));
  text = *decoded;
  const char* const begin = text.data();
  const char* reached = begin;
  Builder builder(limits);
  if (Json::sax_parse(Reading(begin, reached), Reading(begin + text.size(), reached), &builder))
    return std::move(builder.root());
  return absl::InvalidArgumentError(PlaceOf(text.substr(0, static_cast<size_t>(reached - begin))) + ": " +
                                    builder.wrong());
}

Json ParseObject(std::string_view text) {
  // Its bytes are there already, and it has been found whole by its checksum.
  constexpr size_t kDepthMax = 8;
  auto json = ParseJson(text, {.bytes = text.size(), .depth = kDepthMax, .values = text.size()});
  if (!json.ok()) throw Wrong{std::string(json.status().message())};
  if (!json->is_object()) throw Wrong{"a line is not a JSON object"};
  return *std::move(json);
}

uint64_t TakeHex(const Json& object, const char* name) {
  const auto digits = Take<std::string>(object, name);
  const uint64_t number = IdAt(digits).value_or(0);
  if (digits != ToHex(number)) throw Wrong{std::string("\"") + name + "\" is not 16 hexadecimal digits"};
  return number;
}

std::string ChecksumLine(std::string_view sha256) {
  return Json{{"sha256", ToHexDigits(sha256)}}.dump() + "\n";
}

}  // namespace gyre::backup
