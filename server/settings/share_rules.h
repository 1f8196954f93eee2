// The texts of limits.shares, each "CLIENT KEYSPACE BYTES".
#pragma once

#include <absl/status/statusor.h>
#include <span>
#include <string>
#include <vector>

#include "server/entry/share_rule.h"
#include "server/settings/config.h"

namespace gyre {

// INVALID_ARGUMENT: a sentence that quotes the text. REQUIRES: single blanks part its words (TidyTexts).
absl::StatusOr<ShareRule> ParseShareRule(const std::string& text);
// REQUIRES: ReadConfig has accepted `config`.
std::vector<ShareRule> ShareRulesOf(const Config& config);
// A sentence that says why the rule at `place` never applies, or nothing. `rules` are those of `config`.
std::string WhyShareNeverApplies(const Config& config, std::span<const ShareRule> rules, size_t place);

}  // namespace gyre
