// From key attributes to the bytes of keys.
#include "client/gateways/dynamodb/item/keys.h"

#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/item_codec.h"
#include "client/gateways/dynamodb/item/number.h"
#include "client/gateways/dynamodb/item/value_json.h"
#include "storage/format/sha256.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kPartitionKeyBytesMax = 2048;
constexpr size_t kSortKeyBytesMax = 1024;
constexpr size_t kGroupBytes = 8;
constexpr size_t kHashBytes = 16;
constexpr char kBetweenAttributes = '\xfe';  // UTF-8 never has this byte
// A multi-attribute index hashes a longer partition key, to leave room for the sort key. A short one stays
// readable for an operator who looks for large partitions.
constexpr size_t kJoinedBytesMax = 256;

const Value& KeyIn(const Item& item, const KeySchema& schema, const KeyAttribute& attribute) {
  const Value* const value = item.Find(attribute.name);
  if (value == nullptr)
    throw Invalid("the key attribute ", Quoted(attribute.name),
                  " is missing, so the key does not match the schema");
  if (const std::string why = WhyNoKey(schema, attribute, *value); !why.empty()) throw Invalid(why);
  return *value;
}

const Value* FitKeyIn(const Item& item, const KeySchema& schema, const KeyAttribute& attribute) {
  const Value* const value = item.Find(attribute.name);
  return value != nullptr && WhyNoKey(schema, attribute, *value).empty() ? value : nullptr;
}

std::string PartitionText(const Value& value) {
  if (value.type == Type::kNumber) return NumberText(value.bytes);
  return value.type == Type::kBinary ? ToBase64(value.bytes) : value.bytes;
}

}  // namespace

std::string WhyNoKey(const KeySchema& schema, const KeyAttribute& attribute, const Value& value) {
  const size_t limit = schema.SortsBy(attribute.name) ? kSortKeyBytesMax : kPartitionKeyBytesMax;
  if (value.type == attribute.type && !value.bytes.empty() && value.bytes.size() <= limit) return {};
  const std::string key = "the key attribute " + Quoted(attribute.name);
  if (value.type != attribute.type)
    return Join(key, " has a type mismatch: it must be ", NameOf(attribute.type), ", and is ",
                NameOf(value.type));
  if (value.bytes.empty())
    return Join(key, " cannot be an empty ", value.type == Type::kString ? "string" : "binary");
  return Join(key, " has ", value.bytes.size(), " bytes; the limit is ", limit);
}

void CheckSortKeyBytes(std::string_view index_name, size_t bytes) {
  if (bytes > kWholeSortKeyBytesMax)
    throw Invalid("for the index ", Quoted(index_name), ", the attributes of the sort key have ", bytes,
                  " bytes together; the limit is ", kWholeSortKeyBytesMax);
}

size_t SortKeyBytes(const KeySchema& index, const Item& item) {
  size_t bytes = 0;
  for (const KeyAttribute& attribute : index.sort) {
    if (const Value* const value = FitKeyIn(item, index, attribute)) bytes += value->bytes.size();
  }
  return bytes;
}

std::string PartitionPrefix(const KeySchema& schema, const std::vector<const Value*>& partition_key) {
  std::string text = PartitionText(*partition_key.front());
  for (size_t i = 1; i < partition_key.size(); ++i)
    text += kBetweenAttributes + PartitionText(*partition_key[i]);
  if (schema.is_multi_attribute() && text.size() > kJoinedBytesMax)
    text = kBetweenAttributes + Sha256Hex(text);  // No value begins so, and thus none can equal a hash.
  return std::move(text) + kEndOfPartition;
}

void CheckKeyAttributes(const KeySchema& schema, const Item& item) {
  for (const KeyAttribute& attribute : schema.attributes()) KeyIn(item, schema, attribute);
}

std::string RowKeyOfItem(const KeySchema& schema, const Item& item) {
  std::string key = PartitionText(KeyIn(item, schema, schema.partition.front())) + kEndOfPartition;
  if (!schema.sort.empty()) key += KeyIn(item, schema, schema.sort.front()).bytes;
  return key;
}

std::string RowKeyOfKey(const KeySchema& schema, const Item& key) {
  if (key.names.size() > schema.size())
    throw Invalid("the key does not match the table's schema: it has ", key.names.size(),
                  " attributes instead of ", schema.size());
  return RowKeyOfItem(schema, key);
}

std::string InGroups(std::string_view sort_key) {
  std::string groups;
  for (size_t at = 0; at <= sort_key.size(); at += kGroupBytes) {
    const std::string_view group = sort_key.substr(at, kGroupBytes);
    groups.append(group).append(kGroupBytes - group.size(), '\0') += static_cast<char>(group.size());
  }
  return groups;
}

std::optional<std::string> EntryPrefix(const KeySchema& index, const Item& item, std::string_view row_key) {
  std::vector<const Value*> partition_key;
  for (const KeyAttribute& attribute : index.partition) {
    partition_key.push_back(FitKeyIn(item, index, attribute));
    if (partition_key.back() == nullptr) return std::nullopt;
  }
  if (SortKeyBytes(index, item) > kWholeSortKeyBytesMax) return std::nullopt;
  std::string prefix = PartitionPrefix(index, partition_key);
  for (const KeyAttribute& attribute : index.sort) {
    const Value* const value = FitKeyIn(item, index, attribute);
    if (value == nullptr) return std::nullopt;
    prefix += InGroups(value->bytes);
  }
  return prefix.append(Sha256(row_key), 0, kHashBytes);
}

std::string BehindEntries(std::string prefix) {
  return std::move(prefix.append(kHashBytes + IndexTag::kBytes + 1, '\xff'));
}

std::string MakeTag(uint64_t deadline_ms, uint64_t random) {
  std::string tag;
  for (const uint64_t word : {deadline_ms, random}) {
    for (int shift = 56; shift >= 0; shift -= 8) tag += static_cast<char>(word >> shift);
  }
  return tag;
}

uint64_t DeadlineOfEntry(std::string_view entry_key) {
  uint64_t deadline_ms = 0;
  for (const char byte : entry_key.substr(entry_key.size() - IndexTag::kBytes, 8))
    deadline_ms = deadline_ms << 8 | static_cast<uint8_t>(byte);
  return deadline_ms;
}

}  // namespace gyre::dynamodb
