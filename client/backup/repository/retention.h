// Which generations a prune may remove. Pure functions.
#pragma once

#include <map>
#include <set>
#include <span>

#include "client/backup/format/generation.h"

namespace gyre::backup {

// `generations` has the oldest first, and the results go by their numbers.

// The keyspaces of which a generation is the last copy: no later one has them, or none has them whole. The
// newest generation is not listed.
std::map<uint64_t, std::vector<std::string>> LastCopies(std::span<const Generation> generations);

// A longer time between two dates is more likely a wrong clock than a pause of the backups.
inline constexpr uint64_t kLeapMs = uint64_t{100} * 24 * 3600 * 1000;
// False if the dates of two successive generations suggest that a clock was wrong.
bool MayFollow(uint64_t previous_ms, uint64_t next_ms);

// How much older each generation is than the newest. No clock is read, so a wrong one cannot age them. The
// dates may be wrong, too. So the longest leap between them does not count, and neither does a step back.
std::map<uint64_t, uint64_t> AgesMs(std::span<const Generation> generations);

// Those that `retention` does not keep. Never the newest, nor a last copy.
std::set<uint64_t> Expired(std::span<const Generation> generations, const Retention& retention);

}  // namespace gyre::backup
