// It uses the JSON library of `gyre`, which must build without Boost.
#include "client/common/dynamodb/description/table_codec.h"

#include <absl/strings/escaping.h>
#include <nlohmann/json.hpp>
#include <stdexcept>

namespace gyre::dynamodb {
namespace {

using Json = nlohmann::ordered_json;

constexpr int kDepthMax = 16;  // Printing a deeper document could overflow the stack.
// The newest formats. An older description only lacks some fields.
constexpr uint64_t kTableFormat = 3;
constexpr uint64_t kStreamFormat = 2;

Json::array_t KeysToJson(const KeySchema& keys) {
  Json::array_t attributes;
  for (const KeyAttribute& attribute : keys.attributes())
    attributes.push_back(Json{{"name", attribute.name}, {"type", NameOf(attribute.type)}});
  return attributes;
}

std::string TextAt(const Json& object, const char* name) { return object.at(name).get<std::string>(); }

// The library would convert a negative or fractional number without a word.
uint64_t NumberIn(const Json& value, const std::string& name, uint64_t highest = UINT64_MAX) {
  if (!value.is_number_unsigned() || value.get<uint64_t>() > highest)
    throw std::invalid_argument(name + " is out of range");
  return value.get<uint64_t>();
}

template <typename Number = uint64_t>
Number NumberAt(const Json& object, const char* name, Number highest = std::numeric_limits<Number>::max()) {
  return static_cast<Number>(NumberIn(object.at(name), name, static_cast<uint64_t>(highest)));
}

const Json::array_t& ListAt(const Json& object, const char* name) {
  return object.at(name).get_ref<const Json::array_t&>();
}

KeySchema KeysAt(const Json& object, size_t part_max = 1) {
  const size_t in_partition =
      object.contains("partition_attributes") ? NumberAt(object, "partition_attributes", part_max) : 1;
  KeySchema keys;
  for (const Json& attribute : ListAt(object, "keys")) {
    (keys.size() < in_partition ? keys.partition : keys.sort)
        .push_back({TextAt(attribute, "name"), TypeNamed(TextAt(attribute, "type")).value()});
  }
  if (in_partition == 0 || keys.size() < in_partition || keys.sort.size() > part_max)
    throw std::invalid_argument("a key has too few or too many attributes");
  return keys;
}

std::string SettingsAt(const Json& object) {
  if (!object.at("settings").is_object()) throw std::invalid_argument("its settings are not an object");
  return object.at("settings").dump();
}

Index IndexOf(const Json& stored) {
  Index index = {.name = TextAt(stored, "name"),
                 .id = TextAt(stored, "id"),
                 .global = stored.at("global").get<bool>(),
                 .state = NumberAt(stored, "state", State::kDeleting),
                 .keys = KeysAt(stored, KeySchema::kPartAttributesMax),
                 .projects = NumberAt(stored, "projects", Index::Projects::kInclude),
                 .settings = SettingsAt(stored)};
  for (const Json& name : ListAt(stored, "included")) index.included.emplace_back(name.get<std::string>());
  return index;
}

Json ShapeToJson(const StreamShape& shape) {
  Json stored = {{"id", shape.id},
                 {"created_ms", shape.created_ms},
                 {"view", static_cast<int>(shape.view)},
                 {"shards", shape.shards}};
  if (shape.rolls_over()) stored["shard_seconds"] = shape.shard_seconds;
  return stored;
}

StreamShape ShapeOf(const Json& stored) {
  if (NumberAt(stored, "shards") == 0) throw std::invalid_argument("it has no shards");
  return {TextAt(stored, "id"), NumberAt(stored, "created_ms"),
          NumberAt(stored, "view", StreamView::kBothImages), NumberAt<uint8_t>(stored, "shards"),
          stored.contains("shard_seconds") ? NumberAt<uint32_t>(stored, "shard_seconds") : 0};
}

// Without `last_records`, the counters take their place.
Json NoteToJson(const Stream::Note& note) {
  Json stored = {{"at_ms", note.at_ms}, {"counters", note.counters}};
  if (note.opens != 0) stored["opens"] = note.opens;
  if (!note.last_records.empty() && note.last_records != note.counters)
    stored["last_records"] = note.last_records;
  if (note.is_checked) stored["is_checked"] = true;
  return stored;
}

Stream::Note NoteOf(const Json& stored, uint8_t shards) {
  Stream::Note note = {.at_ms = NumberAt(stored, "at_ms"),
                       .opens = stored.contains("opens") ? NumberAt(stored, "opens") : 0,
                       .is_checked = stored.value("is_checked", false)};
  const Json& last_records = stored.at(stored.contains("last_records") ? "last_records" : "counters");
  for (size_t shard = 0; shard < shards; ++shard) {
    note.counters.push_back(NumberIn(stored.at("counters").at(shard), "a counter"));
    note.last_records.push_back(NumberIn(last_records.at(shard), "a last record", note.counters.back()));
  }
  return note;
}

void CheckGenerations(const Stream& stream) {
  uint64_t next = stream.notes.front().opens;
  bool fit = stream.rolls_over() ? next != 0 : next == 0 && !stream.is_rolling_over;
  for (const Stream::Note& note : stream.notes) {
    if (note.opens != 0 && note.opens != next++) fit = false;
  }
  if (!fit) throw std::invalid_argument("its generations of shards do not follow each other");
}

Stream StreamOf(const Json& stored) {
  Stream stream = {ShapeOf(stored), TextAt(stored, "table_name"), TextAt(stored, "table_id"), KeysAt(stored),
                   TextAt(stored, "secret")};
  for (const Json& note : ListAt(stored, "notes")) stream.notes.push_back(NoteOf(note, stream.shards));
  if (stream.notes.empty()) throw std::invalid_argument("it has no notes");
  stream.closes_at_ms = NumberAt(stored, "closes_at_ms");
  stream.closed = stored.at("closed").get<bool>();
  stream.is_rolling_over = stored.value("is_rolling_over", false);
  CheckGenerations(stream);
  return stream;
}

TableDescription TableOf(const Json& stored) {
  TableDescription table = {.name = TextAt(stored, "name"),
                            .id = TextAt(stored, "id"),
                            .created_ms = NumberAt(stored, "created_ms"),
                            .replicas = NumberAt<uint32_t>(stored, "replicas"),
                            .state = NumberAt(stored, "state", State::kDeleting),
                            .keys = KeysAt(stored),
                            .expiry_attribute = TextAt(stored, "expiry_attribute"),
                            .expiry_is_ending = stored.at("expiry_is_ending").get<bool>(),
                            .deletion_protection = stored.at("deletion_protection").get<bool>(),
                            .settings = SettingsAt(stored)};
  for (const Json& index : ListAt(stored, "indexes")) table.indexes.push_back(IndexOf(index));
  for (const auto& [key, value] : stored.at("tags").get_ref<const Json::object_t&>())
    table.tags[key] = value.get<std::string>();
  if (const auto walk = stored.find("walk"); walk != stored.end()) {
    table.walk = {TextAt(*walk, "id"),
                  walk->at("urgent").get<bool>(),
                  NumberAt(*walk, "start_ms"),
                  TextAt(*walk, "index_id"),
                  absl::HexStringToBytes(TextAt(*walk, "cursor")),
                  TextAt(*walk, "holder"),
                  NumberAt(*walk, "lease_ms")};
    if (walk->contains("returns_to"))
      table.walk->returns_to = absl::HexStringToBytes(TextAt(*walk, "returns_to"));
    table.walk->has_returned = walk->contains("has_returned");
  }
  if (const auto stream = stored.find("stream"); stream != stored.end())
    table.stream = {ShapeOf(*stream), NumberAt(*stream, "state", StreamState::kLeaving)};
  return table;
}

template <typename Description>
absl::StatusOr<Description> Parse(std::string_view text, uint64_t last_format,
                                  Description (*read)(const Json&)) {
  try {
    const Json stored = Json::parse(
        text,
        [](int depth, Json::parse_event_t, Json&) {
          if (depth > kDepthMax) throw std::invalid_argument("it is nested too deeply");
          return true;
        },
        /*allow_exceptions=*/false);
    if (!stored.is_object()) return absl::DataLossError("it is not a JSON object");
    if (NumberAt(stored, "format") > last_format)
      return absl::UnimplementedError("a newer gyre-dynamodb has written it; upgrade this program");
    return read(stored);
  } catch (const std::exception& error) {
    return absl::DataLossError(error.what());
  }
}

}  // namespace

std::string EncodeTable(const TableDescription& table) {
  Json::array_t indexes;
  for (const Index& index : table.indexes) {
    indexes.push_back(Json{{"name", index.name},
                           {"id", index.id},
                           {"global", index.global},
                           {"state", static_cast<int>(index.state)},
                           {"keys", KeysToJson(index.keys)},
                           {"projects", static_cast<int>(index.projects)},
                           {"included", index.included},
                           {"settings", Json::parse(std::string_view(index.settings))}});
    if (index.keys.is_multi_attribute()) indexes.back()["partition_attributes"] = index.keys.partition.size();
  }
  Json tags = Json::object();
  for (const auto& [key, value] : table.tags) tags[key] = value;
  Json stored = {{"format", kTableFormat},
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
                 {"settings", Json::parse(std::string_view(table.settings))}};
  if (const std::optional<Walk>& walk = table.walk) {
    stored["walk"] = Json{{"id", walk->id},
                          {"urgent", walk->urgent},
                          {"start_ms", walk->start_ms},
                          {"index_id", walk->index_id},
                          {"cursor", absl::BytesToHexString(walk->cursor)},
                          {"holder", walk->holder},
                          {"lease_ms", walk->lease_ms}};
    if (walk->returns_to) stored["walk"]["returns_to"] = absl::BytesToHexString(*walk->returns_to);
    if (walk->has_returned) stored["walk"]["has_returned"] = true;
  }
  if (table.stream) {
    Json stream = ShapeToJson(*table.stream);
    stream["state"] = static_cast<int>(table.stream->state);
    stored["stream"] = std::move(stream);
  }
  return stored.dump();
}

absl::StatusOr<TableDescription> ParseTable(std::string_view text) {
  return Parse(text, kTableFormat, TableOf);
}

std::string EncodeStream(const Stream& stream) {
  Json::array_t notes;
  for (const Stream::Note& note : stream.notes) notes.push_back(NoteToJson(note));
  Json stored = ShapeToJson(stream);
  stored.update(Json{{"format", kStreamFormat},
                     {"table_name", stream.table_name},
                     {"table_id", stream.table_id},
                     {"keys", KeysToJson(stream.keys)},
                     {"secret", stream.secret},
                     {"notes", notes},
                     {"closes_at_ms", stream.closes_at_ms},
                     {"closed", stream.closed}});
  if (stream.is_rolling_over) stored["is_rolling_over"] = true;
  return stored.dump();
}

absl::StatusOr<Stream> ParseStream(std::string_view text) { return Parse(text, kStreamFormat, StreamOf); }

}  // namespace gyre::dynamodb
