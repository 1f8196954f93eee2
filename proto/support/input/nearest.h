// Which of some names was probably meant by one that is not among them.
#pragma once

#include <span>
#include <string_view>

namespace gyre {

// "" when none is near: a third of the characters may be wrong, at most three, where two that changed places
// count as one.
std::string_view Nearest(std::string_view typed, std::span<const std::string_view> names);

}  // namespace gyre
