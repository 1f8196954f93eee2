// The unit in which background reads are budgeted, so that no commit waits long for one: a small row.
#pragma once

#include <cstdint>
#include <string_view>

namespace gyre {

inline uint64_t CostOfRow(std::string_view record) { return 1 + record.size() / 1024; }
// A seek reads a block from each level, and on a slow disk each of those is a wait.
inline constexpr uint64_t kCostOfSeek = 64;

}  // namespace gyre
