// Layouts to change and to compare.
#pragma once

#include <functional>

#include "server/core/layout/layout.h"

namespace gyre {

inline Layout ThreeMembers() {
  return FirstLayout({{NodeId{3}, "c", 1}, {NodeId{1}, "a", 1}, {NodeId{2}, "b", 2}});
}

// One that is not the first of its line.
inline Layout Later(const std::function<void(Layout&)>& edit) {
  Layout layout = ThreeMembers();
  layout.epoch = 5;
  layout.base_digest = 77;
  edit(layout);
  return layout;
}

}  // namespace gyre
