// Removes and trims heads, and leaves their files to the sweep.
#include "client/backup/prune/prune.h"

#include <absl/strings/str_join.h>
#include <algorithm>

#include "client/backup/encryption/encrypted_store.h"
#include "client/backup/format/names.h"
#include "client/backup/format/place.h"
#include "client/backup/prune/sweep.h"
#include "client/backup/prune/trim.h"
#include "client/backup/repository/check.h"
#include "client/backup/repository/lease.h"
#include "client/backup/repository/owner.h"

namespace gyre::backup {
namespace {

// By number: the keyspaces that remain of a generation. With none, it is removed.
using PrunePlan = std::map<uint64_t, std::vector<std::string>>;

PrunePlan PlanOfGenerations(std::span<const Generation> generations, const Retention& retention) {
  PrunePlan plan = Trimmable(generations, retention);
  for (const uint64_t number : Expired(generations, retention)) plan[number] = {};
  return plan;
}

// For the cluster whose newest generation is `last`. The counts apply to its own generations only, because
// the nightly backups of a copy must not displace the weekly ones of the original. Later generations of
// other clusters only show how much time has passed.
PrunePlan PlanOfCluster(const History& history, const Generation& last, const Retention& retention) {
  std::vector<Generation> own;
  std::vector<Generation> with_later;
  for (const Generation& each : history.generations) {
    if (each.cluster_id == last.cluster_id) own.push_back(each);
    if (each.cluster_id == last.cluster_id || &each > &last) with_later.push_back(each);
  }
  Retention counts = retention;
  counts.age_ms = 0;
  PrunePlan plan = PlanOfGenerations(own, counts);
  const PrunePlan too_old = PlanOfGenerations(with_later, {.count = 0, .age_ms = retention.age_ms});
  std::erase_if(plan, [&](const auto& each) { return !too_old.contains(each.first); });
  return plan;
}

// Whether the nightly job of a former owner may not have run since `last`. This goes by the storage's clock,
// because that of a copy for staging may be set to any date.
bool MayYetBeRefused(const History& history, const Generation& last) {
  constexpr absl::Duration kBacksUpWithin = absl::Hours(36);
  const auto head = history.written.find(last.number);
  return head != history.written.end() && history.written.rbegin()->second - head->second < kBacksUpWithin;
}

std::string StillRunsWarning(const Generation& last) {
  return "cluster " + ToHex(last.cluster_id) +
         " has tried to back up since this repository was adopted, so none of its generations expire. Give "
         "each cluster a repository of its own. To let them expire, stop its backups, and remove "
         "generation " +
         std::to_string(last.number) + " with gyre backups forget";
}

// A cluster that has adopted the repository may be a mere copy, so its retention cannot shorten the history
// of a former owner.
absl::StatusOr<PrunePlan> PlanByRetention(ObjectStore& store, const History& history,
                                          const PruneOptions& options, PruneResult& result) {
  const RetentionChange& given = options.retention;
  PrunePlan plan;
  for (const auto& [cluster, own] : RetentionsByCluster(history.generations)) {
    const Generation& last = *LastOfCluster(history, cluster);
    if (given == RetentionChange() && !last.has_retention()) continue;
    if (cluster != OwnerOf(history)) {
      if (options.only_owner) continue;
      const absl::StatusOr<bool> still_runs = WasRefusedAfter(store, last);
      if (!still_runs.ok()) return still_runs.status();
      if (*still_runs) {
        result.warnings.push_back(StillRunsWarning(last));
        continue;
      }
      if (given == RetentionChange() && MayYetBeRefused(history, last)) continue;
    }
    plan.merge(PlanOfCluster(history, last, given.AppliedTo(LongerOf(own, history.retention()))));
  }
  return plan;
}

// To free the other rows of a mixed pack, a prune would have to rewrite a last copy.
void SpareMixedPacks(const History& history, PrunePlan& plan, PruneResult& result) {
  std::vector<uint64_t> mixed;
  for (const auto& [number, remaining] : plan) {
    if (!remaining.empty() && !history.Find(number)->packed_apart) mixed.push_back(number);
  }
  for (const uint64_t number : mixed) plan.erase(number);
  if (mixed.empty()) return;
  result.warnings.push_back(
      "a generation from before 0.5 that is the last copy of a dropped keyspace stays beyond the retention, "
      "with all its other keyspaces. Restore what you still need, and remove these with gyre backups "
      "forget: " +
      absl::StrJoin(mixed, " "));
}

std::string NotInFavourOf(uint64_t number, const absl::Status& damage) {
  return std::string(damage.message()) + ", so nothing is removed in favour of generation " +
         std::to_string(number) +
         ". Put that file back, or restore what you need of it with --skip-damaged and then remove it with "
         "gyre backups forget";
}

// No later backup can fetch the rows of a last copy again. So it is read before an earlier copy goes, and if
// it is damaged, the earlier copies stay.
absl::Status SpareForDamagedCopies(ObjectStore& store, const History& history, PrunePlan& plan,
                                   PruneResult& result) {
  for (const auto& [number, names] : LastCopies(history.generations)) {
    const Generation& last = *history.Find(number);
    std::set<uint64_t> earlier;
    std::set<std::string> shared;
    for (const auto& [planned, remaining] : plan) {
      const Generation& other = *history.Find(planned);
      if (&other >= &last || other.cluster_id != last.cluster_id) continue;
      for (const std::string& name : names) {
        if (other.Keyspace(last.Keyspace(name)->id) == nullptr) continue;
        earlier.insert(planned);
        shared.insert(name);
      }
    }
    if (earlier.empty()) continue;
    absl::Status status = CheckOne(
        store, {.generation = number, .keyspaces = WithCatalog(last, {shared.begin(), shared.end()})});
    if (status.ok()) continue;
    if (!absl::IsDataLoss(status)) return status;
    result.damage.Update(absl::DataLossError(NotInFavourOf(number, status)));
    for (const uint64_t spared : earlier) plan.erase(spared);
  }
  return absl::OkStatus();
}

absl::StatusOr<PrunePlan> PlanPrune(ObjectStore& store, const History& history, const PruneOptions& options,
                                    PruneResult& result) {
  // It may be a copy that is not complete yet.
  if (history.generations.empty() && history.damaged.empty()) return NoGenerationYet(store);
  PrunePlan plan;
  for (const uint64_t number : options.forget) {
    if (!history.Has(number)) return NoSuchGeneration(store, number);
    plan[number] = {};
  }
  // A damaged head may have asked for a longer retention.
  if (!plan.empty() || !history.damaged.empty()) return plan;
  absl::StatusOr<PrunePlan> expired = PlanByRetention(store, history, options, result);
  if (!expired.ok()) return expired;
  plan = *std::move(expired);
  SpareMixedPacks(history, plan, result);
  if (plan.empty()) return plan;
  const uint64_t newest = history.generations.back().number;
  absl::Status status = CheckHasAllFiles(store, newest);
  if (absl::IsDataLoss(status)) return absl::DataLossError(NotInFavourOf(newest, status));
  if (status.ok()) status = SpareForDamagedCopies(store, history, plan, result);
  if (!status.ok()) return status;
  return plan;
}

// Whether a restore that saved its place at `written` was given up. If the clock says that this was very long
// ago, it may be wrong. Then a week of later backups must confirm it.
bool IsAbandoned(absl::Time written, absl::Time now, const History& history) {
  constexpr absl::Duration kGoesOnWithin = absl::Hours(7 * 24);
  if (now - written <= absl::Milliseconds(kLeapMs)) return now - written >= kGoesOnWithin;
  return std::ranges::any_of(AgesMs(history.generations), [&](const auto& age) {
    if (history.Find(age.first)->trimmed) return false;  // its head is younger than its backup
    const auto head = history.written.find(age.first);
    return head != history.written.end() && head->second > written &&
           absl::Milliseconds(age.second) >= kGoesOnWithin;
  });
}

// Adds the manifests of restores that were interrupted lately. No restore can resume from a damaged
// checkpoint, so that keeps nothing. But one that the storage cannot read now may be sound.
absl::Status AddInterrupted(ObjectStore& store, const History& history, absl::Time now,
                            std::set<uint64_t>& manifests, PruneResult& result) {
  std::vector<std::string> names;
  absl::Status status = store.List(kRestores, [&](const ObjectInfo& object) {
    if (object.name.ends_with(".json") && !IsAbandoned(object.written, now, history))
      names.push_back(object.name);
    return true;
  });
  for (const std::string& name : names) {
    const absl::StatusOr<std::string> text = store.Read(name, 0, kPlaceBytesMax);
    if (const std::optional<Place> place = DecodePlace(text.value_or(""))) {
      manifests.insert(place->manifest_id());
    } else if (text.ok() || IsBrokenSeal(text.status())) {
      result.warnings.push_back(std::string(DamageOf(store, name, "is damaged").message()) +
                                ", so no generation is kept for that interrupted restore. Delete the file");
    } else if (absl::IsDataLoss(text.status())) {
      status.Update(absl::DataLossError(std::string(text.status().message()) +
                                        ". Finish that interrupted restore, or delete the file"));
    } else if (!absl::IsNotFound(text.status())) {
      status.Update(text.status());
    }
  }
  return status;
}

absl::Status RemoveHead(ObjectStore& store, uint64_t number) {
  absl::Status status = store.Remove(number == 0 ? kOldMarks : GenerationName(number, kSpares));
  return status.ok() ? store.Remove(number == 0 ? kOldManifest : GenerationName(number)) : status;
}

absl::Status PruneHeads(ObjectStore& store, const PruneOptions& options, PruneResult& result) {
  const absl::StatusOr<History> history = ReadHistory(store);
  if (!history.ok()) return history.status();
  const absl::StatusOr<PrunePlan> plan = PlanPrune(store, *history, options, result);
  if (!plan.ok()) return plan.status();
  absl::StatusOr<std::set<uint64_t>> leased = LeasedManifests(store, options.now, DeadLeases::kIgnore);
  if (!leased.ok()) return leased.status();
  std::set<uint64_t> interrupted;
  absl::Status listed = AddInterrupted(store, *history, options.now, interrupted, result);
  // An interrupted restore does not stop `forget`, and neither does an unreadable checkpoint.
  if (options.forget.empty()) {
    if (!listed.ok()) return listed;
    leased->merge(interrupted);
  }
  for (const auto& [number, remaining] : *plan) {
    const Generation* const generation = history->Find(number);
    if (generation != nullptr && leased->contains(generation->manifest)) {
      result.in_use.push_back(number);
      continue;
    }
    absl::Status status;
    if (!options.dry_run)
      status = remaining.empty() ? RemoveHead(store, number) : TrimGeneration(store, *generation, remaining);
    if (status.ok()) {
      (remaining.empty() ? result.removed : result.trimmed).push_back(number);
      if (generation != nullptr && interrupted.contains(generation->manifest))
        result.unresumable.push_back(number);
      continue;
    }
    if (remaining.empty() || absl::IsUnavailable(status)) return status;
    // The storage may be full, and the sweep has to make room.
    result.warnings.push_back(
        "generation " + std::to_string(number) +
        " keeps all its keyspaces until a later prune can trim it: " + std::string(status.message()));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<PruneResult> Prune(ObjectStore& store, const PruneOptions& options) {
  PruneResult result;
  if (absl::Status status = PruneHeads(store, options, result); !status.ok()) return status;
  if (options.dry_run) return result;
  absl::Status status = RemoveUnused(store, options.now, result.freed_bytes);
  result.blocked = absl::IsDataLoss(status);
  if (!status.ok() && !absl::IsAborted(status) && !result.blocked) return status;
  result.postponed = std::string(status.message());
  return result;
}

}  // namespace gyre::backup
