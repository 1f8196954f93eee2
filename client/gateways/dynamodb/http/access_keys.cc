// Parses the file of access keys.
#include "client/gateways/dynamodb/http/access_keys.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <algorithm>
#include <span>
#include <vector>

#include "client/gateways/dynamodb/item/error.h"
#include "proto/support/text/encoding.h"

namespace gyre::dynamodb {
namespace {

// Returns why the line is faulty, or nothing.
std::string_view AddLine(std::span<const std::string> words, AccessKeys& keys) {
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '-' || c == '.';
  };
  if (words.size() != 4) return "write four words: ACCESS_KEY SECRET TABLES VERBS";
  if (!std::ranges::all_of(words[0], is_plain))
    return "an access key may have letters, digits and any of _ - .";
  const std::string& tables = words[2];
  if (!std::all_of(tables.begin(), tables.end() - (tables.ends_with('*') ? 1 : 0), is_plain))
    return "TABLES must be the name of a table, or a prefix followed by *";
  const uint8_t verbs = ParseVerbs(words[3]);
  if (verbs == 0) return "VERBS must be some of read, write, delete, scan and manage, joined by +";
  const AccessKey& key =
      keys.try_emplace(words[0], AccessKey{words[1], std::make_shared<Grants>()}).first->second;
  if (key.secret != words[1]) return "an earlier line gives this access key another secret";
  key.grants->all.push_back({tables, verbs});
  return {};
}

}  // namespace

AccessKeyFile ParseAccessKeys(std::string_view text) {
  const absl::StatusOr<std::string> decoded = DecodeText(text);
  if (!decoded.ok()) return {.fault = "it " + std::string(decoded.status().message())};
  text = *decoded;
  if (text.empty())
    return {.fault =
                "it is empty; write lines of ACCESS_KEY SECRET TABLES VERBS, or a line # if there are none"};
  AccessKeyFile file;
  size_t number = 0;
  for (const absl::string_view line : absl::StrSplit(Piece(text), text.contains('\n') ? '\n' : '\r')) {
    ++number;
    const std::vector<std::string> words = absl::StrSplit(line, absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (words.empty() || words[0].starts_with('#')) continue;
    const std::string_view why = AddLine(words, file.keys);
    if (!why.empty() && file.fault.empty()) file.fault = Join("line ", number, ": ", why);
  }
  return file;
}

}  // namespace gyre::dynamodb
