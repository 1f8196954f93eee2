// Parses lists of entity tags, and compares them with a version.
#include "client/gateways/http/preconditions.h"

#include <algorithm>
#include <charconv>

namespace gyre::http {
namespace {

bool Matches(const TagList& tags, uint64_t version) {
  return version != 0 && (tags.is_any || std::ranges::count(tags.versions, version) > 0);
}

}  // namespace

std::optional<TagList> TagList::Parse(std::string_view text, bool takes_weak) {
  if (text == "*") return TagList{.is_any = true};
  constexpr std::string_view kSeparators = ", \t";
  // An empty header usually comes from an empty variable.
  if (text.find_first_not_of(kSeparators) == std::string_view::npos) return std::nullopt;
  TagList tags;
  for (size_t start = 0; (start = text.find_first_not_of(kSeparators)) != std::string_view::npos;) {
    text.remove_prefix(start);
    const bool is_weak = text.starts_with("W/");
    text.remove_prefix(is_weak ? 2 : 0);
    const size_t end = text.find('"', 1);
    if (!text.starts_with('"') || end == std::string_view::npos) return std::nullopt;
    uint64_t version = 0;
    const bool is_number = std::from_chars(&text[1], &text[end], version).ptr == &text[end] && text[1] != '0';
    if (is_number && version != 0 && version < Preconditions::kNoVersion && (takes_weak || !is_weak))
      tags.versions.push_back(version);
    text.remove_prefix(end + 1);
  }
  return tags;
}

bool Preconditions::MatchHolds(uint64_t version) const { return !if_match || Matches(*if_match, version); }

bool Preconditions::NoneMatchHolds(uint64_t version) const {
  return !if_none_match || !Matches(*if_none_match, version);
}

uint64_t Preconditions::FirstGuess() const {
  if (!if_match) return 0;
  const auto held = std::ranges::find_if(if_match->versions, [&](uint64_t version) { return Hold(version); });
  return held == if_match->versions.end() ? kNoVersion : *held;
}

bool Preconditions::HoldOnlyForFirstGuess() const {
  if (if_match) return !if_match->is_any && if_match->versions.size() <= 1;
  return !if_none_match || if_none_match->is_any;
}

}  // namespace gyre::http
