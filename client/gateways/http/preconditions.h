// If-Match and If-None-Match (RFC 9110, section 13). A key's entity tag is its version, in quotes.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace gyre::http {

// The value of one of the two headers.
struct TagList {
  bool is_any = false;                  // *
  std::vector<uint64_t> versions = {};  // Without the tags that cannot match, such as "".

  // Returns nullopt if `text` is malformed. Weak tags count only if `takes_weak`, as for If-None-Match.
  static std::optional<TagList> Parse(std::string_view text, bool takes_weak);
};

struct Preconditions {
  // Stands for a value without an entity tag, and for a version that no key has.
  static constexpr uint64_t kNoVersion = INT64_MAX;

  std::optional<TagList> if_match = {};
  std::optional<TagList> if_none_match = {};

  bool empty() const { return !if_match && !if_none_match; }
  // A `version` of 0 means that the key has no value.
  bool MatchHolds(uint64_t version) const;
  bool NoneMatchHolds(uint64_t version) const;
  bool Hold(uint64_t version) const { return MatchHolds(version) && NoneMatchHolds(version); }

  // The SDK's conditions name one version. So a write tries this one first. If it fails, it learns the key's
  // version, and tries again if the preconditions hold for that.
  uint64_t FirstGuess() const;
  bool HoldOnlyForFirstGuess() const;
};

}  // namespace gyre::http
