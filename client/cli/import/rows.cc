// Which fields of a row are its key and its value.
#include "client/cli/import/rows.h"

#include <absl/strings/match.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <nlohmann/json.hpp>

#include "client/cli/base/text.h"
#include "client/cli/data/json_text.h"

namespace gyre::cli {
namespace {

absl::Status WrongRow(const std::string& what) { return absl::InvalidArgumentError(what); }

// The one field of that name, or none; several would be several meanings.
absl::StatusOr<const Field*> Find(std::span<const Field> fields, std::string_view name) {
  const auto is = [&](const Field& field) { return field.name == name; };
  const auto found = std::ranges::find_if(fields, is);
  if (found == fields.end()) return nullptr;
  if (std::any_of(found + 1, fields.end(), is)) return WrongRow("has \"" + std::string(name) + "\" twice");
  return &*found;
}

// Text as it is, anything else as its JSON.
absl::StatusOr<std::string> BytesOf(const Field& field, const RowForm& form) {
  const std::string name(field.name);
  if (field.is_json && field.value == "null") return WrongRow("has null as \"" + name + "\"");
  std::string bytes(field.value);
  if (field.is_json) bytes = StringOf(field.value).value_or(Compact(field.value));
  if (!std::ranges::contains(form.base64, name)) return bytes;
  std::optional<std::string> decoded = FromBase64(bytes);
  if (!decoded) return WrongRow("has a \"" + name + "\" that is not base64");
  return *std::move(decoded);
}

std::string JsonOf(const Field& field) {
  return field.is_json ? Compact(field.value) : nlohmann::json(field.value).dump();
}

absl::Status TakeExpiry(std::span<const Field> fields, const RowForm& form, const KeyTemplate& key,
                        Row& row) {
  const auto field = std::ranges::find_if(fields, IsExpiry, &Field::name);
  if (form.no_expiry || field == fields.end() || key.Has(field->name) || field->name == form.value)
    return absl::OkStatus();
  const absl::StatusOr<std::optional<uint64_t>> expiry = ExpiryOf(*field);
  if (expiry.ok()) row.values.front().expires_at_ms = *expiry;
  return expiry.status();
}

absl::StatusOr<std::string> ValueOfFields(std::span<const Field> fields, const KeyTemplate& key,
                                          const RowForm& form) {
  if (!form.TakesAll()) {
    const auto value = Find(fields, form.ValueName());
    if (!value.ok()) return value.status();
    if (*value == nullptr) return WrongRow("has no \"" + form.ValueName() + "\"");
    return BytesOf(**value, form);
  }
  std::string rest;
  for (const Field& field : fields) {
    if (key.Has(field.name)) continue;
    absl::StrAppend(&rest, rest.empty() ? "{" : ",", nlohmann::json(field.name).dump(), ":", JsonOf(field));
  }
  if (rest.empty())
    return WrongRow("has nothing beside its key; --value-field NAME takes one of its fields as the value");
  return std::move(rest) + "}";
}

// For messages: what there is to choose from.
std::string NamesOf(std::span<const Field> fields) {
  constexpr size_t kShown = 20;
  std::string names;
  for (const Field& field : fields.first(std::min(fields.size(), kShown)))
    names.append(names.empty() ? ", only " : ", ").append(field.name);
  return names;
}

absl::StatusOr<std::string> KeyOfFields(std::span<const Field> fields, const KeyTemplate& key,
                                        const RowForm& form, bool& has_spaces) {
  std::string made = key.first;
  for (const KeyTemplate::Part& part : key.parts) {
    const auto field = Find(fields, part.field);
    if (!field.ok()) return field.status();
    if (*field == nullptr) return WrongRow("has no \"" + part.field + "\"" + NamesOf(fields));
    const absl::StatusOr<std::string> bytes = BytesOf(**field, form);
    if (!bytes.ok()) return bytes.status();
    if (bytes->empty()) return WrongRow("has an empty \"" + part.field + "\"");
    // With {a}/{b}, the rows x/y, z and x, y/z would get one key, and one of them would be lost.
    if (&part != &key.parts.back() && (*bytes + part.then).find(part.then) < bytes->size()) {
      return WrongRow("has \"" + part.then + "\" within its \"" + part.field +
                      "\", so another row could get the same key; choose another separator for the key");
    }
    has_spaces = has_spaces || (std::ranges::count(form.base64, part.field) == 0 && HasStraySpace(*bytes));
    made += *bytes + part.then;
  }
  return made;
}

}  // namespace

KeyTemplate RowForm::Key() const {
  if (!key_template.empty()) return *KeyTemplate::Of(key_template);
  return {.parts = {{key.empty() ? "key" : key}}};
}

absl::Status RowForm::Check() const {
  if (!key_template.empty()) {
    if (absl::Status status = KeyTemplate::Of(key_template).status(); !status.ok()) return status;
  }
  for (const std::string& name : base64) {
    if (Key().Has(name) || (name == ValueName() && !TakesAll())) continue;
    return WrongRow("--base64 " + name +
                    ": it is neither the key nor the value; name them with --key-field and --value-field");
  }
  return absl::OkStatus();
}

bool IsExpiry(std::string_view name) {
  return absl::EqualsIgnoreCase({name.data(), name.size()}, "expires_at");
}

absl::StatusOr<std::optional<uint64_t>> ExpiryOf(const Field& field) {
  constexpr uint64_t kEarliestMs = 100'000'000'000;  // in 1973; as seconds it would be in the year 5138
  const std::string text =
      field.is_json ? StringOf(field.value).value_or(Compact(field.value)) : std::string(field.value);
  if (text.empty() || (field.is_json && text == "null")) return std::nullopt;
  uint64_t ms = 0;
  const bool is_number = absl::SimpleAtoi(text, &ms);
  if (is_number && (ms == 0 || ms >= kEarliestMs)) return ms;
  return WrongRow(
      absl::StrCat("has an \"expires_at\" that ", is_number ? "looks like seconds" : "is not a whole number",
                   "; it must be milliseconds since 1970. With --no-expiry it is an ordinary field"));
}

absl::Status TakeFields(std::span<const Field> fields, const RowForm& form, const KeyTemplate& key,
                        Row& row) {
  absl::StatusOr<std::string> name = KeyOfFields(fields, key, form, row.key_has_spaces);
  if (!name.ok()) return name.status();
  absl::StatusOr<std::string> value = ValueOfFields(fields, key, form);
  if (!value.ok()) return value.status();
  row.key = *std::move(name);
  row.values.push_back({*std::move(value)});
  absl::Status status = TakeExpiry(fields, form, key, row);
  if (!status.ok()) row.values.clear();
  return status;
}

}  // namespace gyre::cli
