// The types of attributes, and the attributes that make a key.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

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

// The key of a table or an index. Only a global index may have several attributes in either part.
struct KeySchema {
  static constexpr size_t kPartAttributesMax = 4;

  std::vector<KeyAttribute> partition;  // at least one
  std::vector<KeyAttribute> sort = {};  // the most significant first

  // The partition key's attributes, and then the sort key's.
  std::vector<KeyAttribute> attributes() const {
    std::vector<KeyAttribute> all = partition;
    all.insert(all.end(), sort.begin(), sort.end());
    return all;
  }
  bool SortsBy(std::string_view name) const {
    return std::ranges::count(sort, name, &KeyAttribute::name) > 0;
  }
  bool Has(std::string_view name) const {
    return std::ranges::count(partition, name, &KeyAttribute::name) > 0 || SortsBy(name);
  }
  size_t size() const { return partition.size() + sort.size(); }
  bool is_multi_attribute() const { return partition.size() > 1 || sort.size() > 1; }
  bool operator==(const KeySchema&) const = default;
};

// Ends the partition key in the key of a row. Its values are UTF-8, which never has this byte.
inline constexpr char kEndOfPartition = '\xff';

}  // namespace gyre::dynamodb
