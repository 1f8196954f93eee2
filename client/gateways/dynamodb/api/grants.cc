// Matches tables and verbs against grants.
#include "client/gateways/dynamodb/api/grants.h"

#include <absl/strings/str_split.h>
#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {
namespace {

using NamedVerb = std::pair<std::string_view, Verb>;
constexpr NamedVerb kVerbNames[] = {{"read", Verb::kRead},
                                    {"write", Verb::kWrite},
                                    {"delete", Verb::kDelete},
                                    {"scan", Verb::kScan},
                                    {"manage", Verb::kManage}};

}  // namespace

bool Grants::Allow(Verb verb, std::string_view table) const {
  return std::ranges::any_of(all, [&](const Grant& grant) {
    const std::string_view pattern = grant.tables;
    const bool matches =
        pattern.ends_with('*') ? table.starts_with(pattern.substr(0, pattern.size() - 1)) : table == pattern;
    return matches && (grant.verbs & static_cast<uint8_t>(verb)) != 0;
  });
}

void Grants::Check(Verb verb, std::string_view table, std::string_view why) const {
  if (Allow(verb, table)) return;
  const NamedVerb* const named = std::ranges::find(kVerbNames, verb, &NamedVerb::second);
  throw Error(
      Error::Kind::kAccessDenied,
      Join("this access key may not ", named == std::end(kVerbNames) ? "use" : named->first, " the table ",
           Quoted(table), why, "; an operator can allow it in the gateway's file of access keys"));
}

uint8_t ParseVerbs(std::string_view text) {
  uint8_t verbs = 0;
  for (const absl::string_view word : absl::StrSplit(Piece(text), '+')) {
    const NamedVerb* const named =
        std::ranges::find(kVerbNames, std::string_view(word.data(), word.size()), &NamedVerb::first);
    if (named == std::end(kVerbNames)) return 0;
    verbs |= static_cast<uint8_t>(named->second);
  }
  return verbs;
}

}  // namespace gyre::dynamodb
