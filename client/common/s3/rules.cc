// Only actions on current versions count. A service may act up to some days later than its rule says.
#include "client/common/s3/rules.h"

#include <absl/strings/ascii.h>
#include <algorithm>
#include <pugixml.hpp>

namespace gyre::backup::s3 {
namespace {

void AddAction(const pugi::xml_node& action, Rule& rule) {
  if (absl::Time date; absl::ParseTime(absl::RFC3339_full, action.child_value("Date"), &date, nullptr)) {
    rule.date = std::min(rule.date, date);
    return;
  }
  // An expiration after 0 days is invalid. Some services write that for one that only removes delete markers.
  const int days = action.child("Days").text().as_int(-1);
  if (days > 0 || (days == 0 && !action.child("StorageClass").empty()))
    rule.after = std::min(rule.after, absl::Hours(24) * days);
}

}  // namespace

bool IsArchiveClass(const std::string& storage_class) {
  const std::string name = absl::AsciiStrToUpper(storage_class);
  return name == "GLACIER" || name == "DEEP_ARCHIVE" || name.ends_with("COLDARCHIVE");
}

std::vector<Rule> ParseRules(const std::string& xml) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  std::vector<Rule> rules;
  for (const pugi::xml_node entry : document.child("LifecycleConfiguration").children("Rule")) {
    // A condition is in the rule itself, in its Filter, or in the filter's And.
    const auto condition = [&](std::string_view name) {
      return entry.find_node([&](pugi::xml_node node) { return node.name() == name && node.text(); }).text();
    };
    if (std::string_view(entry.child_value("Status")) != "Enabled" || condition("Key")) continue;
    Rule& rule = rules.emplace_back();
    rule.prefix = condition("Prefix").get();
    if (const auto above = condition("ObjectSizeGreaterThan")) rule.bytes_min = above.as_ullong() + 1;
    rule.bytes_below = condition("ObjectSizeLessThan").as_ullong(UINT64_MAX);
    AddAction(entry.child("Expiration"), rule);
    for (const pugi::xml_node transition : entry.children("Transition")) {
      if (IsArchiveClass(transition.child_value("StorageClass"))) AddAction(transition, rule);
    }
  }
  return rules;
}

absl::Time EndByRules(std::span<const Rule> rules, const ObjectInfo& object) {
  absl::Time end = absl::InfiniteFuture();
  for (const Rule& rule : rules) {
    if (object.name.starts_with(rule.prefix) && object.bytes >= rule.bytes_min &&
        object.bytes < rule.bytes_below)
      end = std::min({end, object.written + rule.after, rule.date});
  }
  return end;
}

absl::Time EndByHeader(const std::string& expiration) {
  constexpr std::string_view kField = "expiry-date=\"";
  const size_t field = expiration.find(kField);
  if (field == std::string::npos) return absl::InfiniteFuture();
  const std::string rest = expiration.substr(field + kField.size());
  return ParseHttpDate(rest.substr(0, rest.find('"'))).value_or(absl::InfiniteFuture());
}

std::optional<absl::Time> ParseHttpDate(const std::string& text) {
  absl::Time time;
  if (!absl::ParseTime("%a, %d %b %Y %H:%M:%S GMT", text, &time, nullptr)) return std::nullopt;
  return time;
}

}  // namespace gyre::backup::s3
