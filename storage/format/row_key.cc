// Row keys: big-endian, so that bytes sort as numbers do.
#include "storage/format/row_key.h"

#include <cassert>

#include "storage/format/bytes.h"

namespace gyre {
namespace {

std::string Join(uint32_t keyspace, uint64_t token, std::string_view key) {
  ByteWriter out(kRowKeyPrefixBytes + key.size());
  out.Fixed32(keyspace);
  out.Fixed64(token);
  out.Bytes(key);
  return out.Take();
}

}  // namespace

std::string MakeRowKey(uint32_t keyspace, uint64_t token, std::string_view key) {
  assert(key.size() <= kKeyBytesMax);
  return Join(keyspace, token, key);
}

bool ParseRowKey(std::string_view row_key, RowKeyParts& parts) {
  if (row_key.size() < kRowKeyPrefixBytes) return false;
  ByteReader in(row_key);
  parts.keyspace = in.Fixed32();
  parts.token = in.Fixed64();
  parts.key = row_key.substr(kRowKeyPrefixBytes);
  return true;
}

std::string RowKeyFloor(uint32_t keyspace, uint64_t token) { return MakeRowKey(keyspace, token, {}); }

std::string RowKeyCeiling(uint32_t keyspace, uint64_t token) {
  if (token != UINT64_MAX) return RowKeyFloor(keyspace, token + 1);
  if (keyspace != UINT32_MAX) return RowKeyFloor(keyspace + 1, 0);
  return {};
}

std::string MakeHintKey(uint64_t node, std::string_view row_key) {
  assert(row_key.size() <= kRowKeyBytesMax);
  return Join(kHintsKeyspace, node, row_key);
}

bool ParseHintKey(std::string_view key, uint64_t& node, std::string_view& row_key) {
  RowKeyParts parts;
  if (!ParseRowKey(key, parts) || parts.keyspace != kHintsKeyspace) return false;
  node = parts.token;
  row_key = parts.key;
  return true;
}

std::string_view HintedRowKey(std::string_view key) {
  uint64_t node = 0;
  std::string_view row_key;
  return ParseHintKey(key, node, row_key) ? row_key : key;
}

std::string CollectKeyFloor(uint32_t keyspace, Timestamp cut) {
  ByteWriter out(4 + 4 + 8);
  out.Fixed32(kCollectKeyspace);
  out.Fixed32(keyspace);
  out.Fixed64(cut.bits());
  return out.Take();
}

std::string MakeCollectKey(std::string_view row_key, Timestamp cut) {
  RowKeyParts parts;
  const bool whole = ParseRowKey(row_key, parts);
  assert(whole);
  (void)whole;
  return CollectKeyFloor(parts.keyspace, cut).append(row_key);
}

bool ParseCollectKey(std::string_view key, std::string_view& row_key) {
  constexpr size_t kPrefixBytes = 16;
  if (!IsCollectKey(key) || key.size() < kPrefixBytes + kRowKeyPrefixBytes) return false;
  row_key = key.substr(kPrefixBytes);
  return true;
}

}  // namespace gyre
