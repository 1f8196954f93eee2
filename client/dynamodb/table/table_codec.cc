// A description as the JSON of its row in the catalog. docs/design/dynamodb.md has the format.
#include <absl/strings/escaping.h>
#include <boost/json/serialize.hpp>

#include "client/dynamodb/item/error.h"
#include "client/dynamodb/item/fields.h"
#include "client/dynamodb/table/table.h"

namespace gyre::dynamodb {
namespace {

constexpr int64_t kTableFormat = 1;
// A front of 0.3.0 refuses it. Otherwise it would write without records.
constexpr int64_t kTableWithStreamFormat = 2;
constexpr int64_t kStreamFormat = 1;

json::array KeysToJson(const KeySchema& keys) {
  json::array attributes;
  attributes.push_back(json::object{{"name", keys.partition.name}, {"type", NameOf(keys.partition.type)}});
  if (keys.sort)
    attributes.push_back(json::object{{"name", keys.sort->name}, {"type", NameOf(keys.sort->type)}});
  return attributes;
}

std::string TextAt(const json::value& object, std::string_view name) {
  return std::string(AsText(object.at(name), name));
}

uint64_t NumberAt(const json::value& object, std::string_view name) {
  return object.at(name).to_number<uint64_t>();
}

template <typename Enum>
Enum EnumAt(const json::value& object, std::string_view name, Enum last) {
  if (NumberAt(object, name) > static_cast<uint64_t>(last)) throw Invalid(name, " is unknown");
  return static_cast<Enum>(NumberAt(object, name));
}

KeySchema KeysAt(const json::value& object) {
  const json::array& attributes = object.at("keys").as_array();
  const auto attribute = [&](size_t place) {
    return KeyAttribute{TextAt(attributes.at(place), "name"),
                        TypeNamed(TextAt(attributes.at(place), "type")).value()};
  };
  return {attribute(0), attributes.size() > 1 ? std::optional(attribute(1)) : std::nullopt};
}

// In memory of its own, so that it outlives the parsed row.
json::object SettingsAt(const json::value& object) {
  return {object.at("settings").as_object(), json::storage_ptr()};
}

Index IndexOf(const json::value& stored) {
  Index index = {.name = TextAt(stored, "name"),
                 .id = TextAt(stored, "id"),
                 .global = stored.at("global").as_bool(),
                 .state = EnumAt(stored, "state", State::kDeleting),
                 .keys = KeysAt(stored),
                 .projects = EnumAt(stored, "projects", Index::Projects::kInclude),
                 .settings = SettingsAt(stored)};
  for (const json::value& name : stored.at("included").as_array())
    index.included.emplace_back(AsText(name, "included"));
  return index;
}

void CheckFormat(const json::value& stored, uint64_t last_known) {
  if (NumberAt(stored, "format") > last_known)
    throw Invalid("a newer gyre-dynamodb has written it; upgrade this one");
}

json::object ShapeToJson(const StreamShape& shape) {
  return {{"id", shape.id},
          {"created_ms", shape.created_ms},
          {"view", static_cast<int>(shape.view)},
          {"shards", shape.shards}};
}

StreamShape ShapeOf(const json::value& stored) {
  if (NumberAt(stored, "shards") == 0) throw Invalid("it has no shards");
  return {TextAt(stored, "id"), NumberAt(stored, "created_ms"),
          EnumAt(stored, "view", StreamView::kBothImages), stored.at("shards").to_number<uint8_t>()};
}

Stream StreamOf(const json::value& stored) {
  CheckFormat(stored, kStreamFormat);
  Stream stream = {ShapeOf(stored), TextAt(stored, "table_name"), TextAt(stored, "table_id"), KeysAt(stored),
                   TextAt(stored, "secret")};
  for (const json::value& each : stored.at("notes").as_array()) {
    Stream::Note& note = stream.notes.emplace_back();
    note.at_ms = NumberAt(each, "at_ms");
    for (size_t shard = 0; shard < stream.shards; ++shard)
      note.counters.push_back(each.at("counters").at(shard).to_number<uint64_t>());
  }
  if (stream.notes.empty()) throw Invalid("it has no notes");
  stream.closes_at_ms = NumberAt(stored, "closes_at_ms");
  stream.closed = stored.at("closed").as_bool();
  return stream;
}

Table TableOf(const json::value& stored) {
  CheckFormat(stored, kTableWithStreamFormat);
  Table table = {.name = TextAt(stored, "name"),
                 .id = TextAt(stored, "id"),
                 .created_ms = NumberAt(stored, "created_ms"),
                 .replicas = stored.at("replicas").to_number<uint32_t>(),
                 .state = EnumAt(stored, "state", State::kDeleting),
                 .keys = KeysAt(stored),
                 .expiry_attribute = TextAt(stored, "expiry_attribute"),
                 .expiry_is_ending = stored.at("expiry_is_ending").as_bool(),
                 .deletion_protection = stored.at("deletion_protection").as_bool(),
                 .settings = SettingsAt(stored)};
  for (const json::value& index : stored.at("indexes").as_array()) table.indexes.push_back(IndexOf(index));
  for (const json::key_value_pair& tag : stored.at("tags").as_object())
    table.tags[tag.key()] = AsText(tag.value(), "tags");
  if (const json::value* const walk = stored.as_object().if_contains("walk")) {
    table.walk = {TextAt(*walk, "id"),
                  walk->at("urgent").as_bool(),
                  NumberAt(*walk, "start_ms"),
                  TextAt(*walk, "index_id"),
                  absl::HexStringToBytes(TextAt(*walk, "cursor")),
                  TextAt(*walk, "holder"),
                  NumberAt(*walk, "lease_ms")};
    if (walk->as_object().contains("returns_to"))
      table.walk->returns_to = absl::HexStringToBytes(TextAt(*walk, "returns_to"));
    table.walk->has_returned = walk->as_object().contains("has_returned");
  }
  if (const json::value* const stream = stored.as_object().if_contains("stream"))
    table.stream = {ShapeOf(*stream), EnumAt(*stream, "state", StreamState::kLeaving)};
  return table;
}

}  // namespace

std::string EncodeTable(const Table& table) {
  json::array indexes;
  for (const Index& index : table.indexes) {
    indexes.push_back(json::object{{"name", index.name},
                                   {"id", index.id},
                                   {"global", index.global},
                                   {"state", static_cast<int>(index.state)},
                                   {"keys", KeysToJson(index.keys)},
                                   {"projects", static_cast<int>(index.projects)},
                                   {"included", json::array(index.included.begin(), index.included.end())},
                                   {"settings", index.settings}});
  }
  json::object tags;
  for (const auto& [key, value] : table.tags) tags[key] = value;
  json::object stored = {{"format", kTableFormat},
                         {"name", table.name},
                         {"id", table.id},
                         {"created_ms", table.created_ms},
                         {"replicas", table.replicas},
                         {"state", static_cast<int>(table.state)},
                         {"keys", KeysToJson(table.keys)},
                         {"indexes", indexes},
                         {"expiry_attribute", table.expiry_attribute},
                         {"expiry_is_ending", table.expiry_is_ending},
                         {"deletion_protection", table.deletion_protection},
                         {"tags", tags},
                         {"settings", table.settings}};
  if (const std::optional<Walk>& walk = table.walk) {
    stored["walk"] = json::object{{"id", walk->id},
                                  {"urgent", walk->urgent},
                                  {"start_ms", walk->start_ms},
                                  {"index_id", walk->index_id},
                                  {"cursor", absl::BytesToHexString(walk->cursor)},
                                  {"holder", walk->holder},
                                  {"lease_ms", walk->lease_ms}};
    if (walk->returns_to)
      stored["walk"].as_object()["returns_to"] = absl::BytesToHexString(*walk->returns_to);
    if (walk->has_returned) stored["walk"].as_object()["has_returned"] = true;
  }
  if (table.stream) {
    json::object stream = ShapeToJson(*table.stream);
    stream["state"] = static_cast<int>(table.stream->state);
    stored["stream"] = std::move(stream);
    stored["format"] = kTableWithStreamFormat;
  }
  return json::serialize(stored);
}

Table DecodeTable(std::string_view text) {
  try {
    return TableOf(ParseJson(text));
  } catch (const std::exception& error) {
    throw Error(Error::Kind::kInternal,
                Join("a row of the keyspace dynamodb cannot be read as a table: ", error.what()));
  }
}

std::string EncodeStream(const Stream& stream) {
  json::array notes;
  for (const Stream::Note& note : stream.notes)
    notes.push_back(json::object{{"at_ms", note.at_ms},
                                 {"counters", json::array(note.counters.begin(), note.counters.end())}});
  json::object stored = ShapeToJson(stream);
  stored.insert({{"format", kStreamFormat},
                 {"table_name", stream.table_name},
                 {"table_id", stream.table_id},
                 {"keys", KeysToJson(stream.keys)},
                 {"secret", stream.secret},
                 {"notes", notes},
                 {"closes_at_ms", stream.closes_at_ms},
                 {"closed", stream.closed}});
  return json::serialize(stored);
}

Stream DecodeStream(std::string_view text) {
  try {
    return StreamOf(ParseJson(text));
  } catch (const std::exception& error) {
    throw Error(Error::Kind::kInternal,
                Join("a row of the keyspace dynamodb cannot be read as a stream: ", error.what()));
  }
}

}  // namespace gyre::dynamodb
