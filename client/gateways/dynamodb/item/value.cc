// Looking into maps, and the sizes and limits of values.
#include "client/gateways/dynamodb/item/value.h"

#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/number.h"
#include "client/gateways/dynamodb/item/phrases.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kContainerBytes = 3;

ptrdiff_t PlaceOf(const Value& map, std::string_view name) {
  return std::lower_bound(map.names.begin(), map.names.end(), name) - map.names.begin();
}

size_t LevelsIn(const Value& value) {
  size_t levels = 0;
  for (const Value& element : value.elements) levels = std::max(levels, 1 + LevelsIn(element));
  return levels;
}

}  // namespace

Type MemberTypeOf(Type set) {
  return set == Type::kStringSet ? Type::kString : set == Type::kNumberSet ? Type::kNumber : Type::kBinary;
}

const Value* Value::Find(std::string_view name) const {
  const auto place = static_cast<size_t>(PlaceOf(*this, name));
  return place < names.size() && names[place] == name ? &elements[place] : nullptr;
}

Value* Value::Find(std::string_view name) { return const_cast<Value*>(std::as_const(*this).Find(name)); }

void Value::Set(std::string_view name, Value value) {
  if (Value* const old = Find(name)) {
    *old = std::move(value);
    return;
  }
  const ptrdiff_t place = PlaceOf(*this, name);
  names.emplace(names.begin() + place, name);
  elements.insert(elements.begin() + place, std::move(value));
}

void Value::Erase(std::string_view name) {
  if (Find(name) == nullptr) return;
  const ptrdiff_t place = PlaceOf(*this, name);
  names.erase(names.begin() + place);
  elements.erase(elements.begin() + place);
}

size_t SizeOf(const Value& value) {
  if (value.type == Type::kNumber) return NumberSize(value.bytes);
  if (value.type == Type::kNull) return 1;
  if (value.type == Type::kList || value.type == Type::kMap)
    return kContainerBytes + value.elements.size() + SizeOfItem(value);
  size_t size = value.bytes.size();
  // An empty member counts too, or an item within the limit might not fit into a value of the cluster.
  for (const std::string& member : value.names)
    size += value.type == Type::kNumberSet ? NumberSize(member) : std::max<size_t>(member.size(), 1);
  return size;
}

size_t SizeOfItem(const Item& item) {
  size_t size = 0;
  for (const std::string& name : item.names) size += name.size();
  for (const Value& element : item.elements) size += SizeOf(element);
  return size;
}

void CheckItem(const Item& item) {
  if (const size_t size = SizeOfItem(item); size > kItemSizeMax)
    throw Invalid(phrases::kItemTooLarge, ": it would be ", size, " bytes; the limit is ", kItemSizeMax,
                  " (400 KB)");
  if (LevelsIn(item) > kLevelsMax)
    throw Invalid("the item's lists and maps would be nested over 32 levels deep");
}

void CheckAttributeName(std::string_view name) {
  constexpr size_t kNameBytesMax = 65535;
  if (name.empty()) throw Invalid("Empty attribute names are not allowed");
  if (name.size() > kNameBytesMax)
    throw Invalid("an attribute name has ", name.size(), " bytes; the limit is 65535");
}

}  // namespace gyre::dynamodb
