// Which generations a prune may remove. Pure functions.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>

#include "client/backup/format/generation.h"

namespace gyre::backup {

// What an operator says about a retention. Unset fields stay as they are.
struct RetentionChange {
  std::optional<uint64_t> count;
  std::optional<uint64_t> age_ms;
  std::optional<uint64_t> daily;
  std::optional<uint64_t> weekly;
  std::optional<uint64_t> monthly;

  Retention AppliedTo(const Retention& before) const;
  bool operator==(const RetentionChange&) const = default;
};

// The shortest retention that keeps all that either keeps.
Retention LongerOf(const Retention& a, const Retention& b);

// The flags for each part of `wanted` that exceeds `current`, each after a space, as in " --keep-monthly 12".
// Empty if `current` keeps at least as much.
std::string FlagsToLengthen(const Retention& current, const Retention& wanted);
// An exact duration for a flag, such as "7d". It never uses minutes, which --keep-for refuses.
std::string DurationArgument(uint64_t ms);

// `generations` has the oldest first, and the results go by their numbers.

// By cluster id: the retention that each cluster had at its last generation.
std::map<uint64_t, Retention> RetentionsByCluster(std::span<const Generation> generations);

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

// Adds DynamoDB's catalog if one of the keyspaces is a table's, because a restore needs the table's
// description.
std::vector<std::string> WithCatalog(const Generation& generation, std::vector<std::string> keyspaces);

// The generations that stay only as the last copy of dropped keyspaces, but have other keyspaces too. Each
// comes with the names of those that it has to keep.
std::map<uint64_t, std::vector<std::string>> Trimmable(std::span<const Generation> generations,
                                                       const Retention& retention);

}  // namespace gyre::backup
