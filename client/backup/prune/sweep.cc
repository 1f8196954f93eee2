// Manifests go before packs. So whatever is left names only what is still there.
#include "client/backup/prune/sweep.h"

#include <algorithm>
#include <atomic>

#include "client/backup/format/names.h"
#include "client/backup/repository/lease.h"
#include "client/backup/repository/manifest.h"
#include "client/common/store/side_by_side.h"

namespace gyre::backup {
namespace {

class Sweep {
 public:
  Sweep(ObjectStore& store, absl::Time now) : store_(store), now_(now) {}

  absl::Status Run() {
    absl::Status status = FindUsed();
    const auto is_manifest = [&](const std::string& name) {
      return IsUnusedManifest(name) || IsUnusedPage(name);
    };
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
  bool IsUnusedPage(const std::string& name) const {
    const std::optional<uint64_t> page = PageOfName(name);
    const auto used = page ? trimmed_.find(*ManifestOfName(name)) : trimmed_.end();
    return used != trimmed_.end() && used->second.ok() && !used->second->contains(*page);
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
      if (generation.trimmed)
        trimmed_[generation.manifest] = ReadTrimList(store_, generation, &TrimLists::pages);
    }
    return absl::OkStatus();
  }

  // Leases are read before heads, because a backup writes its head before it gives up its lease.
  absl::Status CheckNothingIsNew() {
    const absl::StatusOr<std::set<uint64_t>> leased = LeasedManifests(store_, now_, DeadLeases::kEnd);
    if (!leased.ok()) return leased.status();
    if (!std::ranges::includes(manifests_, *leased)) return Busy();
    // A restore may have read the head before it was trimmed.
    if (std::ranges::any_of(*leased, [&](uint64_t id) { return trimmed_.contains(id); })) return Busy();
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
  // The pages that each trimmed manifest still uses. If its list is unreadable, all its pages stay.
  std::map<uint64_t, absl::StatusOr<PackList>> trimmed_;
  std::atomic<uint64_t> freed_bytes_ = 0;
};

}  // namespace

absl::Status RemoveUnused(ObjectStore& store, absl::Time now, uint64_t& freed_bytes) {
  Sweep sweep(store, now);
  absl::Status status = sweep.Run();
  freed_bytes += sweep.freed_bytes();
  return status;
}

}  // namespace gyre::backup
