// Which generations a prune may remove. Pure functions.
#pragma once

#include <map>
#include <set>
#include <span>

#include "client/backup/format/generation.h"

namespace gyre::backup {

// `generations` has the oldest first, and both results go by their numbers.

// The keyspaces of which a generation is the last copy: no later one has them, or none has them whole. The
// newest generation is not listed.
std::map<uint64_t, std::vector<std::string>> LastCopies(std::span<const Generation> generations);

// Those that `retention` does not keep. Never the newest, nor a last copy.
std::set<uint64_t> Expired(std::span<const Generation> generations, const Retention& retention,
                           uint64_t now_ms);

}  // namespace gyre::backup
