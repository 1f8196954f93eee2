// Writes and reads the lines of a list of keys.
#include "client/cli/data/key_list.h"

#include <absl/strings/str_cat.h>
#include <utility>

#include "client/cli/base/text.h"
#include "client/cli/data/json_text.h"
#include "proto/support/input/file_kind.h"

namespace gyre::cli {
namespace {

constexpr std::string_view kEncodedKey = "gyre-base64:";

bool IsBlankLine(const std::string& line) { return line.find_first_not_of(" \t") == std::string::npos; }

}  // namespace

std::string LineOfKey(const std::string& key) {
  // The first line decides how a list is read, and sort or grep can make any line the first.
  const bool misread = key.find_first_of(std::string_view("\n\r\t\0", 4)) != std::string::npos ||
                       IsBlankLine(key) || key.starts_with(kEncodedKey) || key.starts_with("\xef\xbb\xbf") ||
                       key.starts_with("\x1f\x8b") || KeyList::FormOf(key) != KeyList::Form::kText ||
                       !WhyNoUtf8(key + '\n').empty();
  return misread ? std::string(kEncodedKey) + ToBase64(key) : key;
}

absl::StatusOr<KeyList> KeyList::Of(const std::string& path) {
  KeyList list{{}};
  auto input = TextInput::Open(path, "");
  if (!input.ok()) return input.status();
  // The checksum of a compressed file stands at its end.
  if (path != "-" && (*input)->bytes() > 0) {
    absl::StatusOr<std::string> line;
    do {
      line = (*input)->NextLine();
    } while (line.ok() && !line->empty());
    if (!line.ok()) return line.status();
    input = TextInput::Open(path, "");
    if (!input.ok()) return input.status();
  }
  list.input_ = *std::move(input);
  return list;
}

KeyList::Form KeyList::FormOf(const std::string& line) {
  const size_t behind = line.find_first_not_of(" \t", 1);
  if (line.front() == '[' && (behind == std::string::npos || line[behind] == '{')) return Form::kArray;
  return line.front() == '{' && CheckJson(line).ok() ? Form::kJson : Form::kText;
}

absl::StatusOr<std::string> KeyList::KeyOf(std::string line) const {
  if (form_ == Form::kText) {
    if (!line.starts_with(kEncodedKey)) return line;
    std::optional<std::string> key = FromBase64(std::string_view(line).substr(kEncodedKey.size()));
    if (!key) return absl::InvalidArgumentError("has no base64 behind " + std::string(kEncodedKey));
    return *std::move(key);
  }
  if (absl::Status status = CheckJson(line); !status.ok()) return status;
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
  for (;;) {
    absl::StatusOr<std::string> line = input_->NextLine();
    if (!line.ok()) return line.status();
    if (line->empty()) return false;
    ++line_;
    DropByteOrderMark(*line);
    while (line->ends_with('\n') || line->ends_with('\r')) line->pop_back();
    if (IsBlankLine(*line)) continue;
    if (form_ == Form::kUnknown) {
      form_ = FormOf(*line);
      if (refuses_values_ && form_ == Form::kText && line->find('\t') != std::string::npos) {
        return absl::InvalidArgumentError(
            "the first line has a tab, as between a key and its value; nothing was deleted. "
            "List the keys with scan --keys-only, or with -o json");
      }
    }
    if (form_ == Form::kArray)
      return absl::InvalidArgumentError("this is a JSON array: jq -c '.[]' makes a line of each element");
    if (form_ == Form::kText && HasStraySpace(*line) && with_spaces_++ == 0) first_with_spaces_ = line_;
    absl::StatusOr<std::string> named = KeyOf(*std::move(line));
    if (!named.ok())
      return absl::InvalidArgumentError(absl::StrCat("line ", line_, " ", named.status().message()));
    key = *std::move(named);
    return true;
  }
}

std::string KeyList::Warning() const {
  return with_spaces_ == 0 ? "" : SpacesWarning(with_spaces_, first_with_spaces_);
}

std::string SpacesWarning(uint64_t keys, uint64_t first_line) {
  return absl::StrCat("keys with a space at the beginning or end, which is part of the key: ", keys,
                      ", first in line ", first_line);
}

}  // namespace gyre::cli
