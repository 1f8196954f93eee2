// Heads go first, then manifests, then packs. So whatever is left names only what is still there.
#include "client/backup/repository/prune.h"

#include <algorithm>
#include <atomic>

#include "client/backup/format/names.h"
#include "client/backup/format/place.h"
#include "client/backup/repository/check.h"
#include "client/backup/repository/lease.h"
#include "client/backup/repository/manifest.h"
#include "client/backup/repository/retention.h"
#include "client/backup/store/side_by_side.h"

namespace gyre::backup {
namespace {

// Older generations may go only if those that take their place have all their files. A last copy is
// also read, because no later backup can fetch its rows again.
absl::Status CheckSuccessors(ObjectStore& store, const History& history, const std::set<uint64_t>& expired) {
  const auto last_copies = LastCopies(history.generations);
  bool follows_expired = false;
  for (const Generation& each : history.generations) {
    follows_expired |= expired.contains(each.number);
    if (!follows_expired || (&each != &history.generations.back() && !last_copies.contains(each.number)))
      continue;
    absl::Status status =
        &each == &history.generations.back()
            ? CheckHasAllFiles(store, each.number)
            : CheckOne(store, {.generation = each.number, .keyspaces = last_copies.at(each.number)});
    if (status.ok()) continue;
    if (!absl::IsDataLoss(status)) return status;
    return absl::DataLossError(std::string(status.message()) +
                               ", so nothing is removed in favour of generation " +
                               std::to_string(each.number) +
                               ". Put that file back, or restore what you need of it with --skip-damaged and "
                               "then remove it with gyre backups forget");
  }
  return absl::OkStatus();
}

// Whether a restore that saved its place at `written` was given up. If the clock says that this was very long
// ago, it may be wrong. Then a week of later backups must confirm it.
bool IsAbandoned(absl::Time written, absl::Time now, const History& history) {
  constexpr absl::Duration kGoesOnWithin = absl::Hours(7 * 24);
  if (now - written <= absl::Milliseconds(kLeapMs)) return now - written >= kGoesOnWithin;
  return std::ranges::any_of(AgesMs(history.generations), [&](const auto& age) {
    const auto head = history.written.find(age.first);
    return head != history.written.end() && head->second > written &&
           absl::Milliseconds(age.second) >= kGoesOnWithin;
  });
}

// Adds the manifests of restores that were interrupted lately.
absl::Status AddInterrupted(ObjectStore& store, const History& history, absl::Time now,
                            std::set<uint64_t>& manifests) {
  std::vector<std::string> names;
  absl::Status status = store.List(kRestores, [&](const ObjectInfo& object) {
    if (object.name.ends_with(".json") && !IsAbandoned(object.written, now, history))
      names.push_back(object.name);
    return true;
  });
  for (const std::string& name : names) {
    const absl::StatusOr<std::string> text = store.Read(name, 0, kPlaceBytesMax);
    if (!absl::IsNotFound(text.status())) status.Update(text.status());
    if (const std::optional<Place> place = DecodePlace(text.value_or("")))
      manifests.insert(place->manifest_id());
  }
  return status;
}

absl::Status RemoveHeads(ObjectStore& store, const PruneOptions& options, PruneResult& result) {
  const absl::StatusOr<History> history = ReadHistory(store);
  if (!history.ok()) return history.status();
  // It may be a copy that is not complete yet.
  if (history->generations.empty() && history->damaged.empty()) return NoGenerationYet(store);
  for (const uint64_t number : options.forget) {
    if (!history->Has(number)) return NoSuchGeneration(store, number);
  }
  std::set<uint64_t> doomed = options.forget;
  // A damaged head may have asked for a longer retention.
  if (doomed.empty() && history->damaged.empty()) {
    doomed = Expired(history->generations, options.retention.value_or(history->retention()));
    if (absl::Status status = CheckSuccessors(store, *history, doomed); !status.ok()) return status;
  }
  absl::StatusOr<std::set<uint64_t>> leased = LeasedManifests(store, options.now, DeadLeases::kIgnore);
  if (!leased.ok()) return leased.status();
  if (options.forget.empty()) {
    if (absl::Status status = AddInterrupted(store, *history, options.now, *leased); !status.ok())
      return status;
  }
  for (const uint64_t number : doomed) {
    const Generation* const generation = history->Find(number);
    const bool in_use = generation != nullptr && leased->contains(generation->manifest);
    (in_use ? result.in_use : result.removed).push_back(number);
    if (in_use || options.dry_run) continue;
    absl::Status status = store.Remove(number == 0 ? kOldMarks : GenerationName(number, kSpares));
    if (status.ok()) status = store.Remove(number == 0 ? kOldManifest : GenerationName(number));
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

// Removes what no generation uses. ABORTED or DATA_LOSS: it cannot know that now.
class Sweep {
 public:
  Sweep(ObjectStore& store, absl::Time now) : store_(store), now_(now) {}

  absl::Status Run() {
    absl::Status status = FindUsed();
    const auto is_manifest = [&](const std::string& name) { return IsUnusedManifest(name); };
    const auto is_pack = [&](const std::string& name) {
      return PackOfName(name) && !packs_.contains(*PackOfName(name));
    };
    if (status.ok()) status = RemoveAll(kManifests, is_manifest);
    if (status.ok()) status = RemoveAll(kPacks, is_pack);
    if (status.ok() && !manifests_.contains(0)) status = RemoveAll(kOldChunks, IsOldChunkName);
    return status;
  }
  uint64_t freed_bytes() const { return freed_bytes_; }

 private:
  using IsUnused = absl::FunctionRef<bool(const std::string& name)>;
  static constexpr size_t kAtOnce = 1 << 20;  // objects

  static absl::Status Busy() {
    return absl::AbortedError(
        "a backup or a restore is running, or has died on another machine within the hour");
  }
  static absl::Status Blind(uint64_t number, const std::string& why) {
    return absl::DataLossError(
        why + ", so it is not known what generation " + std::to_string(number) +
        " uses. Put that file back, or remove the generation with gyre backups forget");
  }
  bool IsUnusedManifest(const std::string& name) const {
    return ManifestOfName(name) && !manifests_.contains(*ManifestOfName(name));
  }

  absl::Status FindUsed() {
    const absl::StatusOr<History> history = ReadHistory(store_);
    if (!history.ok()) return history.status();
    if (!history->damaged.empty()) return std::apply(Blind, *history->damaged.begin());
    for (const Generation& generation : history->generations) {
      manifests_.insert(generation.manifest);
      if (generation.is_old()) continue;
      absl::StatusOr<PackList> packs = PacksOf(store_, generation);
      if (absl::IsDataLoss(packs.status()))
        return Blind(generation.number, std::string(packs.status().message()));
      if (!packs.ok()) return packs.status();
      packs_.merge(*packs);
    }
    return absl::OkStatus();
  }

  // Leases are read before heads, because a backup writes its head before it gives up its lease.
  absl::Status CheckNothingIsNew() {
    const absl::StatusOr<std::set<uint64_t>> leased = LeasedManifests(store_, now_, DeadLeases::kEnd);
    if (!leased.ok()) return leased.status();
    if (!std::ranges::includes(manifests_, *leased)) return Busy();
    const absl::StatusOr<History> history = ReadHistory(store_);
    if (!history.ok()) return history.status();
    const auto is_known = [&](const Generation& each) { return manifests_.contains(each.manifest); };
    return history->damaged.empty() && std::ranges::all_of(history->generations, is_known) ? absl::OkStatus()
                                                                                           : Busy();
  }

  // A backup takes over the chunks of an interrupted one. So no pack may go that such pages could name.
  absl::Status CheckNoStrayPages() {
    bool found = false;
    absl::Status status = store_.List(kManifests, [&](const ObjectInfo& object) {
      found = IsUnusedManifest(object.name);
      return !found;
    });
    return found ? Busy() : status;
  }

  // The objects are listed before the checks. A backup that begins later cannot come to need them.
  absl::Status RemoveAll(const std::string& folder, IsUnused is_unused) {
    for (;;) {
      std::vector<ObjectInfo> unused;
      absl::Status status = store_.List(folder, [&](const ObjectInfo& object) {
        if (is_unused(object.name)) unused.push_back(object);
        return unused.size() < kAtOnce;
      });
      if (!status.ok() || unused.empty()) return status;
      status = CheckNothingIsNew();
      if (status.ok() && folder == kPacks) status = CheckNoStrayPages();
      if (!status.ok()) return status;
      status = SideBySide(unused.size(), [&](size_t i) {
        freed_bytes_ += unused[i].bytes;
        return store_.Remove(unused[i].name);
      });
      if (!status.ok() || unused.size() < kAtOnce) return status;
    }
  }

  ObjectStore& store_;
  const absl::Time now_;
  std::set<uint64_t> manifests_;  // of the generations; 0: of the one from before 0.4
  PackList packs_;
  std::atomic<uint64_t> freed_bytes_ = 0;
};

}  // namespace

absl::StatusOr<PruneResult> Prune(ObjectStore& store, const PruneOptions& options) {
  PruneResult result;
  if (absl::Status status = RemoveHeads(store, options, result); !status.ok()) return status;
  if (options.dry_run) return result;
  Sweep sweep(store, options.now);
  absl::Status status = sweep.Run();
  result.blocked = absl::IsDataLoss(status);
  if (!status.ok() && !absl::IsAborted(status) && !result.blocked) return status;
  result.postponed = std::string(status.message());
  result.freed_bytes = sweep.freed_bytes();
  return result;
}

}  // namespace gyre::backup
