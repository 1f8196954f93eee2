// The types of attributes, and the attributes that make a key.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace gyre::dynamodb {

// The numbers are stored (item_codec.h).
enum class Type : uint8_t {
  kString = 1,
  kNumber,
  kBinary,
  kBool,
  kNull,
  kStringSet,
  kNumberSet,
  kBinarySet,
  kList,
  kMap
};

inline constexpr std::array<std::string_view, 10> kTypeNames = {"S",  "N",  "B",  "BOOL", "NULL",
                                                                "SS", "NS", "BS", "L",    "M"};

inline std::string_view NameOf(Type type) { return kTypeNames.at(static_cast<size_t>(type) - 1); }

inline std::optional<Type> TypeNamed(std::string_view name) {
  const auto* const found = std::ranges::find(kTypeNames, name);
  if (found == kTypeNames.end()) return std::nullopt;
  return static_cast<Type>(found - kTypeNames.begin() + 1);
}

struct KeyAttribute {
  std::string name;
  Type type = Type::kString;
  bool operator==(const KeyAttribute&) const = default;
};

// Of a table or an index.
struct KeySchema {
  KeyAttribute partition;
  std::optional<KeyAttribute> sort;

  bool Has(std::string_view name) const { return partition.name == name || (sort && sort->name == name); }
  size_t size() const { return sort ? 2 : 1; }
  bool operator==(const KeySchema&) const = default;
};

// Ends the partition key in the key of a row. That part is UTF-8, which never has this byte.
inline constexpr char kEndOfPartition = '\xff';

}  // namespace gyre::dynamodb
