// A claim is an empty object beside its backup's lease, so a prune removes it if the backup has died.
#include "client/backup/repository/owner.h"

#include <absl/time/clock.h>
#include <algorithm>

#include "client/backup/format/names.h"
#include "storage/time/steady_now.h"

namespace gyre::backup {
namespace {

constexpr char kClaimSuffix[] = ".claim";

// The other clusters that have a claim, by the manifests of their backups.
using Rivals = std::map<uint64_t, uint64_t>;

absl::StatusOr<Rivals> AwaitRivals(ObjectStore& store, uint64_t cluster_id, absl::Duration timeout) {
  for (const absl::Time deadline = SteadyNow() + timeout;; absl::SleepFor(absl::Milliseconds(100))) {
    Rivals rivals;
    absl::Status status = store.List(kLeases, [&](const ObjectInfo& object) {
      const std::optional<uint64_t> manifest = ManifestOfLease(object.name);
      if (!manifest || !object.name.ends_with(kClaimSuffix)) return true;
      const std::optional<uint64_t> cluster = IdAt(object.name.substr(object.name.find('.') + 1));
      if (cluster && *cluster != cluster_id) rivals[*manifest] = *cluster;
      return true;
    });
    if (!status.ok()) return status;
    const bool yields =
        std::ranges::any_of(rivals, [&](const auto& each) { return each.second < cluster_id; });
    if (rivals.empty() || yields || SteadyNow() >= deadline) return rivals;
  }
}

absl::StatusOr<History> HistoryIfUncontested(ObjectStore& store, uint64_t cluster_id,
                                             const ClaimOptions& options) {
  const absl::StatusOr<Rivals> rivals = AwaitRivals(store, cluster_id, options.timeout);
  if (!rivals.ok()) return rivals.status();
  // Leases are read before heads, because a backup writes its head before it gives up its lease. A time far
  // from all leases makes the storage's clock decide.
  absl::StatusOr<std::set<uint64_t>> running = std::set<uint64_t>();
  if (!rivals->empty()) running = LeasedManifests(store, absl::InfinitePast(), DeadLeases::kIgnore);
  if (!running.ok()) return running.status();
  absl::StatusOr<History> history = ReadHistory(store);
  if (!history.ok()) return history;
  const uint64_t owner = OwnerOf(*history);
  if (owner != 0 && owner != cluster_id && owner != options.adopts_from)
    return absl::FailedPreconditionError(AdoptionAdvice(store, *history, cluster_id));
  // A first backup that seems dead may only be paused, so only --adopt overrides its claim.
  const bool has_title = owner == cluster_id || options.adopts_from;
  const auto counts = [&](const auto& rival) { return !has_title || running->contains(rival.first); };
  if (std::ranges::none_of(*rivals, counts)) return history;
  return absl::FailedPreconditionError(
      "another cluster is adding a backup to " + store.location() +
      "; give each cluster a repository of its own. If that cluster is gone, wait an hour and use --adopt");
}

}  // namespace

uint64_t OwnerOf(const History& history) {
  return history.generations.empty() ? 0 : history.generations.back().cluster_id;
}

std::string AdoptionAdvice(const ObjectStore& store, const History& history, uint64_t cluster_id) {
  if (OwnerOf(history) == 0 || OwnerOf(history) == cluster_id) return "";
  if (LastOfCluster(history, cluster_id) != nullptr) {
    return "another cluster has adopted " + store.location() +
           ", which now refuses backups of this one. If that was a mistake, stop its backups, and add "
           "--adopt to the next gyre cluster backup of this cluster";
  }
  return store.location() +
         " belongs to another cluster, and refuses backups of this one. If this cluster replaces that one, "
         "add --adopt to its first gyre cluster backup after the restore. If it is a copy, as for staging, "
         "give it a repository of its own";
}

const Generation* LastOfCluster(const History& history, uint64_t cluster_id) {
  const std::vector<Generation>& all = history.generations;
  const auto last = std::ranges::find(all.rbegin(), all.rend(), cluster_id, &Generation::cluster_id);
  return last == all.rend() ? nullptr : &*last;
}

absl::Status NoteRefusal(ObjectStore& store, const History& history, uint64_t cluster_id) {
  const Generation* const last = LastOfCluster(history, cluster_id);
  return last == nullptr ? absl::OkStatus() : store.Replace(RefusalName(last->manifest), "\n");
}

absl::StatusOr<bool> WasRefusedAfter(ObjectStore& store, const Generation& last) {
  absl::Status status = store.Read(RefusalName(last.manifest), 0, 1).status();
  if (absl::IsNotFound(status)) return false;
  if (status.ok() || absl::IsDataLoss(status)) return true;
  return status;
}

absl::Status AsOwner(ObjectStore& store, const Lease& lease, uint64_t cluster_id, const ClaimOptions& options,
                     absl::FunctionRef<absl::Status(const History&)> write_head) {
  const std::string claim = lease.name() + "." + ToHex(cluster_id) + kClaimSuffix;
  if (absl::Status status = store.Replace(claim, ""); !status.ok()) return status;
  const absl::StatusOr<History> history = HistoryIfUncontested(store, cluster_id, options);
  absl::Status status = history.ok() ? write_head(*history) : history.status();
  const bool head_may_still_arrive = history.ok() && absl::IsUnavailable(status);
  if (!head_may_still_arrive) store.Remove(claim).IgnoreError();
  return status;
}

}  // namespace gyre::backup
