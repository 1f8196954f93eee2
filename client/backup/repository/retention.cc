// Goes through the generations from the newest to the oldest.
#include "client/backup/repository/retention.h"

#include <absl/strings/str_cat.h>
#include <absl/time/time.h>
#include <algorithm>

#include "client/common/dynamodb/description/names.h"

namespace gyre::backup {
namespace {

// Each gives the first day of the period.
absl::CivilDay SameDay(absl::CivilDay day) { return day; }
absl::CivilDay MondayOf(absl::CivilDay day) { return absl::PrevWeekday(day + 1, absl::Weekday::monday); }
absl::CivilDay FirstOfMonth(absl::CivilDay day) { return absl::CivilMonth(day); }

// Adds the last generation of each of `count` periods. If that may lack writes, the period's last complete
// one stays, too. Only neighbours compete, so a generation with a wrong date cannot take the place of an old
// one.
void KeepLastOfPeriods(std::span<const Generation> generations, uint64_t count,
                       absl::CivilDay (*period_of)(absl::CivilDay), std::set<uint64_t>& kept) {
  std::set<absl::CivilDay> periods;
  std::optional<absl::CivilDay> current;
  bool has_complete = false;
  for (auto each = generations.rbegin(); each != generations.rend(); ++each) {
    if (each->trimmed) continue;
    const absl::Time time = absl::FromUnixMillis(static_cast<int64_t>(each->made_at_ms));
    const absl::CivilDay period = period_of(absl::ToCivilDay(time, absl::UTCTimeZone()));
    periods.insert(period);
    if (periods.size() > count) return;
    const bool is_last = std::exchange(current, period) != period;
    const bool is_complete = std::ranges::all_of(each->keyspaces, &SavedKeyspace::whole);
    if (!is_last && (has_complete || !is_complete)) continue;
    kept.insert(each->number);
    has_complete = is_complete;
  }
}

// Last copies are not considered here.
std::set<uint64_t> KeptByRules(std::span<const Generation> generations, const Retention& retention) {
  std::set<uint64_t> kept;
  for (const auto& [number, age_ms] : AgesMs(generations)) {
    if (age_ms < retention.age_ms) kept.insert(number);
  }
  if (!generations.empty()) kept.insert(generations.back().number);
  uint64_t counted = 0;
  for (auto each = generations.rbegin(); each != generations.rend(); ++each) {
    if (!each->trimmed && ++counted <= retention.count) kept.insert(each->number);
  }
  KeepLastOfPeriods(generations, retention.daily, SameDay, kept);
  KeepLastOfPeriods(generations, retention.weekly, MondayOf, kept);
  KeepLastOfPeriods(generations, retention.monthly, FirstOfMonth, kept);
  return kept;
}

}  // namespace

Retention RetentionChange::AppliedTo(const Retention& before) const {
  return {count.value_or(before.count), age_ms.value_or(before.age_ms), daily.value_or(before.daily),
          weekly.value_or(before.weekly), monthly.value_or(before.monthly)};
}

Retention LongerOf(const Retention& a, const Retention& b) {
  return {std::max(a.count, b.count), std::max(a.age_ms, b.age_ms), std::max(a.daily, b.daily),
          std::max(a.weekly, b.weekly), std::max(a.monthly, b.monthly)};
}

std::string FlagsToLengthen(const Retention& current, const Retention& wanted) {
  std::string flags;
  if (wanted.count > current.count) absl::StrAppend(&flags, " --keep ", wanted.count);
  if (wanted.age_ms > current.age_ms)
    absl::StrAppend(&flags, " --keep-for ", DurationArgument(wanted.age_ms));
  if (wanted.daily > current.daily) absl::StrAppend(&flags, " --keep-daily ", wanted.daily);
  if (wanted.weekly > current.weekly) absl::StrAppend(&flags, " --keep-weekly ", wanted.weekly);
  if (wanted.monthly > current.monthly) absl::StrAppend(&flags, " --keep-monthly ", wanted.monthly);
  return flags;
}

std::string DurationArgument(uint64_t ms) {
  if (ms == 0) return "0s";
  for (const auto& [unit, length] : {std::pair("d", 86'400'000U), {"h", 3'600'000U}, {"s", 1000U}}) {
    if (ms % length == 0) return absl::StrCat(ms / length, unit);
  }
  return absl::StrCat(ms, "ms");
}

std::map<uint64_t, Retention> RetentionsByCluster(std::span<const Generation> generations) {
  std::map<uint64_t, Retention> retentions;
  Retention current;
  for (const Generation& each : generations) {
    if (!each.is_old()) current = each.retention;
    retentions[each.cluster_id] = current;
  }
  return retentions;
}

// A keyspace goes by its id, because one that is dropped and created again has the same name.
std::map<uint64_t, std::vector<std::string>> LastCopies(std::span<const Generation> generations) {
  std::map<uint64_t, std::vector<std::string>> last_copies;
  std::map<std::pair<uint64_t, uint32_t>, bool> later;  // by cluster and keyspace: whether it is whole
  for (auto generation = generations.rbegin(); generation != generations.rend(); ++generation) {
    for (const SavedKeyspace& keyspace : generation->keyspaces) {
      const auto [whole, is_last] = later.try_emplace({generation->cluster_id, keyspace.id}, false);
      const bool is_last_whole = keyspace.whole && !std::exchange(whole->second, true);
      if ((is_last || is_last_whole) && generation != generations.rbegin())
        last_copies[generation->number].push_back(keyspace.name);
    }
  }
  return last_copies;
}

bool MayFollow(uint64_t previous_ms, uint64_t next_ms) {
  constexpr uint64_t kNodesApartMs = 120'000;  // twice the highest limits.clock_drift_ms
  return previous_ms <= next_ms + kNodesApartMs && next_ms <= previous_ms + kLeapMs;
}

std::map<uint64_t, uint64_t> AgesMs(std::span<const Generation> generations) {
  std::map<uint64_t, uint64_t> ages;
  if (generations.empty()) return ages;
  const uint64_t newest_ms = generations.back().made_at_ms;
  uint64_t next_ms = newest_ms;
  uint64_t gaps_ms = 0;  // the sum of those after this generation
  uint64_t leap_ms = 0;
  for (auto generation = generations.rbegin(); generation != generations.rend(); ++generation) {
    const uint64_t made_at_ms = generation->made_at_ms;
    const uint64_t gap_ms = next_ms - std::min(next_ms, made_at_ms);
    next_ms = made_at_ms;
    gaps_ms += gap_ms;
    if (gap_ms > kLeapMs) leap_ms = std::max(leap_ms, gap_ms);
    // A wrong date in between adds to the gaps, but not to the plain difference.
    const uint64_t plain_ms = made_at_ms <= newest_ms ? newest_ms - made_at_ms : UINT64_MAX;
    ages[generation->number] = std::min(gaps_ms - leap_ms, plain_ms);
  }
  return ages;
}

std::set<uint64_t> Expired(std::span<const Generation> generations, const Retention& retention) {
  const std::set<uint64_t> kept = KeptByRules(generations, retention);
  const auto last_copies = LastCopies(generations);
  std::set<uint64_t> expired;
  for (const Generation& generation : generations) {
    if (!kept.contains(generation.number) && !last_copies.contains(generation.number))
      expired.insert(generation.number);
  }
  return expired;
}

std::vector<std::string> WithCatalog(const Generation& generation, std::vector<std::string> keyspaces) {
  const std::string catalog = dynamodb::kCatalogKeyspace;
  const auto is_table = [&](const std::string& name) { return name.starts_with(catalog + "."); };
  if (std::ranges::any_of(keyspaces, is_table) && generation.Keyspace(catalog) != nullptr &&
      std::ranges::count(keyspaces, catalog) == 0)
    keyspaces.push_back(catalog);
  return keyspaces;
}

std::map<uint64_t, std::vector<std::string>> Trimmable(std::span<const Generation> generations,
                                                       const Retention& retention) {
  const std::set<uint64_t> kept = KeptByRules(generations, retention);
  auto last_copies = LastCopies(generations);
  std::map<uint64_t, const Generation*> newest;  // by cluster
  for (const Generation& each : generations) newest[each.cluster_id] = &each;
  std::map<uint64_t, std::vector<std::string>> trimmable;
  for (const Generation& each : generations) {
    std::vector<std::string>& names = last_copies[each.number];
    // The last complete backup of a live keyspace stays whole, because a disaster would need all of it.
    const auto is_live = [&](const std::string& name) {
      return newest[each.cluster_id]->Keyspace(each.Keyspace(name)->id) != nullptr;
    };
    if (names.empty() || each.trimmed || kept.contains(each.number) || std::ranges::any_of(names, is_live))
      continue;
    names = WithCatalog(each, names);
    if (names.size() < each.keyspaces.size()) trimmable[each.number] = std::move(names);
  }
  return trimmable;
}

}  // namespace gyre::backup
