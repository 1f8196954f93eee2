// Parses the file of access keys.
#include "client/gateways/dynamodb/http/access_keys.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <algorithm>
#include <vector>

#include "client/gateways/dynamodb/item/error.h"
#include "proto/support/text/encoding.h"

namespace gyre::dynamodb {

absl::StatusOr<AccessKeys> ParseAccessKeys(std::string_view text) {
  const absl::StatusOr<std::string> decoded = DecodeText(text);
  if (!decoded.ok()) return absl::InvalidArgumentError("it " + std::string(decoded.status().message()));
  text = *decoded;
  const bool has_line_feeds = text.contains('\n');
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '-' || c == '.';
  };
  AccessKeys keys;
  size_t number = 0;
  for (const absl::string_view line : absl::StrSplit(Piece(text), has_line_feeds ? '\n' : '\r')) {
    const auto wrong = [at = ++number](const char* why) {
      return absl::InvalidArgumentError(Join("line ", at, ": ", why));
    };
    const std::vector<std::string> words = absl::StrSplit(line, absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (words.empty() || words[0].starts_with('#')) continue;
    if (words.size() != 4) return wrong("write four words: ACCESS_KEY SECRET TABLES VERBS");
    if (!std::ranges::all_of(words[0], is_plain))
      return wrong("an access key may have letters, digits and any of _ - .");
    const std::string& tables = words[2];
    if (!std::all_of(tables.begin(), tables.end() - (tables.ends_with('*') ? 1 : 0), is_plain))
      return wrong("TABLES must be the name of a table, or a prefix followed by *");
    const uint8_t verbs = ParseVerbs(words[3]);
    if (verbs == 0) return wrong("VERBS must be some of read, write, delete, scan and manage, joined by +");
    const AccessKey& key =
        keys.try_emplace(words[0], AccessKey{words[1], std::make_shared<Grants>()}).first->second;
    if (key.secret != words[1]) return wrong("an earlier line gives this access key another secret");
    key.grants->all.push_back({tables, verbs});
  }
  return keys;
}

}  // namespace gyre::dynamodb
