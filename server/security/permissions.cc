// Parses permissions into a table that is asked for each request.
#include "server/security/permissions.h"

#include <algorithm>
#include <optional>
#include <sstream>
#include <vector>

#include "server/security/principal.h"

namespace gyre {
namespace {

constexpr std::string_view kAll = "*";

struct VerbName {
  std::string_view name;
  Verb verb;
};
constexpr VerbName kVerbs[] = {{"read", Verb::kRead},
                               {"write", Verb::kWrite},
                               {"delete", Verb::kDelete},
                               {"scan", Verb::kScan},
                               {"manage", Verb::kManage}};

// CLIENT, KEYSPACE and VERBS, when there are so many.
std::vector<std::string> WordsOf(std::string_view text) {
  std::istringstream in{std::string(text)};
  std::vector<std::string> words;
  for (std::string word; in >> word;) words.push_back(word);
  return words;
}

// As server/core has them, which this folder does not know.
bool IsKeyspaceName(std::string_view text) { return IsPrincipalName(text) && !text.contains('@'); }

std::string_view WithoutStar(std::string_view text) {
  return text.substr(0, text.size() - (text.ends_with(kAll) ? 1 : 0));
}

std::optional<uint8_t> ParseVerbs(std::string_view text) {
  uint8_t verbs = 0;
  while (true) {
    const size_t plus = std::min(text.find('+'), text.size());
    bool known = false;
    for (const VerbName& verb : kVerbs) {
      if (verb.name != text.substr(0, plus)) continue;
      verbs |= static_cast<uint8_t>(verb.verb);
      known = true;
    }
    if (!known) return std::nullopt;
    if (plus == text.size()) return verbs;
    text.remove_prefix(plus + 1);
  }
}

}  // namespace

std::string WhyNeverMatches(std::string_view text) {
  const std::vector<std::string> words = WordsOf(text);
  const std::string quoted = std::string("\"").append(text).append("\" has no effect: ");
  const std::string& client = words.at(0);
  constexpr std::string_view kUri = "gyre:client:";
  if (client.starts_with(kUri) && IsPrincipalName(client.substr(kUri.size()))) {
    return quoted + "a client is named without " + std::string(kUri) + ", as " + client.substr(kUri.size());
  }
  if (client != kAll && !IsPrincipalName(client)) {
    return quoted + "no certificate can name a client " + client +
           " (1 to 64 letters, digits and any of . _ - @; or * alone, for all)";
  }
  const std::string& keyspace = words.at(1);
  if (keyspace == kAll || IsKeyspaceName(WithoutStar(keyspace))) return "";
  return quoted + "no keyspace can be called " + keyspace +
         " (1 to 64 letters, digits and any of . _ -; a * at the end matches any suffix)";
}

bool Rights::May(Verb verb, std::string_view keyspace) const {
  const auto bit = static_cast<uint8_t>(verb);
  if (keyspace.empty()) keyspace = "default";
  for (const auto& [prefix, verbs] : by_prefix_) {
    if ((verbs & bit) != 0 && keyspace.starts_with(prefix)) return true;
  }
  const auto verbs = verbs_.find(keyspace);
  return verbs != verbs_.end() && (verbs->second & bit) != 0;
}

bool Rights::MayUse(std::string_view keyspace) const {
  return std::ranges::any_of(kVerbs, [&](const VerbName& each) { return May(each.verb, keyspace); });
}

void Rights::Add(uint8_t verbs, std::string_view keyspace) {
  (keyspace.ends_with(kAll) ? by_prefix_[std::string(WithoutStar(keyspace))]
                            : verbs_[std::string(keyspace)]) |= verbs;
}

void Rights::Add(const Rights& other) {
  for (const auto& [prefix, verbs] : other.by_prefix_) by_prefix_[prefix] |= verbs;
  for (const auto& [keyspace, verbs] : other.verbs_) verbs_[keyspace] |= verbs;
}

absl::StatusOr<Permissions> Permissions::Parse(std::span<const std::string> texts) {
  Permissions permissions;
  for (const std::string& text : texts) {
    const std::vector<std::string> words = WordsOf(text);
    const std::optional<uint8_t> verbs = words.size() == 3 ? ParseVerbs(words[2]) : std::nullopt;
    if (!verbs) {
      return absl::InvalidArgumentError("\"" + text +
                                        "\" is not a valid permission: write CLIENT KEYSPACE VERBS, the "
                                        "verbs read, write, delete, scan and manage joined by +");
    }
    (words[0] == kAll ? permissions.all_ : permissions.clients_[words[0]]).Add(*verbs, words[1]);
  }
  for (auto& [client, rights] : permissions.clients_) rights.Add(permissions.all_);
  return permissions;
}

const Rights& Permissions::Of(std::string_view client) const {
  const auto rights = clients_.find(client);
  return rights == clients_.end() ? all_ : rights->second;
}

void CurrentPermissions::Set(Permissions permissions) {
  const std::lock_guard lock(mutex_);
  permissions_ = std::make_shared<const Permissions>(std::move(permissions));
}

std::shared_ptr<const Rights> CurrentPermissions::Of(std::string_view client) const {
  const std::lock_guard lock(mutex_);
  return {permissions_, &permissions_->Of(client)};
}

void CurrentPermissions::SetRevoked(std::span<const std::string> principals) {
  const std::lock_guard lock(mutex_);
  revoked_ = {principals.begin(), principals.end()};
}

absl::Status CurrentPermissions::CheckNotRevoked(const Principal& principal) const {
  const std::lock_guard lock(mutex_);
  if (revoked_.empty() || !revoked_.contains(ToString(principal))) return absl::OkStatus();
  return absl::UnauthenticatedError("the certificates of " + ToString(principal) +
                                    " are revoked by security.revoked; use one with another name");
}

}  // namespace gyre
