// Parses the rules of limits.shares, and finds those without an effect.
#include "server/settings/share_rules.h"

#include <absl/strings/str_split.h>

#include "proto/support/numbers/number_input.h"
#include "server/security/permissions.h"
#include "server/settings/settings.h"

namespace gyre {

absl::StatusOr<ShareRule> ParseShareRule(const std::string& text) {
  const std::vector<std::string> words = absl::StrSplit(text, absl::MaxSplits(' ', 2));
  const int64_t bytes = words.size() == 3 ? ParseSize(words[2]).value_or(0) : 0;
  if (bytes > 0) return ShareRule{words[0], words[1], static_cast<size_t>(bytes)};
  return absl::InvalidArgumentError(
      "\"" + text +
      "\" is not a valid share: write CLIENT KEYSPACE BYTES, such as \"* photos "
      "256KiB\"; the size is above 0, and its units are KiB, MiB and GiB");
}

std::vector<ShareRule> ShareRulesOf(const Config& config) {
  std::vector<ShareRule> rules;
  rules.reserve(config.limits.shares.size());
  for (const std::string& text : config.limits.shares) rules.push_back(*ParseShareRule(text));
  return rules;
}

std::string WhyShareNeverApplies(const Config& config, std::span<const ShareRule> rules, size_t place) {
  const std::vector<std::string>& texts = config.limits.shares;
  if (std::string why = WhyNeverMatches(texts[place]); !why.empty()) return why;
  const ShareRule& rule = rules[place];
  const std::string no_effect = "\"" + texts[place] + "\" has no effect: ";
  if (rule.client != "*" && !config.security.on())
    return no_effect + "without TLS clients have no names, and only * matches them";
  for (size_t earlier = 0; earlier < place; ++earlier) {
    // A rule that matches another's patterns as if they were names matches all that those stand for.
    if (rules[earlier].Matches(rule.client, rule.keyspace))
      return no_effect + "\"" + texts[earlier] + "\" matches first; put the narrower line before it";
  }
  return "";
}

}  // namespace gyre
