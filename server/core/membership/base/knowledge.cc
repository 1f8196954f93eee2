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

std::optional<bool> Knowledge::MembersHave(const Feature& feature) const {
  std::optional<bool> all_have = true;
  for (const Layout* const layout : {&view()->layout, other()}) {
    if (layout == nullptr) continue;
    for (const Member& member : layout->members) {
      if (layouts().GaveUp(member.id)) continue;
      const auto known = book.nodes().find(member.id);
      if (known == book.nodes().end() || known->second.facts.version.empty()) {
        if (member.id != self()) all_have.reset();
      } else if (Predates(feature, known->second.facts.version)) {
        return false;
      }
    }
  }
  return all_have;
}

}  // namespace gyre
