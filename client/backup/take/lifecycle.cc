// A request for each of a million packs would take an hour. But rules choose objects by folder, age and size,
// so the extremes of each folder show them. The shortest lifetime among those is taken for all.
#include "client/backup/take/lifecycle.h"

#include <absl/strings/str_cat.h>
#include <algorithm>

#include "client/backup/format/names.h"
#include "client/backup/repository/manifest.h"
#include "client/backup/repository/retention.h"
#include "client/common/store/side_by_side.h"

namespace gyre::backup {
namespace {

constexpr absl::Duration kRuleDay = absl::Hours(24);

struct ObjectLifetime {
  absl::Duration shortest = absl::InfiniteDuration();  // from a write until a rule takes the object
  bool met_archived = false;                           // although the listing did not say so
};

class LifetimeSample {
 public:
  void Add(const ObjectInfo& object) {
    if (object.archived) return;
    if (extremes_.empty()) extremes_.assign(4, object);
    if (object.written < extremes_[0].written) extremes_[0] = object;
    if (object.written > extremes_[1].written) extremes_[1] = object;
    if (object.bytes < extremes_[2].bytes) extremes_[2] = object;
    if (object.bytes > extremes_[3].bytes) extremes_[3] = object;
  }

  absl::Status Measure(ObjectStore& store, ObjectLifetime& lifetime) const {
    std::set<std::string> asked;
    for (const ObjectInfo& object : extremes_) {
      if (!asked.insert(object.name).second) continue;
      const absl::StatusOr<absl::Time> end = store.ReadableUntil(object);
      lifetime.met_archived |= absl::IsDataLoss(end.status());
      if (absl::IsDataLoss(end.status()) || absl::IsNotFound(end.status())) continue;
      if (!end.ok()) return end.status();
      // Amazon rounds each expiry up to midnight, and a header has only whole seconds.
      const absl::Duration days = absl::Floor(*end - object.written + absl::Seconds(1), kRuleDay);
      lifetime.shortest = std::clamp(days, absl::ZeroDuration(), lifetime.shortest);
    }
    return absl::OkStatus();
  }

 private:
  std::vector<ObjectInfo> extremes_;
};

ObjectInfo ObjectOfPack(const StoredPacks::value_type& pack) {
  return {PackName(pack.first), pack.second.bytes, pack.second.written, pack.second.archived};
}

// If the listing turns out not to show which packs are archived, it asks for each, and marks them.
absl::StatusOr<absl::Duration> MeasurePacks(ObjectStore& store, StoredPacks& packs) {
  ObjectLifetime lifetime;
  if (packs.empty()) return lifetime.shortest;
  LifetimeSample extremes;
  for (const auto& pack : packs) extremes.Add(ObjectOfPack(pack));
  // Intelligent-Tiering archives what nobody reads, and the extremes are read every night.
  LifetimeSample any;
  any.Add(ObjectOfPack(*std::next(packs.begin(), static_cast<ptrdiff_t>(RandomId() % packs.size()))));
  absl::Status status = extremes.Measure(store, lifetime);
  if (status.ok()) status = any.Measure(store, lifetime);
  if (status.ok() && lifetime.met_archived) {
    std::vector<StoredPacks::value_type*> all;
    for (auto& pack : packs) all.push_back(&pack);
    status = SideBySide(all.size(), [&](size_t i) {
      absl::Status read = store.Read(PackName(all[i]->first), 0, 1).status();
      all[i]->second.archived |= absl::IsDataLoss(read);
      return absl::IsDataLoss(read) || absl::IsNotFound(read) ? absl::OkStatus() : read;
    });
  }
  if (!status.ok()) return status;
  return lifetime.shortest;
}

// The median of the last ones, so that an outage or an extra backup does not count.
absl::Duration BackupInterval(const History& history) {
  constexpr size_t kGapsMax = 7;
  std::vector<absl::Duration> gaps;
  for (size_t i = history.generations.size(); i > 1 && gaps.size() < kGapsMax; --i) {
    const Generation& before = history.generations[i - 2];
    const Generation& after = history.generations[i - 1];
    if (after.made_at_ms > before.made_at_ms && after.number > before.number)
      gaps.push_back(
          absl::Milliseconds((after.made_at_ms - before.made_at_ms) / (after.number - before.number)));
  }
  std::ranges::sort(gaps);
  return gaps.empty() ? kRuleDay : gaps[(gaps.size() - 1) / 2];
}

struct BackupSchedule {
  BackupSchedule(const History& history, const Retention& retention) {
    const absl::Duration interval = BackupInterval(history);
    const auto periods = [&](uint64_t count, int days) {
      return std::max(interval, kRuleDay * days) * static_cast<double>(count);
    };
    // Any generation may turn out to be the last of its month.
    kept =
        std::max({absl::Milliseconds(retention.age_ms), periods(retention.count, 0),
                  periods(retention.daily, 1), periods(retention.weekly, 7), periods(retention.monthly, 31)});
    next = std::max(interval, kRuleDay);
  }
  // How long a pack must still last to be shared. The extra day is for the backup itself.
  absl::Duration needed() const { return kept + next + kRuleDay; }

  absl::Duration kept;  // how long the retention may keep a generation
  absl::Duration next;  // until the next backup and its prune
};

// When rules take the first object of each generation.
class GenerationEnds {
 public:
  explicit GenerationEnds(ObjectStore& store) : store_(store) {}

  absl::Status Measure() {
    absl::StatusOr<StoredPacks> packs = ListPacks(store_);
    if (!packs.ok()) return packs.status();
    packs_ = *std::move(packs);
    const absl::StatusOr<absl::Duration> lifetime = MeasurePacks(store_, packs_);
    if (!lifetime.ok()) return lifetime.status();
    pack_lifetime_ = *lifetime;
    has_archived_ = std::ranges::any_of(packs_, [](const auto& pack) { return pack.second.archived; });
    for (const char* const folder : {kManifests, kGenerations, kOldChunks}) {
      LifetimeSample sample;
      absl::Status status = store_.List(folder, [&](const ObjectInfo& object) {
        sample.Add(object);
        Note(object);
        return true;
      });
      if (status.ok()) status = sample.Measure(store_, other_lifetime_);
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Duration pack_lifetime() const { return pack_lifetime_; }
  absl::Duration lifetime() const { return std::min(pack_lifetime_, other_lifetime_.shortest); }
  bool has_archived() const { return has_archived_ || other_lifetime_.met_archived; }

  // The infinite past if that has happened.
  absl::StatusOr<absl::Time> Of(const Generation& generation) const {
    const auto oldest = oldest_parts_.find(generation.manifest);
    if (oldest == oldest_parts_.end() || oldest->second == absl::InfinitePast()) return absl::InfinitePast();
    absl::Time end = oldest->second + other_lifetime_.shortest;
    if (generation.is_old()) return end;
    const absl::StatusOr<PackList> used = PacksOf(store_, generation);
    if (absl::IsDataLoss(used.status())) return absl::InfinitePast();
    if (!used.ok()) return used.status();
    for (const auto& [id, bytes] : *used) {
      const auto pack = packs_.find(id);
      if (pack == packs_.end() || pack->second.archived) return absl::InfinitePast();
      end = std::min(end, pack->second.written + pack_lifetime_);
    }
    return end;
  }

 private:
  // A head is never older than its manifest, so its own date does not matter.
  void Note(const ObjectInfo& object) {
    has_archived_ |= object.archived;
    const std::optional<uint64_t> manifest = IsOldChunkName(object.name) ? 0 : ManifestOfName(object.name);
    if (!manifest) return;
    absl::Time& oldest = oldest_parts_.try_emplace(*manifest, object.written).first->second;
    oldest = object.archived ? absl::InfinitePast() : std::min(oldest, object.written);
  }

  ObjectStore& store_;
  StoredPacks packs_;
  absl::Duration pack_lifetime_;
  ObjectLifetime other_lifetime_;
  std::map<uint64_t, absl::Time> oldest_parts_;  // by manifest; the infinite past if a part is archived
  bool has_archived_ = false;
};

// "generation 4", "generations 1 to 9, 12".
std::string GenerationRuns(const std::set<uint64_t>& numbers) {
  std::string text;
  for (const uint64_t number : numbers) {
    if (!numbers.contains(number - 1)) {
      absl::StrAppend(&text, text.empty() ? "" : ", ", number);
    } else if (!numbers.contains(number + 1)) {
      absl::StrAppend(&text, " to ", number);
    }
  }
  return (numbers.size() == 1 ? "generation " : "generations ") + text;
}

std::string RuleDaysText(absl::Duration duration) {
  const int64_t days = absl::Ceil(duration, kRuleDay) / kRuleDay;
  return absl::StrCat(days, days == 1 ? " day" : " days");
}

absl::Status AddLifecycleWarnings(ObjectStore& store, std::vector<std::string>& warnings) {
  GenerationEnds ends(store);
  if (absl::Status status = ends.Measure(); !status.ok()) return status;
  if (ends.lifetime() == absl::InfiniteDuration() && !ends.has_archived()) return absl::OkStatus();
  const absl::StatusOr<History> history = ReadHistory(store);
  if (!history.ok() || history->Latest() == nullptr) return history.status();
  const BackupSchedule schedule(*history, history->retention());
  const absl::Time now = history->written.at(history->Latest()->number);
  const auto last_copies = LastCopies(history->generations);

  std::set<uint64_t> broken;
  for (const auto& [number, why] : history->damaged) broken.insert(number);
  std::set<uint64_t> threatened;
  absl::Time first_end = absl::InfiniteFuture();
  for (const Generation& generation : history->generations) {
    const absl::StatusOr<absl::Time> end = ends.Of(generation);
    if (!end.ok()) return end.status();
    // A generation can outstay its time, as after a pause of the backups, or with --no-prune.
    const absl::Time wanted_until =
        generation.is_old() || last_copies.contains(generation.number)
            ? absl::InfiniteFuture()
            : std::max(history->written.at(generation.number) + schedule.kept, now + schedule.next);
    if (*end == absl::InfinitePast()) {
      broken.insert(generation.number);
    } else if (*end < wanted_until) {
      threatened.insert(generation.number);
      first_end = std::min(first_end, std::max(*end, now));
    }
  }

  const std::string exclude = "Exclude " + store.location() + " from the rule";
  if (!broken.empty()) {
    warnings.push_back("a lifecycle rule seems to have removed or archived objects of " +
                       GenerationRuns(broken) + ". " + exclude +
                       ", and run gyre backups check to see what can still be restored");
  }
  if (!threatened.empty()) {
    warnings.push_back("a lifecycle rule removes or archives objects after " + RuleDaysText(ends.lifetime()) +
                       ". From " + absl::FormatTime("%Y-%m-%d", first_end, absl::UTCTimeZone()) +
                       " on it will break " + GenerationRuns(threatened) +
                       ", which may still be kept then. " + exclude +
                       ", and leave old generations to the prune");
  }
  if (const absl::Duration enough = schedule.needed() + schedule.next; ends.pack_lifetime() < enough) {
    warnings.push_back(
        "each backup stores all rows again, because with this retention a lifecycle rule must wait more "
        "than " +
        RuleDaysText(enough) + ". " + exclude + ", or shorten the retention");
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<absl::btree_set<uint64_t>> ShortLivedPacks(ObjectStore& store, const History& history,
                                                          const Retention& retention, StoredPacks& packs) {
  const absl::StatusOr<absl::Duration> lifetime = MeasurePacks(store, packs);
  if (!lifetime.ok()) return lifetime.status();
  const absl::Time last_head = history.written.empty() ? absl::UnixEpoch() : history.written.rbegin()->second;
  absl::Time now = last_head;
  if (*lifetime != absl::InfiniteDuration()) {
    absl::Status status = store.List(kLeases, [&](const ObjectInfo& lease) {
      now = std::max(now, lease.written);
      return true;
    });
    if (!status.ok()) return status;
  }
  const absl::Time needed_until = now + BackupSchedule(history, retention).needed();
  absl::btree_set<uint64_t> short_lived;
  for (const auto& [id, pack] : packs) {
    // Otherwise an interrupted backup could never resume under a rule that is shorter than the retention.
    const bool is_own = pack.written > last_head && now - pack.written < *lifetime / 4;
    const bool ends_early = pack.written + *lifetime < needed_until;
    if (pack.archived || (ends_early && !is_own)) short_lived.insert(id);
  }
  return short_lived;
}

std::vector<std::string> LifecycleWarnings(ObjectStore& store) {
  std::vector<std::string> warnings;
  if (const absl::Status status = AddLifecycleWarnings(store, warnings); !status.ok())
    warnings.push_back(absl::StrCat("the backup is complete, but its check for lifecycle rules has failed: ",
                                    status.message()));
  return warnings;
}

}  // namespace gyre::backup
