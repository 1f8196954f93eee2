// Rows out of JSON: a line each, or objects that end where they end.
#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <utility>

#include "client/cli/base/text.h"
#include "client/cli/data/json_text.h"
#include "client/cli/import/cells.h"
#include "client/cli/import/rows.h"

namespace gyre::cli {
namespace {

constexpr size_t kPieceBytes = size_t{64} << 10;

absl::Status Wrong(const std::string& what) { return absl::InvalidArgumentError(what); }
// Ends the import, because the next object cannot be found.
absl::Status At(uint64_t line, const std::string& what) {
  return Wrong(absl::StrCat("line ", line, " ", what, "; correct that, and import the file again"));
}
absl::Status TooLong() {
  return Wrong(
      absl::StrCat("is longer than ", TextInput::kLineBytesMax >> 20, " MiB, which is the limit for a row"));
}

std::string_view TrimEnd(std::string_view text) { return text.substr(0, text.find_last_not_of(kBlanks) + 1); }

// As TakeBytes, for what `export` never writes.
absl::StatusOr<std::optional<std::string>> TakeText(const std::vector<JsonMember>& members,
                                                    const std::string& name) {
  absl::StatusOr<std::optional<std::string>> text = TakeBytes(members, name);
  if (text.ok() || !std::ranges::contains(members, name, &JsonMember::name)) return text;
  // --key-field alone would store the other fields as an object.
  const bool has_value = std::ranges::contains(members, "value", &JsonMember::name);
  return Wrong(absl::StrCat(std::string(text.status().message()), ": ",
                            name == "key" ? "--key-field key " : "", has_value ? "--value-field value " : "",
                            "takes it as it is"));
}

absl::StatusOr<std::optional<uint64_t>> TakeExpiry(const std::vector<JsonMember>& members,
                                                   const RowForm& form) {
  const auto member = std::ranges::find_if(members, IsExpiry, &JsonMember::name);
  if (member == members.end() || form.no_expiry) return std::nullopt;
  return ExpiryOf({member->name, member->value, /*is_json=*/true});
}

// A line of `gyre export`. It may hold other things, which nobody asks for.
absl::Status TakeExportedRow(const std::vector<JsonMember>& members, const RowForm& form, Row& row) {
  const auto key = TakeText(members, "key");
  if (!key.ok()) return key.status();
  if (!*key) return Wrong("has no \"key\": --key-field NAME says which field it is");
  if ((*key)->empty()) return Wrong("has an empty \"key\"");
  const auto value = TakeText(members, "value");
  if (!value.ok()) return value.status();
  const auto expiry = TakeExpiry(members, form);
  if (!expiry.ok()) return expiry.status();
  std::vector<RowValue> found;
  if (*value) found.push_back({**value, *expiry});
  const auto values = std::ranges::find(members, "values", &JsonMember::name);
  if (found.empty() && values != members.end() && values->value.starts_with('[')) {
    for (const std::string_view element : ElementsOf(values->value)) {
      const std::vector<JsonMember> of_sibling =
          element.starts_with('{') ? MembersOf(element) : std::vector<JsonMember>();
      const auto sibling = TakeBytes(of_sibling, "value");
      if (!sibling.ok()) return sibling.status();
      if (!*sibling) return Wrong("has \"values\" that are not objects with a \"value\"");
      const auto own_expiry = TakeExpiry(of_sibling, form);
      if (!own_expiry.ok()) return own_expiry.status();
      found.push_back({**sibling, *own_expiry ? *own_expiry : *expiry});
    }
  }
  if (found.empty()) {
    return Wrong("has no \"value\": --value-field NAME says which field it is, and * takes all but the key");
  }
  row.key = **key;
  row.key_has_spaces = std::ranges::count(members, "key", &JsonMember::name) > 0 && HasStraySpace(row.key);
  row.values = std::move(found);
  return absl::OkStatus();
}

void Read(std::string_view text, const RowForm& form, Row& row);

// A row that an import before rejected because of its text, which somebody may have mended. The fields that
// `given` names override the recorded ones.
void ReadAgain(const std::vector<JsonMember>& members, const RowForm& given, Row& row) {
  const auto take = [&](const char* name) {
    return TakeBytes(members, name).value_or(std::nullopt).value_or("");
  };
  const auto is_set = [&](const std::string& name) {
    const auto member = std::ranges::find(members, name, &JsonMember::name);
    return member != members.end() && member->value == "true";
  };
  const auto choice = [&](const std::string& name, std::optional<bool> chosen) -> std::optional<bool> {
    if (chosen || !(is_set(name) || is_set("no_" + name))) return chosen;
    return is_set(name);
  };
  const std::string separator = take("separator");
  RowForm form = {
      .key = take("key_field"),
      .value = take("value_field"),
      .base64 = SplitList(take("base64")),
      .key_template = take("key_template"),
      .separator = separator.size() == 1 && kSeparators.contains(separator) ? separator.front() : '\0',
      .quotes = choice("quotes", given.quotes),
      .escapes = choice("escapes", given.escapes),
      .no_expiry = given.no_expiry || is_set("no_expiry")};
  if (!given.key.empty() || !given.key_template.empty()) {
    form.key = given.key;
    form.key_template = given.key_template;
  }
  if (!given.value.empty()) form.value = given.value;
  if (!given.base64.empty()) form.base64 = given.base64;
  row.status = form.Check();
  if (!row.status.ok()) return;
  const std::string header = take("header");
  const uint64_t line = row.line;
  if (header.empty()) return Read(take("text"), form, row);
  row = ReadTableRow(header, take("text"), form);
  row.line = line;
}

absl::Status TakeObject(std::string_view text, const RowForm& form, Row& row) {
  if (!text.starts_with('{')) return Wrong("is not a JSON object");
  if (absl::Status status = CheckJson(text); !status.ok()) {
    if (ObjectsIn(text) < 2) return status;
    return Wrong("has several objects; put each on its own line, as jq -c . does");
  }
  const std::vector<JsonMember> members = MembersOf(text);
  if (form.IsExport()) return TakeExportedRow(members, form, row);
  std::vector<Field> fields;
  fields.reserve(members.size());
  for (const JsonMember& member : members) fields.push_back({member.name, member.value, /*is_json=*/true});
  return TakeFields(fields, form, form.Key(), row);
}

bool IsRejected(std::string_view text, const RowForm& form) {
  if (!text.starts_with("{\"text") || !CheckJson(text).ok()) return false;
  const std::vector<JsonMember> members = MembersOf(text);
  const auto has = [&](const std::string& name) {
    return std::ranges::count(members, name, &JsonMember::name) > 0;
  };
  return has("error") && !has(form.Key().parts.front().field);
}

void Read(std::string_view text, const RowForm& form, Row& row) {
  if (IsRejected(text, form)) {
    const std::vector<JsonMember> members = MembersOf(text);
    ReadAgain(members, form, row);
    for (RowValue& value : row.values) {
      if (!value.expires_at_ms) value.expires_at_ms = TakeExpiry(members, form).value_or(std::nullopt);
    }
    return;
  }
  row.text = text;
  row.status = TakeObject(text, form, row);
  if (!row.status.ok()) row.form = form;
}

// A wrong line costs that line.
class LineRows final : public Rows {
 public:
  LineRows(TextInput& input, RowForm form, uint64_t number)
      : input_(input), form_(std::move(form)), number_(number) {}

  absl::StatusOr<bool> Next(Row& row) override {
    for (;; ++number_) {
      absl::StatusOr<std::string> line = input_.NextPiece(TextInput::kLineBytesMax);
      if (!line.ok()) return line.status();
      if (line->empty()) return false;
      if (line->size() == TextInput::kLineBytesMax && !line->ends_with('\n')) return SkipLongLine(row);
      DropByteOrderMark(*line);
      const size_t begin = line->find_first_not_of(kBlanks);
      if (begin == std::string::npos) continue;
      row = Row{.line = number_++};
      Read(TrimEnd(*line).substr(begin), form_, row);
      if (row.status.ok() || (*line)[begin] != '{') return true;
      return ReadContinued(line->substr(begin), row);
    }
  }

  std::string what() const override { return "JSON lines"; }

 private:
  // A line may fail because its object continues in the next ones. Those must not become rows, or a nested
  // object would get a key. JSON that continues has an opening bracket, a colon or a comma before each line
  // break, or a closing bracket or a comma after it.
  absl::StatusOr<bool> ReadContinued(std::string text, Row& row) {
    JsonEnd end;
    const size_t first_bytes = text.size();
    for (size_t from = 0, lines = 0; text.size() < TextInput::kLineBytesMax; ++lines) {
      if (std::ranges::any_of(std::string_view(text).substr(from), [&](char c) { return end.Take(c); })) {
        if (lines == 0 || !CheckJson(text).ok()) break;
        input_.Skip(text.size() - first_bytes);
        number_ += lines;
        row = Row{.line = row.line};
        Read(TrimEnd(text), form_, row);
        break;
      }
      from = text.size();
      const absl::StatusOr<std::string_view> next =
          input_.PeekLine(from - first_bytes, TextInput::kLineBytesMax);
      if (!next.ok()) return next.status();
      const size_t first = next->find_first_not_of(kBlanks);
      const bool is_joined = first != next->npos && (absl::StrContains("[{:,", TrimEnd(text).back()) ||
                                                     absl::StrContains("]},", (*next)[first]));
      if (!is_joined || end.in_string()) break;
      text += *next;
    }
    return true;
  }

  absl::StatusOr<bool> SkipLongLine(Row& row) {
    row = Row{.line = number_++, .status = TooLong()};
    for (;;) {
      const absl::StatusOr<std::string> piece = input_.NextPiece(kPieceBytes);
      if (!piece.ok()) return piece.status();
      if (piece->empty() || piece->ends_with('\n')) return true;
    }
  }

  TextInput& input_;
  const RowForm form_;
  uint64_t number_;  // of the next line
};

// Objects laid out over several lines, or the elements of an array, or both one after another.
class Objects final : public Rows {
 public:
  Objects(TextInput& input, RowForm form, uint64_t number)
      : input_(input), form_(std::move(form)), line_(number) {}

  absl::StatusOr<bool> Next(Row& row) override {
    for (;;) {
      const int c = Take();
      if (c == kEnd) {
        if (!status_.ok()) return status_;
        if (in_array_) return At(line_, "ends the file in the middle of its array");
        return false;
      }
      if (c == ' ' || c == '\t' || c == '\r' || c == '\n') continue;
      if (c == kMarkBytes[0] && !in_array_ && Take() == kMarkBytes[1] && Take() == kMarkBytes[2])
        continue;  // Another file begins.
      const bool wants_comma = in_array_ && after_element_;
      if (c == '{' && !wants_comma) return Object(row);
      if (c == '[' && !in_array_) {
        in_array_ = true;
        after_element_ = false;
      } else if (c == ']' && in_array_) {
        in_array_ = false;
      } else if (c == ',' && wants_comma) {
        after_element_ = false;
      } else {
        return At(line_, std::string("has '") + static_cast<char>(c) + "' where " +
                             (wants_comma ? "a comma" : "an object") + " is expected");
      }
    }
  }

  std::string what() const override { return "JSON objects"; }

 private:
  absl::StatusOr<bool> Object(Row& row) {
    row = Row{.line = line_};
    std::string text = "{";
    JsonEnd end;
    end.Take('{');
    for (;;) {
      const int c = Take();
      if (c == kEnd) return status_.ok() ? At(row.line, "begins an object that does not end") : status_;
      if (text.size() <= TextInput::kLineBytesMax) text += static_cast<char>(c);
      if (end.Take(static_cast<char>(c))) break;
    }
    after_element_ = true;
    if (text.size() > TextInput::kLineBytesMax) {
      row.status = TooLong();
    } else {
      Read(text, form_, row);
    }
    return true;
  }

  // The next character, or kEnd at the end and after a failure, which is in status_ then.
  int Take() {
    if (at_ == piece_.size()) {
      absl::StatusOr<std::string> next = input_.NextPiece(kPieceBytes);
      status_ = next.status();
      piece_ = std::move(next).value_or(std::string());
      at_ = 0;
      if (piece_.empty()) return kEnd;
    }
    const char c = piece_[at_++];
    if (c == '\n') ++line_;
    return static_cast<unsigned char>(c);
  }

  static constexpr int kEnd = -1;
  static constexpr int kMarkBytes[] = {0xef, 0xbb, 0xbf};

  TextInput& input_;
  const RowForm form_;
  absl::Status status_;
  std::string piece_;
  size_t at_ = 0;
  uint64_t line_;
  bool in_array_ = false;
  bool after_element_ = false;
};

}  // namespace

int ObjectsIn(std::string_view line) {
  line = Trimmed(line);
  JsonEnd end;
  const auto last = std::ranges::find_if(line, [&](char c) { return end.Take(c); });
  if (last == line.end() || line.front() != '{') return 0;
  return Trimmed({last + 1, line.end()}).starts_with('{') ? 2 : 1;
}

std::unique_ptr<Rows> JsonRows(TextInput& input, RowForm form, JsonLayout layout, uint64_t line) {
  if (layout == JsonLayout::kLines) return std::make_unique<LineRows>(input, std::move(form), line);
  return std::make_unique<Objects>(input, std::move(form), line);
}

}  // namespace gyre::cli
