// The value of an attribute, and an item, which is a map of such values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/dynamodb/description/key_schema.h"

namespace gyre::dynamodb {

// Only these are ordered, and only these can be keys or members of sets.
inline bool IsOrdered(Type type) { return type <= Type::kBinary; }
inline bool IsSet(Type type) { return type >= Type::kStringSet && type <= Type::kBinarySet; }
// REQUIRES: IsSet(set).
Type MemberTypeOf(Type set);

// Equal values are equal field by field, because numbers are packed (number.h) and sets and maps are sorted.
struct Value {
  Type type = Type::kMap;
  std::string bytes = {};               // of a string, a number or a binary; of a bool, one byte 0 or 1
  std::vector<std::string> names = {};  // the members of a set, or the names of a map; ascending
  std::vector<Value> elements = {};     // of a list; of a map, one for each name

  // These four are for maps. Find returns nullptr if there is no such name.
  const Value* Find(std::string_view name) const;
  Value* Find(std::string_view name);
  void Set(std::string_view name, Value value);
  void Erase(std::string_view name);

  bool operator==(const Value&) const = default;
};
using Item = Value;

inline constexpr size_t kItemSizeMax = 400 << 10;
inline constexpr size_t kLevelsMax = 32;  // an attribute of an item is on level 1

// Sizes in bytes as DynamoDB counts them, for limits and for consumed capacity.
size_t SizeOf(const Value& value);
size_t SizeOfItem(const Item& item);

// These throw a ValidationException. CheckItem looks at the size and at the levels.
void CheckItem(const Item& item);
void CheckAttributeName(std::string_view name);

}  // namespace gyre::dynamodb
