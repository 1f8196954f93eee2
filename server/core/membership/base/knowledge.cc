// Questions that several parts of membership ask.
#include "server/core/membership/base/knowledge.h"

#include <algorithm>

namespace gyre {

control::LayoutPush Knowledge::Push() const {
  control::LayoutPush push = {.layout = view()->layout};
  if (moves.moving()) push.other = moves.origin()->layout;
  if (view()->layout.moves()) push.steps = moves.steps();
  return push;
}

bool Knowledge::IsVoter() const { return std::ranges::binary_search(view()->layout.voters, self()); }

bool Knowledge::HasRunFor(Micros time) const {
  return book.self().heartbeat >= static_cast<uint64_t>(time.value / FailureDetector::kRound.value);
}

bool Knowledge::AllHave(const Feature& feature) const {
  const auto has_told = [&](const Member& member) {
    const auto known = book.nodes().find(member.id);
    return layouts().GaveUp(member.id) ||
           (known != book.nodes().end() && !known->second.facts.version.empty());
  };
  const auto is_old = [&](const auto& each) {
    return Predates(feature, each.second.facts.version) && !layouts().GaveUp(each.first);
  };
  return std::ranges::all_of(view()->layout.members, has_told) && std::ranges::none_of(book.nodes(), is_old);
}

}  // namespace gyre
