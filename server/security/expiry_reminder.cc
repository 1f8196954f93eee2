// The sentences, and when they are due.
#include "server/security/expiry_reminder.h"

#include <absl/time/time.h>

namespace gyre {
namespace {

std::string Ends(const std::string& who, int64_t at_s, int64_t now_s, const std::string& what_to_do) {
  const std::string at =
      absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixSeconds(at_s), absl::UTCTimeZone());
  const std::string left =
      at_s <= now_s
          ? " expired at " + at
          : " expires in " + std::to_string((at_s - now_s) / ExpiryReminder::kDayS) + " days, at " + at;
  return who + left + ": " + what_to_do;
}

}  // namespace

std::vector<std::string> ExpiryReminder::Due(const CertificateFacts& facts, int64_t now_s) {
  const std::pair ends(facts.expires_s, facts.authority_expires_s);
  if (ends == told_of_ && now_s < tell_after_s_) return {};
  std::vector<std::string> sentences;
  if (facts.authority_expires_s - now_s <= kAheadS) {
    sentences.push_back(Ends("the authority in " + files_.ca, facts.authority_expires_s, now_s,
                             "from then on none of its certificates is valid. Add a new authority to that "
                             "file first, and then replace the certificates"));
  }
  // One that lives as long as its authority is replaced with it.
  if (facts.expires_s < facts.authority_expires_s && facts.expires_s - now_s <= kAheadS) {
    sentences.push_back(Ends("the certificate " + files_.certificate, facts.expires_s, now_s,
                             "from then on nobody can connect to this node. Replace the certificate and its "
                             "key; with the Helm chart, kubectl rollout restart does that"));
  }
  if (sentences.empty()) return {};
  told_of_ = ends;
  tell_after_s_ = now_s + kDayS;
  return sentences;
}

}  // namespace gyre
