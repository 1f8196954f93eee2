// How the text of a setting becomes its value.
#include "server/settings/settings.h"

#include <absl/strings/ascii.h>
#include <algorithm>
#include <cctype>
#include <charconv>
#include <limits>
#include <optional>
#include <utility>

#include "proto/support/input/host_port.h"
#include "proto/support/input/nearest.h"
#include "proto/support/numbers/number_input.h"
#include "ring/node_names.h"
#include "ring/regions.h"

namespace gyre {
namespace {

constexpr int kPercentMax = 90;

std::optional<int64_t> ParseNumber(std::string_view text) {
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

std::optional<double> ParseShare(std::string_view text) {
  double percent = 0;
  const auto [end, error] =
      std::from_chars(text.data(), text.data() + text.size(), percent, std::chars_format::fixed);
  if (error != std::errc() || std::string_view(end, text.data() + text.size()) != "%") return std::nullopt;
  return percent > 0 && percent <= kPercentMax ? std::optional(percent / 100) : std::nullopt;
}

std::vector<std::string> Split(std::string_view text) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const size_t comma = std::min(text.find(','), text.size());
    parts.emplace_back(text.substr(0, comma));
    if (comma + 1 == text.size()) parts.emplace_back();  // "a," has an empty second part
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return parts;
}

bool IsOfHostName(unsigned char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.'; }

bool IsAddress(std::string_view text) { return ParseHostPort(text).ok(); }

// Takes a text apart; nullopt when it is nothing that `setting` takes.
std::optional<SettingValue> Understand(const Setting& setting, std::string_view text) {
  SettingValue value{.number = 0, .text = std::string(text), .list = {}};
  const auto within = [&](int64_t n) { return setting.min <= n && n <= setting.max; };
  switch (setting.kind) {
    case SettingKind::kText:
      if (!within(static_cast<int64_t>(text.size()))) return std::nullopt;
      if (std::any_of(text.begin(), text.end(), [](unsigned char c) { return std::iscntrl(c); }))
        return std::nullopt;
      return value;
    case SettingKind::kRegionOrNothing:
      if (!text.empty() && !CheckRegionName(text).ok()) return std::nullopt;
      return value;
    case SettingKind::kNodeNameOrNothing:
      if (!text.empty() && !IsNodeName(text)) return std::nullopt;
      return value;
    case SettingKind::kHostLike:
      if (!within(static_cast<int64_t>(text.size())) || !std::ranges::all_of(text, IsOfHostName))
        return std::nullopt;
      return value;
    case SettingKind::kAddress:
      if (!IsAddress(text)) return std::nullopt;
      return value;
    case SettingKind::kAddressOrNothing:
      if (!text.empty() && !IsAddress(text)) return std::nullopt;
      return value;
    case SettingKind::kAddresses:
      value.list = Split(text);
      if (!within(static_cast<int64_t>(value.list.size()))) return std::nullopt;
      if (!std::all_of(value.list.begin(), value.list.end(), IsAddress)) return std::nullopt;
      return value;
    case SettingKind::kTexts:
      value.list = TidyTexts(text);
      if (!within(static_cast<int64_t>(value.list.size()))) return std::nullopt;
      if (std::any_of(text.begin(), text.end(),
                      [](unsigned char c) { return std::iscntrl(c) && !std::isspace(c); }))
        return std::nullopt;
      return value;
    case SettingKind::kMemory:
      value.share = ParseShare(text).value_or(0);
      if (value.share > 0) return value;
      [[fallthrough]];
    case SettingKind::kNumber:
    case SettingKind::kMillis:
    case SettingKind::kBytes: {
      const bool size = setting.kind == SettingKind::kBytes || setting.kind == SettingKind::kMemory;
      std::optional<int64_t> number = size ? ParseSize(text) : ParseNumber(text);
      if (const auto duration = ParseDuration(text); duration && setting.kind == SettingKind::kMillis)
        number = duration->count();
      if (!number || !within(*number)) return std::nullopt;
      value.number = *number;
      return value;
    }
    case SettingKind::kSwitch:
      if (text != "true" && text != "false") return std::nullopt;
      value.number = text == "true" ? 1 : 0;
      return value;
    case SettingKind::kChoice: {
      const auto choice = std::find(setting.choices.begin(), setting.choices.end(), text);
      if (choice == setting.choices.end()) return std::nullopt;
      value.number = choice - setting.choices.begin();
      return value;
    }
  }
  return std::nullopt;
}

std::string BytesText(int64_t bytes) {
  if (bytes != 0 && bytes % kGiB == 0) return std::to_string(bytes / kGiB) + "GiB";
  if (bytes != 0 && bytes % kMiB == 0) return std::to_string(bytes / kMiB) + "MiB";
  if (bytes != 0 && bytes % kKiB == 0) return std::to_string(bytes / kKiB) + "KiB";
  return std::to_string(bytes);
}

std::string Quoted(std::string_view text) {
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += c;
  }
  return quoted + '"';
}

}  // namespace

const Setting* FindSetting(std::string_view name) {
  for (const Setting& setting : Settings()) {
    if (setting.name == name) return &setting;
  }
  return nullptr;
}

std::string_view SectionOf(const Setting& setting) { return setting.name.substr(0, setting.name.find('.')); }

bool IsSection(std::string_view section) {
  return std::any_of(Settings().begin(), Settings().end(),
                     [&](const Setting& s) { return SectionOf(s) == section; });
}

bool IsUnset(const Setting& setting, std::string_view text) {
  return text.empty() && (setting.kind == SettingKind::kNumber || setting.kind == SettingKind::kBytes);
}

absl::StatusOr<SettingValue> ParseSetting(const Setting& setting, std::string_view text) {
  if (auto value = Understand(setting, text)) return *std::move(value);
  const bool size = setting.kind == SettingKind::kBytes || setting.kind == SettingKind::kMemory;
  const bool other_unit =
      size && !ParseSize(text) && !text.empty() && std::isalpha(static_cast<unsigned char>(text.back())) != 0;
  return absl::InvalidArgumentError(std::string(setting.name) + " must be " + Expected(setting) + ", not " +
                                    Quoted(text) + (other_unit ? "; the units are KiB, MiB and GiB" : ""));
}

std::vector<std::string> TidyTexts(std::string_view text) {
  std::vector<std::string> texts;
  std::string part;
  bool blank = false;  // before the next character
  for (const char c : std::string(text) + ',') {
    if (c == ',' || c == '\n') {
      if (!part.empty()) texts.push_back(std::exchange(part, {}));
      blank = false;
    } else if (std::isspace(static_cast<unsigned char>(c))) {
      blank = !part.empty();
    } else {
      if (std::exchange(blank, false)) part += ' ';
      part += c;
    }
  }
  return texts;
}

std::string Expected(const Setting& setting) {
  const std::string range = " from " + std::to_string(setting.min) + " to " + std::to_string(setting.max);
  switch (setting.kind) {
    case SettingKind::kText:
      return "a text" + range + " bytes long, without control characters";
    case SettingKind::kAddress:
    case SettingKind::kAddressOrNothing:
      return "an address HOST:PORT";
    case SettingKind::kRegionOrNothing:
      return "up to " + std::to_string(kRegionNameBytesMax) +
             " lower-case letters, digits and \"-_\", beginning with a letter";
    case SettingKind::kNodeNameOrNothing:
      return "up to " + std::to_string(kNodeNameBytesMax) +
             " letters, digits and \"-_.\", beginning with a letter or digit";
    case SettingKind::kHostLike:
      return "up to " + std::to_string(setting.max) + " letters, digits and \"-_.\"";
    case SettingKind::kAddresses:
      return "a list of at most " + std::to_string(setting.max) + " addresses HOST:PORT";
    case SettingKind::kTexts:
      return "a list of at most " + std::to_string(setting.max) + " texts without control characters";
    case SettingKind::kNumber:
    case SettingKind::kMillis:
      return "a number" + range;
    case SettingKind::kBytes:
      return "a size from " + BytesText(setting.min) + " to " + BytesText(setting.max);
    case SettingKind::kMemory:
      return "a size from " + BytesText(setting.min) + " to " + BytesText(setting.max) + ", or up to " +
             std::to_string(kPercentMax) + "%";
    case SettingKind::kSwitch:
      return "true or false";
    case SettingKind::kChoice:
      break;
  }
  std::string choices;
  for (const std::string_view choice : setting.choices) {
    choices += (choices.empty() ? "" : " or ") + Quoted(choice);
  }
  return choices;
}

std::string ToToml(const Setting& setting, std::string_view text) {
  if (setting.kind == SettingKind::kSwitch) return std::string(text);
  if (setting.kind == SettingKind::kNumber || setting.kind == SettingKind::kMillis) {
    if (const std::optional<int64_t> number = ParseNumber(text))
      return std::to_string(*number);  // TOML has no 007.
  }
  if (setting.kind != SettingKind::kAddresses && setting.kind != SettingKind::kTexts) return Quoted(text);
  std::string list;
  const bool texts = setting.kind == SettingKind::kTexts;
  for (const std::string& part : texts ? TidyTexts(text) : Split(text))
    list += (list.empty() ? "" : ", ") + Quoted(part);
  return "[" + list + "]";
}

std::string EnvironmentName(std::string_view name) {
  std::string result = "GYRE_";
  for (const char c : name)
    result += c == '.' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return result;
}

std::string DidYouMean(std::string_view name) {
  std::vector<std::string_view> names;
  for (const Setting& setting : Settings()) names.push_back(setting.name);
  const std::string_view meant = Nearest(name, names);
  return meant.empty() ? "" : "; did you mean " + std::string(meant) + "?";
}

}  // namespace gyre
