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

bool Knowledge::HasRunFor(Duration time) const {
  return book.self().heartbeat >= static_cast<uint64_t>(time / FailureDetector::kRound);
}

}  // namespace gyre
