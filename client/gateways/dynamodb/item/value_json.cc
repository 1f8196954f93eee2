// From JSON to values, and back.
#include "client/gateways/dynamodb/item/value_json.h"

#include <absl/strings/escaping.h>
#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/number.h"

namespace gyre::dynamodb {
namespace {

Value ReadValue(const json::value& typed, size_t level);

std::string ReadScalar(Type type, const json::value& content) {
  const std::string_view text = AsText(content, NameOf(type));
  if (type == Type::kNumber) return PackNumber(text);
  if (type == Type::kString) return std::string(text);
  std::string bytes;
  if (text.size() % 4 != 0 || !absl::Base64Unescape(Piece(text), &bytes))
    throw Error(Error::Kind::kSerialization, "a binary value is not valid base64 with padding");
  return bytes;
}

Value ReadSet(Type type, const json::array& members) {
  if (members.empty())
    throw Invalid("a set of type ", NameOf(type), " is empty; leave the attribute out, or use a list");
  Value set = {.type = type};
  set.names.reserve(members.size());
  for (const json::value& member : members) set.names.push_back(ReadScalar(MemberTypeOf(type), member));
  std::ranges::sort(set.names);
  if (std::ranges::adjacent_find(set.names) != set.names.end())
    throw Invalid("a set of type ", NameOf(type), " contains duplicates");
  return set;
}

Value ReadMap(const json::object& object, size_t level) {
  std::vector<const json::key_value_pair*> members;
  members.reserve(object.size());
  for (const json::key_value_pair& member : object) members.push_back(&member);
  std::ranges::sort(members, {},
                    [](const json::key_value_pair* member) { return std::string_view(member->key()); });
  Value map;
  map.names.reserve(members.size());
  map.elements.reserve(members.size());
  for (const json::key_value_pair* const member : members) {
    CheckAttributeName(member->key());
    map.names.emplace_back(member->key());
    map.elements.push_back(ReadValue(member->value(), level + 1));
  }
  return map;
}

Value ReadContent(Type type, const json::value& content, size_t level) {
  if (IsOrdered(type)) return {.type = type, .bytes = ReadScalar(type, content)};
  if (IsSet(type)) return ReadSet(type, AsList(content, NameOf(type)));
  if (type == Type::kMap) return ReadMap(AsMap(content, "M"), level);
  Value value = {.type = type};
  if (type == Type::kBool) value.bytes = {static_cast<char>(AsFlag(content, "BOOL"))};
  if (type == Type::kNull && !AsFlag(content, "NULL"))
    throw Invalid("a value of type NULL must be written as true");
  if (type == Type::kList) {
    // Each counts at least a byte, and takes far more here.
    if (AsList(content, "L").size() > kItemSizeMax)
      throw Invalid("a list is too long for the size limit of an item (400 KB)");
    value.elements.reserve(content.get_array().size());
    for (const json::value& element : content.get_array())
      value.elements.push_back(ReadValue(element, level + 1));
  }
  return value;
}

Value ReadValue(const json::value& typed, size_t level) {
  if (level > kLevelsMax) throw Invalid("lists and maps are nested over 32 levels deep");
  const json::key_value_pair* given = nullptr;
  for (const json::key_value_pair& member : AsMap(typed, "an attribute value")) {
    if (member.value().is_null()) continue;
    if (given != nullptr)
      throw Invalid("an attribute value has more than one type; it must have exactly one");
    given = &member;
  }
  const std::optional<Type> type = given == nullptr ? std::nullopt : TypeNamed(given->key());
  if (!type)
    throw Invalid(
        "an attribute value is empty or has no known type; give one of S, N, B, BOOL, NULL, SS, NS, BS, L "
        "and M");
  return ReadContent(*type, given->value(), level);
}

void AppendScalar(Type type, std::string_view bytes, std::string& out) {
  if (type == Type::kString) return AppendJsonString(bytes, out);
  out += '"';
  out += type == Type::kNumber ? NumberText(bytes) : ToBase64(bytes);
  out += '"';
}

}  // namespace

Value ValueFromJson(const json::value& typed) { return ReadValue(typed, 1); }

Item ItemFromJson(const json::value& attributes, std::string_view what) {
  return ReadMap(AsMap(attributes, what), 0);
}

void AppendJson(const Value& value, std::string& out) {
  out.append("{\"").append(NameOf(value.type)).append("\":");
  if (IsOrdered(value.type)) {
    AppendScalar(value.type, value.bytes, out);
  } else if (value.type == Type::kMap) {
    AppendItemJson(value, out);
  } else if (value.type == Type::kBool || value.type == Type::kNull) {
    out += value.type == Type::kNull || value.bytes[0] != 0 ? "true" : "false";
  } else {
    out += '[';
    for (size_t i = 0; i < std::max(value.names.size(), value.elements.size()); ++i) {
      if (i > 0) out += ',';
      if (value.type == Type::kList) AppendJson(value.elements[i], out);
      if (IsSet(value.type)) AppendScalar(MemberTypeOf(value.type), value.names[i], out);
    }
    out += ']';
  }
  out += '}';
}

void AppendItemJson(const Item& item, std::string& out) {
  out += '{';
  for (size_t i = 0; i < item.names.size(); ++i) {
    if (i > 0) out += ',';
    AppendJsonString(item.names[i], out);
    out += ':';
    AppendJson(item.elements[i], out);
  }
  out += '}';
}

void AppendJsonString(std::string_view text, std::string& out) {
  const auto needs_escape = [](char c) {
    return c == '"' || c == '\\' || static_cast<unsigned char>(c) < 0x20;
  };
  out += '"';
  while (!text.empty()) {
    const auto plain = static_cast<size_t>(std::ranges::find_if(text, needs_escape) - text.begin());
    out += text.substr(0, plain);
    if (plain == text.size()) break;
    const char c = text[plain];
    if (c == '"' || c == '\\') {
      out += {'\\', c};
    } else {
      absl::StrAppend(&out, "\\u", absl::Hex(c, absl::kZeroPad4));
    }
    text.remove_prefix(plain + 1);
  }
  out += '"';
}

std::string ToBase64(std::string_view bytes) { return absl::Base64Escape(Piece(bytes)); }

}  // namespace gyre::dynamodb
