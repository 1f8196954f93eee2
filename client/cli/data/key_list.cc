// Writes and reads the lines of a list of keys.
#include "client/cli/data/key_list.h"

#include <absl/strings/str_cat.h>
#include <utility>

#include "client/cli/base/text.h"
#include "client/cli/data/json_text.h"
#include "proto/support/text/encoding.h"

namespace gyre::cli {
namespace {

constexpr std::string_view kEncodedKey = "gyre-base64:";

bool IsBlankLine(const std::string& line) { return line.find_first_not_of(" \t") == std::string::npos; }

bool IsQuoted(const std::string& line) {
  return line.size() > 1 && line.starts_with('"') && line.ends_with('"');
}

}  // namespace

std::string LineOfKey(const std::string& key) {
  // The first line decides how a list is read, and sort or grep can make any line the first.
  const bool misread = key.find_first_of(std::string_view("\n\r\t\0", 4)) != std::string::npos ||
                       IsBlankLine(key) || key.starts_with(kEncodedKey) || key.starts_with(kByteOrderMark) ||
                       !KeyList::MayBeKey(KeyList::FormOf(key)) || !IsUtf8(key) || IsQuoted(key);
  return misread ? std::string(kEncodedKey) + ToBase64(key) : key;
}

absl::StatusOr<KeyList> KeyList::Of(const std::string& path) {
  KeyList list{{}};
  auto input = OpenTextFile(path, "");
  if (!input.ok()) return input.status();
  // The checksum of a compressed file stands at its end.
  if (path != "-" && (*input)->bytes() > 0) {
    absl::StatusOr<std::string> line;
    do {
      line = (*input)->NextLine();
    } while (line.ok() && !line->empty());
    if (!line.ok()) return line.status();
    input = OpenTextFile(path, "");
    if (!input.ok()) return input.status();
  }
  list.input_ = *std::move(input);
  return list;
}

KeyList::Form KeyList::FormOf(const std::string& line) {
  const size_t first = line.find_first_not_of(" \t");
  if (line[first] != '[' && line[first] != '{') return Form::kText;
  // JSON may continue on the next line, and Python prints single quotes. But "[x]" and "{tag}1" are keys.
  const size_t next = line.find_first_not_of(" \t", first + 1);
  const bool opens = next == std::string::npos || line[next] == '"' || line[next] == '\'';
  const bool whole = CheckJson(line).ok();
  if (line[first] == '{') {
    if (whole) return Form::kJson;
    return opens && !line.contains('}') ? Form::kOpenObject : Form::kText;
  }
  if (!opens && line[next] == '{') return Form::kArray;
  if (whole || (opens && line.ends_with(']'))) return Form::kArrayOrKey;
  return line.ends_with(',') || (opens && !line.contains(']')) ? Form::kArray : Form::kText;
}

absl::StatusOr<std::string> KeyList::NextLine() {
  if (!ahead_.empty()) return std::exchange(ahead_, {});
  for (;;) {
    absl::StatusOr<std::string> line = input_->NextLine();
    if (!line.ok() || line->empty()) return line;
    ++line_;
    DropByteOrderMark(*line);
    while (line->ends_with('\n') || line->ends_with('\r')) line->pop_back();
    if (!IsBlankLine(*line)) return line;
  }
}

absl::Status KeyList::ChooseForm(const std::string& first) {
  form_ = FormOf(first);
  if (form_ == Form::kArrayOrKey) {  // A JSON document would end here.
    absl::StatusOr<std::string> second = NextLine();
    if (!second.ok()) return second.status();
    ahead_ = *std::move(second);
    begins_with_array_ = !ahead_.empty();
    form_ = begins_with_array_ ? Form::kText : Form::kArray;
  }
  if (refuses_values_ && form_ == Form::kText && first.contains('\t')) {
    return absl::InvalidArgumentError(
        "the first line has a tab, as between a key and its value; nothing was deleted. List the keys "
        "with scan --keys-only, or with -o json");
  }
  if (form_ == Form::kArray) {
    return absl::InvalidArgumentError(
        "this is a JSON array, but a list needs one key per line. Convert it with jq -c '.[] | objects // "
        "{key: tostring}'. If it is a single key, list it with scan -o json");
  }
  if (form_ == Form::kOpenObject) {
    return absl::InvalidArgumentError(
        "the first line is not a whole JSON object, but a list needs one key per line. Convert it with jq "
        "-c .");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> KeyList::KeyOf(std::string line) const {
  if (form_ == Form::kText) {
    constexpr char kIfMeant[] = "; if the key is meant as it stands, write it as gyre-base64:BASE64";
    if (IsQuoted(line))
      return absl::InvalidArgumentError(absl::StrCat("is in quotes. Remove them, as jq -r does", kIfMeant));
    if (!IsUtf8(line)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "is not UTF-8. If the list was saved on Windows, convert it with iconv -f WINDOWS-1252 -t UTF-8",
          kIfMeant));
    }
    if (!line.starts_with(kEncodedKey)) return line;
    std::optional<std::string> key = FromBase64(std::string_view(line).substr(kEncodedKey.size()));
    if (!key) return absl::InvalidArgumentError("has no base64 after " + std::string(kEncodedKey));
    return *std::move(key);
  }
  if (absl::Status status = CheckJson(line); !status.ok()) return status;
  line.erase(0, line.find_first_not_of(kBlanks));
  const auto named = line.starts_with('{') ? TakeBytes(MembersOf(line), "key") : std::nullopt;
  if (!named.ok()) return named.status();
  if (!*named) return absl::InvalidArgumentError("has no \"key\"");
  return **named;
}

absl::StatusOr<bool> KeyList::Next(std::string& key) {
  if (input_ == nullptr) {
    if (next_ == keys_.size()) return false;
    key = keys_[next_++];
    return true;
  }
  absl::StatusOr<std::string> line = NextLine();
  if (!line.ok()) return line.status();
  if (line->empty()) return false;
  const uint64_t number = line_;
  if (form_ == Form::kUnknown) {
    if (absl::Status status = ChooseForm(*line); !status.ok()) return status;
  }
  if (form_ == Form::kText && HasStraySpace(*line) && with_spaces_++ == 0) first_with_spaces_ = number;
  absl::StatusOr<std::string> named = KeyOf(*std::move(line));
  if (!named.ok())
    return absl::InvalidArgumentError(absl::StrCat("line ", number, " ", named.status().message()));
  key = *std::move(named);
  return true;
}

std::string KeyList::Warning() const {
  std::string warning = with_spaces_ == 0 ? "" : SpacesWarning(with_spaces_, first_with_spaces_);
  if (begins_with_array_) {
    absl::StrAppend(&warning, warning.empty() ? "" : "; ",
                    "the first line looks like a JSON array, but each line was taken as one key");
  }
  return warning;
}

std::string SpacesWarning(uint64_t keys, uint64_t first_line) {
  return absl::StrCat("keys with a space at the beginning or end, which is part of the key: ", keys,
                      ", first in line ", first_line);
}

}  // namespace gyre::cli
