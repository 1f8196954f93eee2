// Reads the JSON of a request. A parameter that nobody has read is refused, so none can be accepted and then
// ignored.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

namespace gyre::dynamodb {

namespace json = boost::json;

// Throws a SerializationException, or a ValidationException for what nests too deeply or would take too much
// memory.
json::value ParseJson(std::string_view text);

// These throw a SerializationException that names `what` if the value is of another kind.
std::string_view AsText(const json::value& value, std::string_view what);
bool AsFlag(const json::value& value, std::string_view what);
const json::array& AsList(const json::value& value, std::string_view what);
const json::object& AsMap(const json::value& value, std::string_view what);

// The members of one JSON object, which must outlive this and what it returns. A member that is null counts
// as absent. All methods throw Error.
class Fields {
 public:
  // `what` names the object in messages.
  Fields(const json::value& object, std::string_view what);

  const json::value* Find(std::string_view name);
  const json::value& Need(std::string_view name);
  std::optional<std::string_view> Text(std::string_view name);
  std::string_view NeedText(std::string_view name) { return AsText(Need(name), name); }
  std::optional<bool> Flag(std::string_view name);
  std::optional<int64_t> Integer(std::string_view name, int64_t lowest, int64_t highest);
  // One of `choices`; empty if the member is absent.
  std::string_view Choice(std::string_view name, std::initializer_list<std::string_view> choices);
  // An empty one if the member is absent.
  const json::array& List(std::string_view name);
  // Does not count as reading it.
  bool Has(std::string_view name) const;

  // Refuses the first member that was not read.
  void End() const;

 private:
  const json::object& object_;
  std::string_view what_;
  uint64_t read_ = 0;  // a bit for each member
};

}  // namespace gyre::dynamodb
