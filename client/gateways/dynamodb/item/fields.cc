// Parses JSON within bounds, and takes parameters out of it.
#include "client/gateways/dynamodb/item/fields.h"

#include <algorithm>
#include <boost/json/monotonic_resource.hpp>
#include <boost/json/parser.hpp>

#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kJsonLevelsMax = 80;  // a level of an item is two of JSON

// "[0,0,0" takes 24 times its length once parsed. No request within DynamoDB's limits takes this much.
class BoundedMemory final : public boost::container::pmr::memory_resource {
 private:
  static constexpr size_t kBytesMax = 160 << 20;

  void* do_allocate(size_t bytes, size_t alignment) override {
    taken_ += bytes;
    if (taken_ > kBytesMax)
      throw Invalid("the input has too many JSON values; send fewer or smaller items at a time");
    return memory_.allocate(bytes, alignment);
  }
  void do_deallocate(void*, size_t, size_t) override {}
  bool do_is_equal(const boost::container::pmr::memory_resource& other) const noexcept override {
    return this == &other;
  }

  unsigned char first_[2048];
  json::monotonic_resource memory_{first_, sizeof(first_)};
  size_t taken_ = 0;
};

Error WrongKind(std::string_view what, const char* kind) {
  return {Error::Kind::kSerialization, Join(what, " must be a JSON ", kind)};
}

}  // namespace

json::value ParseJson(std::string_view text) {
  const json::storage_ptr memory = json::make_shared_resource<BoundedMemory>();
  unsigned char stack[2048];
  json::parse_options options;
  options.max_depth = kJsonLevelsMax;
  json::parser parser(memory, options, stack);
  parser.reset(memory);
  boost::system::error_code error;
  const size_t read = parser.write(text.data(), text.size(), error);
  if (error == json::error::too_deep)
    throw Invalid("the input is nested too deeply; an item may have 32 levels");
  if (error)
    throw Error(Error::Kind::kSerialization,
                Join("the input is not valid JSON in UTF-8: ", error.message(), " at ", read));
  return parser.release();
}

std::string_view AsText(const json::value& value, std::string_view what) {
  if (!value.is_string()) throw WrongKind(what, "string");
  return {value.get_string().data(), value.get_string().size()};
}

bool AsFlag(const json::value& value, std::string_view what) {
  if (!value.is_bool()) throw WrongKind(what, "boolean");
  return value.get_bool();
}

const json::array& AsList(const json::value& value, std::string_view what) {
  if (!value.is_array()) throw WrongKind(what, "array");
  return value.get_array();
}

const json::object& AsMap(const json::value& value, std::string_view what) {
  if (!value.is_object()) throw WrongKind(what, "object");
  return value.get_object();
}

Fields::Fields(const json::value& object, std::string_view what) : object_(AsMap(object, what)), what_(what) {
  if (object_.size() > 64)
    throw Invalid(what, " has ", object_.size(), " parameters, which is more than exist");
}

const json::value* Fields::Find(std::string_view name) {
  const auto* const member = object_.find(name);
  if (member == object_.end() || member->value().is_null()) return nullptr;
  read_ |= uint64_t{1} << (member - object_.begin());
  return &member->value();
}

const json::value& Fields::Need(std::string_view name) {
  const json::value* const value = Find(name);
  if (value == nullptr) throw Invalid(what_, " needs ", name);
  return *value;
}

std::optional<std::string_view> Fields::Text(std::string_view name) {
  const json::value* const value = Find(name);
  return value == nullptr ? std::nullopt : std::optional(AsText(*value, name));
}

std::optional<bool> Fields::Flag(std::string_view name) {
  const json::value* const value = Find(name);
  return value == nullptr ? std::nullopt : std::optional(AsFlag(*value, name));
}

std::optional<int64_t> Fields::Integer(std::string_view name, int64_t lowest, int64_t highest) {
  const json::value* const value = Find(name);
  if (value == nullptr) return std::nullopt;
  if (!value->is_number()) throw WrongKind(name, "number");
  boost::system::error_code error;
  const auto number = value->to_number<int64_t>(error);
  if (error || number < lowest || number > highest)
    throw Invalid(name, " must be a whole number from ", lowest, " to ", highest);
  return number;
}

std::string_view Fields::Choice(std::string_view name, std::initializer_list<std::string_view> choices) {
  const std::optional<std::string_view> text = Text(name);
  if (!text) return {};
  if (const auto* const found = std::ranges::find(choices, *text); found != choices.end()) return *found;
  std::string all;
  for (const std::string_view choice : choices) all += Join(all.empty() ? "" : ", ", choice);
  throw Invalid(name, " is ", Quoted(*text), "; it must be one of ", all);
}

const json::array& Fields::List(std::string_view name) {
  static const json::array kNone;
  const json::value* const value = Find(name);
  return value == nullptr ? kNone : AsList(*value, name);
}

bool Fields::Has(std::string_view name) const {
  const json::value* const value = object_.if_contains(name);
  return value != nullptr && !value->is_null();
}

void Fields::End() const {
  for (size_t place = 0; place < object_.size(); ++place) {
    const json::key_value_pair& member = object_.begin()[place];
    if ((read_ >> place & 1) == 0 && !member.value().is_null())
      throw Invalid(what_, " has the parameter ", Quoted(member.key()),
                    ", which Gyre does not support there; leave it out");
  }
}

}  // namespace gyre::dynamodb
