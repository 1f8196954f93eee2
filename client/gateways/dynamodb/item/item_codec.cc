// Writes and reads the stored form of an item.
#include "client/gateways/dynamodb/item/item_codec.h"

#include <algorithm>
#include <functional>

#include "client/common/dynamodb/format/bytes.h"
#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/number.h"

namespace gyre::dynamodb {
namespace {

constexpr char kItemFormat = 1;

void AppendContent(const Value& value, std::string& out) {
  if (value.type < Type::kStringSet) return AppendBytes(value.bytes, out);
  const size_t count = std::max(value.names.size(), value.elements.size());
  AppendCount(count, out);
  for (size_t i = 0; i < count; ++i) {
    if (value.type != Type::kList) AppendBytes(value.names[i], out);
    if (IsSet(value.type)) continue;
    out += static_cast<char>(value.elements[i].type);
    AppendContent(value.elements[i], out);
  }
}

class ItemReader {
 public:
  explicit ItemReader(std::string_view bytes) : rest_(bytes) {}

  StoredItem Read() {
    if (Take(1)[0] != kItemFormat) {
      throw Error(
          Error::Kind::kInternal,
          "a row of the table has an unknown format. A newer gyre-dynamodb wrote it, or another program did");
    }
    StoredItem stored;
    for (size_t tags = Count(); tags > 0; --tags)
      stored.tags.push_back({std::string(Take(Count())), std::string(Take(IndexTag::kBytes))});
    stored.item = Content(Type::kMap, 0);
    Expect(rest_.empty());
    return stored;
  }

 private:
  static void Expect(bool holds) {
    if (!holds)
      throw Error(Error::Kind::kInternal,
                  "a row of the table is not an item. Another program may have written to its keyspace");
  }

  std::string_view Take(size_t bytes) {
    Expect(bytes <= rest_.size());
    const std::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(bytes);
    return taken;
  }

  size_t Count() {
    size_t count = 0;
    for (int shift = 0;; shift += 7) {
      const auto byte = static_cast<uint8_t>(Take(1)[0]);
      Expect(shift <= 21 && (byte != 0 || shift == 0));
      count |= size_t{byte & 0x7fu} << shift;
      if (byte < 0x80) return count;
    }
  }

  Value Content(Type type, size_t level) {
    Expect(type >= Type::kString && type <= Type::kMap && level <= kLevelsMax);
    Value value = {.type = type};
    if (type < Type::kStringSet) {
      value.bytes = Take(Count());
      if (type == Type::kNumber) Expect(IsPackedNumber(value.bytes));
      if (type == Type::kBool) Expect(value.bytes.size() == 1 && static_cast<uint8_t>(value.bytes[0]) <= 1);
      if (type == Type::kNull) Expect(value.bytes.empty());
      return value;
    }
    const size_t count = Count();
    Expect(count <= members_left_);
    members_left_ -= count;
    if (type != Type::kList) value.names.reserve(count);
    if (!IsSet(type)) value.elements.reserve(count);
    for (size_t i = 0; i < count; ++i) {
      if (type != Type::kList) value.names.emplace_back(Take(Count()));
      if (!IsSet(type)) value.elements.push_back(Content(static_cast<Type>(Take(1)[0]), level + 1));
    }
    Expect(std::ranges::adjacent_find(value.names, std::greater_equal<>()) == value.names.end());
    if (IsSet(type)) Expect(count > 0);
    if (type == Type::kNumberSet) Expect(std::ranges::all_of(value.names, IsPackedNumber));
    return value;
  }

  std::string_view rest_;
  size_t members_left_ = rest_.size();  // Each takes a byte, which bounds what false counts can reserve.
};

}  // namespace

const std::string* StoredItem::TagOf(std::string_view index_id) const {
  const auto found = std::ranges::find(tags, index_id, &IndexTag::index_id);
  return found == tags.end() ? nullptr : &found->tag;
}

std::string EncodeItem(const Item& item, const std::vector<IndexTag>& tags) {
  std::string out = {kItemFormat};
  AppendCount(tags.size(), out);
  for (const IndexTag& tag : tags) {
    AppendBytes(tag.index_id, out);
    out += tag.tag;
  }
  AppendContent(item, out);
  return out;
}

StoredItem DecodeItem(std::string_view bytes) { return ItemReader(bytes).Read(); }

}  // namespace gyre::dynamodb
