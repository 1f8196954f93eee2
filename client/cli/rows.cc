// What a file holds, and which fields of it are keys and values.
#include "client/cli/rows.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <nlohmann/json.hpp>

#include "client/cli/json_text.h"
#include "client/cli/text.h"

namespace gyre::cli {
namespace {

constexpr size_t kLinesAhead = 20;  // titles and blank lines often stand above a header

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
  if (std::ranges::find(form.base64, name) == form.base64.end()) return bytes;
  std::optional<std::string> decoded = FromBase64(bytes);
  if (!decoded) return WrongRow("has a \"" + name + "\" that is not base64");
  return *std::move(decoded);
}

std::string JsonOf(const Field& field) {
  return field.is_json ? Compact(field.value) : nlohmann::json(field.value).dump();
}

// For messages: what there is to choose from.
std::string NamesOf(std::span<const Field> fields) {
  constexpr size_t kShown = 20;
  std::string names;
  for (const Field& field : fields.first(std::min(fields.size(), kShown)))
    names.append(names.empty() ? ", only " : ", ").append(field.name);
  return names;
}

// Whether a line begins an object, or an array of them: a cell may begin with a bracket, too.
bool BeginsJson(std::string_view line) {
  const size_t bracket = line.find_first_not_of(kBlanks);
  if (bracket == line.npos || (line[bracket] != '{' && line[bracket] != '[')) return false;
  const size_t next = line.find_first_not_of(kBlanks, bracket + 1);
  if (next == line.npos) return true;
  return line[bracket] == '{' ? line[next] == '"' || line[next] == '}'
                              : line[next] == '{' || line[next] == ']';
}

}  // namespace

absl::Status RowForm::Check() const {
  for (const std::string& name : base64) {
    if (name == KeyName() || (name == ValueName() && !TakesAll())) continue;
    return WrongRow("--base64 " + name +
                    ": it is neither the key nor the value; name them with --key-field and --value-field");
  }
  return absl::OkStatus();
}

absl::Status TakeFields(std::span<const Field> fields, const RowForm& form, Row& row) {
  const auto key = Find(fields, form.KeyName());
  if (!key.ok()) return key.status();
  if (*key == nullptr) return WrongRow("has no \"" + form.KeyName() + "\"" + NamesOf(fields));
  absl::StatusOr<std::string> name = BytesOf(**key, form);
  if (!name.ok()) return name.status();
  if (name->empty()) return WrongRow("has an empty \"" + form.KeyName() + "\"");
  row.key = *std::move(name);
  if (!form.TakesAll()) {
    const auto value = Find(fields, form.ValueName());
    if (!value.ok()) return value.status();
    if (*value == nullptr) return WrongRow("has no \"" + form.ValueName() + "\"");
    absl::StatusOr<std::string> bytes = BytesOf(**value, form);
    if (!bytes.ok()) return bytes.status();
    row.values = {*std::move(bytes)};
    return absl::OkStatus();
  }
  std::string rest;
  for (const Field& field : fields) {
    if (&field == *key) continue;
    absl::StrAppend(&rest, rest.empty() ? "{" : ",", nlohmann::json(field.name).dump(), ":", JsonOf(field));
  }
  if (rest.empty()) return WrongRow("has nothing beside \"" + form.KeyName() + "\"");
  row.values = {rest + "}"};
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<Rows>> Rows::Of(TextInput& input, const RowForm& form) {
  if (absl::Status status = form.Check(); !status.ok()) return status;
  Lines ahead;
  uint64_t first = 1;
  for (size_t bytes = 0; ahead.size() < kLinesAhead && bytes < TextInput::kLineBytesMax;) {
    // An array may stand all in one line, however long that is.
    absl::StatusOr<std::string> line = input.NextPiece(TextInput::kLineBytesMax);
    if (!line.ok()) return line.status();
    if (line->empty()) break;
    if (ahead.empty() && line->find_first_not_of(kBlanks) == std::string::npos) {
      ++first;
      continue;
    }
    bytes += line->size();
    ahead.push_back(*std::move(line));
    if (!BeginsJson(ahead.back())) continue;
    // Of JSON lines a wrong one costs that line. What is laid out over several would fail in each of them.
    const std::string& begin = ahead.back();
    if (ahead.size() > 1 &&
        (begin[begin.find_first_not_of(kBlanks)] == '[' || begin.find('"') == begin.npos)) {
      return WrongRow(input.name() + " has other text above its JSON, which begins in line " +
                      std::to_string(first + ahead.size() - 1) + ": remove that");
    }
    return JsonRows(input, form, std::move(ahead), first);
  }
  if (ahead.empty()) return JsonRows(input, form, {}, first);
  auto table = TableRows(&input, form, std::move(ahead), first);
  if (!table.ok()) return WrongRow(input.name() + " " + std::string(table.status().message()));
  return table;
}

}  // namespace gyre::cli
