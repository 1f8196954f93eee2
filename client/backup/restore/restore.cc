// The steps of a restore, in their order.
#include "client/backup/restore/restore.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <set>

#include "client/backup/encryption/encrypted_store.h"
#include "client/backup/repository/chunks.h"
#include "client/backup/repository/lease.h"
#include "client/backup/repository/owner.h"
#include "client/backup/restore/copies.h"
#include "client/backup/restore/crossing.h"
#include "client/backup/restore/existing_keyspaces.h"
#include "client/backup/restore/fit.h"
#include "client/backup/restore/live_catalog.h"
#include "client/backup/restore/new_keyspaces.h"
#include "client/backup/restore/saved_quorums.h"
#include "client/backup/restore/table_plan.h"
#include "client/backup/restore/warnings.h"
#include "client/backup/restore/write_rows.h"
#include "client/common/store/side_by_side.h"
#include "storage/time/steady_now.h"

namespace gyre::backup {
namespace {

absl::Status WithAdvice(const absl::Status& status, const std::string& advice) {
  return {status.code(), std::string(status.message()) + advice};
}

class Restoring {
 public:
  Restoring(ObjectStore& store, RestoreOptions options) : store_(store), options_(std::move(options)) {}

  absl::StatusOr<RestoreResult> Run();

 private:
  absl::Status Choose();
  absl::StatusOr<bool> Open(const Generation& generation);
  absl::Status CheckIsNoBackupOfItself(const ClusterInfo& cluster, const Place& interrupted) const;
  absl::Status CheckMixesNoGenerations(const Place& interrupted) const;
  absl::Status ReadCatalog(const SavedKeyspace& keyspace);
  absl::Status Plan(const ClusterInfo& cluster, LiveCatalog& catalog, bool owns_keyspaces);
  absl::Status PlanCopies(const ClusterInfo& cluster);
  absl::StatusOr<Client> Connect(const ClusterInfo& cluster, const std::optional<Place>& interrupted);
  absl::StatusOr<Place> Prepare(const ClusterInfo& cluster, Client& client, LiveCatalog& catalog,
                                const std::optional<Place>& interrupted);
  absl::Status Verify(const ClusterInfo& cluster);
  absl::Status Write(const ClusterInfo& cluster, Client& client, Bookmark& bookmark,
                     const std::optional<Place>& interrupted);
  absl::Status AwaitRegions(const Client& client) const;
  void NoteAgeOfBackup(const ClusterInfo& cluster) const;
  absl::Status Explained(const absl::Status& status) const;
  absl::Status FinishTables(LiveCatalog& catalog, const ClusterClock& clock, bool has_all_rows);
  Generation with_empty_keyspaces() const;

  ObjectStore& store_;
  RestoreOptions options_;  // Connect settles the region.
  History history_;
  std::unique_ptr<Lease> lease_;  // nullptr: the repository takes no writes
  Manifest manifest_;
  std::optional<SavedCatalog> saved_catalog_;  // It is read only if the selection touches a table.
  TablePlan tables_;
  std::vector<KeyspaceChange> settings_;
  std::vector<std::string> made_strict_;  // keyspaces that the backup has as sloppy
  ChunkTotals totals_;
  std::optional<Place> place_;  // set once it writes
  RestoreResult result_;
  const OnDamage on_damage_ = [this](const absl::Status& why, const Stretch& rows) {
    NoteDamage(manifest_.generation, why, rows, result_.skipped);
    return options_.skip_damaged ? absl::OkStatus() : why;
  };
};

absl::StatusOr<RestoreResult> Restoring::Run() {
  if (absl::Status status = Choose(); !status.ok()) return Explained(status);
  const absl::StatusOr<ClusterInfo> cluster = options_.cluster.Status();
  if (!cluster.ok()) return cluster.status();
  Bookmark bookmark(store_,
                    PlaceName(cluster->cluster_id, HiddenIn(store_, IdOfSelection(options_.selection))));
  const absl::StatusOr<std::optional<Place>> interrupted = bookmark.Load();
  if (!interrupted.ok()) return interrupted.status();
  if (bookmark.was_damaged()) {
    options_.warn(
        "the checkpoint of an interrupted restore is damaged, so this one begins again. Without --overwrite, "
        "a key that was being written then may lack some of its siblings");
  }
  absl::StatusOr<Client> client = Connect(*cluster, *interrupted);
  absl::Status status = client.ok() ? Write(*cluster, *client, bookmark, *interrupted) : client.status();
  if (!status.ok()) return Explained(status);
  if (!options_.dry_run && SpansRegions(manifest_.generation, *cluster))
    result_.crossed = AwaitRegions(*client);
  result_.generation = manifest_.generation;
  WarnOfCounts(options_, history_, result_);
  status = CheckForFullerGeneration(options_, history_, result_, cluster->cluster_id);
  if (!status.ok()) return status;
  if (const std::string advice = AdoptionAdvice(store_, history_, cluster->cluster_id); !advice.empty())
    options_.warn(advice);
  if (!options_.dry_run) NoteAgeOfBackup(*cluster);
  result_.chunks = totals_.chunks;
  result_.bytes = totals_.bytes;
  return result_;
}

absl::Status Restoring::Choose() {
  absl::StatusOr<History> history = ReadHistory(store_);
  if (!history.ok()) return history.status();
  history_ = *std::move(history);
  const Selection& selection = options_.selection;
  const absl::StatusOr<std::vector<const Generation*>> candidates = Candidates(store_, history_, selection);
  if (!candidates.ok()) return candidates.status();
  for (const Generation* const generation : *candidates) {
    const auto is_of_table = [&](const KeyspaceInfo& each) {
      return TableMayUse(selection.table, each.name);
    };
    if (!selection.table.empty() && std::ranges::none_of(generation->keyspaces, is_of_table)) continue;
    const absl::StatusOr<bool> has_it = Open(*generation);
    if (!has_it.ok() || *has_it) return has_it.status();
  }
  return absl::InvalidArgumentError(NameOf(*candidates->front()) + " of " + store_.location() +
                                    " has no table " + selection.table +
                                    (candidates->size() > 1 ? ", nor has an earlier one" : "") +
                                    "; gyre backups list --keyspaces shows what they have");
}

// False if it lacks the table.
absl::StatusOr<bool> Restoring::Open(const Generation& generation) {
  const Selection& selection = options_.selection;
  if (!options_.dry_run) lease_ = Lease::Take(store_, generation.manifest).value_or(nullptr);
  manifest_ = Manifest::Begin(store_, generation);
  SelectKeyspaces(selection, manifest_.generation);
  result_.skipped.clear();
  absl::StatusOr<Manifest> manifest =
      Manifest::Open(store_, manifest_.generation, on_damage_, options_.progress);
  if (!manifest.ok()) return manifest.status();
  manifest_ = *std::move(manifest);
  made_strict_.clear();
  if (!SloppyIsChosen(generation)) made_strict_ = MakeStrict(manifest_.generation.keyspaces);
  saved_catalog_.reset();
  const auto catalog = std::ranges::find_if(generation.keyspaces, IsCatalog);
  if (catalog == generation.keyspaces.end() ||
      std::ranges::none_of(manifest_.generation.keyspaces, IsGatewayKeyspace))
    return selection.table.empty();
  if (absl::Status status = ReadCatalog(*catalog); !status.ok()) return status;
  if (selection.table.empty()) return true;
  const auto table = saved_catalog_->tables.find(selection.table);
  const bool has_it = table != saved_catalog_->tables.end() &&
                      (!table->second.ok() || generation.Keyspace(table->second->keyspace()) != nullptr);
  if (!has_it && !result_.skipped.empty()) return absl::DataLossError(result_.skipped.front().why);
  return has_it;
}

absl::Status Restoring::ReadCatalog(const SavedKeyspace& keyspace) {
  std::vector<SavedKeyspace> selected = std::exchange(manifest_.generation.keyspaces, {keyspace});
  absl::StatusOr<SavedCatalog> catalog = ReadSavedCatalog(manifest_, on_damage_);
  manifest_.generation.keyspaces = std::move(selected);
  if (!catalog.ok()) return catalog.status();
  saved_catalog_ = *std::move(catalog);
  return absl::OkStatus();
}

Generation Restoring::with_empty_keyspaces() const {
  Generation generation = manifest_.generation;
  std::ranges::copy(tables_.empty_keyspaces, std::back_inserter(generation.keyspaces));
  return generation;
}

absl::Status Restoring::Plan(const ClusterInfo& cluster, LiveCatalog& catalog, bool owns_keyspaces) {
  if (saved_catalog_) {
    const absl::StatusOr<Descriptions> live =
        std::ranges::any_of(cluster.keyspaces, IsCatalog) ? catalog.ReadAll() : Descriptions();
    if (!live.ok()) return live.status();
    absl::StatusOr<TablePlan> plan =
        PlanTables({options_.selection, manifest_, *saved_catalog_, cluster, *live, owns_keyspaces});
    if (!plan.ok()) return plan.status();
    tables_ = *std::move(plan);
    manifest_.generation.keyspaces = tables_.keyspaces;
  }
  for (const auto& table : tables_.missing) result_.created_tables.push_back(table.name);
  for (const auto& table : tables_.live) result_.live_tables.push_back(table.name);
  result_.left_out_tables = tables_.left_out;
  result_.unreadable_tables = tables_.unreadable;
  const Generation wanted = with_empty_keyspaces();
  for (const SavedKeyspace& keyspace : wanted.keyspaces) {
    if (std::ranges::count(cluster.keyspaces, keyspace.name, &KeyspaceInfo::name) == 0)
      result_.created_keyspaces.push_back(keyspace.name);
  }
  const absl::Status fits = CheckKeyspaces(wanted, cluster);
  return fits.ok() ? PlanCopies(cluster) : fits;
}

absl::Status Restoring::PlanCopies(const ClusterInfo& cluster) {
  std::vector<SavedKeyspace*> keyspaces;
  for (auto* const list : {&manifest_.generation.keyspaces, &tables_.empty_keyspaces}) {
    for (SavedKeyspace& each : *list) keyspaces.push_back(&each);
  }
  const absl::StatusOr<std::vector<std::string>> warnings = ChooseCopies(cluster, options_.copies, keyspaces);
  if (warnings.ok()) std::ranges::for_each(*warnings, options_.warn);
  return warnings.status();
}

absl::StatusOr<Client> Restoring::Connect(const ClusterInfo& cluster,
                                          const std::optional<Place>& interrupted) {
  const bool was_begun = interrupted && interrupted->manifest == manifest_.identity;
  const absl::StatusOr<std::string> region =
      RegionOfRestore(options_.cluster, cluster, was_begun ? interrupted->region : "");
  if (!region.ok()) return region.status();
  options_.cluster.region = *region;
  return Client::Connect(options_.cluster.OfClient());
}

// A cluster that replaces a lost one has never had a backup, so nobody would miss its refused ones. With the
// date of this generation, the status and the alert report them as overdue.
void Restoring::NoteAgeOfBackup(const ClusterInfo& cluster) const {
  if (cluster.last_backup_ms != 0 || !IdOfSelection(options_.selection).empty()) return;
  const absl::StatusOr<uint64_t> now_ms = options_.cluster.Admin().NowMs();
  if (!now_ms.ok()) return;
  const std::chrono::milliseconds age(*now_ms - std::min(*now_ms, manifest_.generation.made_at_ms));
  SideBySide(cluster.nodes.size(), [&](size_t i) {
    const NodeStatus& node = cluster.nodes[i];
    if (node.member && node.state == "up") options_.cluster.AdminOf(node).NoteBackup(age).IgnoreError();
    return absl::OkStatus();
  }).IgnoreError();
}

absl::Status Restoring::AwaitRegions(const Client& client) const {
  const auto pause = [this, begun = SteadyNow()] {
    options_.progress(
        "waiting for the other regions; seconds so far:", absl::ToInt64Seconds(SteadyNow() - begun), 0);
    absl::SleepFor(absl::Seconds(1));
    return SteadyNow() - begun;
  };
  return AwaitCrossing({.status = [this] { return options_.cluster.Status(); },
                        .pause = pause,
                        .clock_drift = absl::FromChrono(client.ClockDrift()),
                        .limit = options_.wait.limit});
}

// A restore of `orders` is interrupted, and the nightly backup saves half of `orders`. The same command would
// now restore that half, and report success. That holds also if the first generation was removed meanwhile.
absl::Status Restoring::CheckIsNoBackupOfItself(const ClusterInfo& cluster, const Place& interrupted) const {
  const Generation& chosen = manifest_.generation;
  const bool is_safe =
      options_.selection.generation || options_.selection.at_ms || chosen.cluster_id != cluster.cluster_id;
  if (interrupted.manifest != manifest_.identity &&
      std::ranges::count(history_.generations, interrupted.manifest_id(), &Generation::manifest) == 0) {
    const std::string gone = "a restore was interrupted, and its generation is no longer available. ";
    if (!is_safe) {
      return absl::FailedPreconditionError(gone + "The backup in " + NameOf(chosen) +
                                           " may hold only its unfinished work. Check the number of keys "
                                           "with gyre backups list --keyspaces, and choose with --" +
                                           NameOf(chosen) + " or another number");
    }
    options_.warn(gone + "This one starts again from " + NameOf(chosen) +
                  ", so check that no keys are missing afterwards");
  }
  if (is_safe) return absl::OkStatus();
  for (const Generation& begun : history_.generations) {
    if (begun.number == chosen.number) break;
    if (begun.manifest != interrupted.manifest_id()) continue;
    return absl::FailedPreconditionError("a restore of " + NameOf(begun) + " was interrupted, and " +
                                         NameOf(chosen) + " may hold its unfinished work. Go on with --" +
                                         NameOf(begun) + ", or begin again with --" + NameOf(chosen));
  }
  return absl::OkStatus();
}

// The operator stops a restore of generation 1, and starts one of generation 2. A missing table would appear
// with items of both. Leftovers of unknown origin only get a warning, because they may be a last copy.
absl::Status Restoring::CheckMixesNoGenerations(const Place& interrupted) const {
  if (tables_.leftovers.empty() || interrupted.leftovers) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "an interrupted restore of another generation has left unfinished tables, and mixing the two would "
      "split transactions. Finish that restore, or first remove these keyspaces with gyre keyspace drop: " +
      absl::StrJoin(tables_.leftovers, ", "));
}

// With skip_damaged no chunk has to be read twice.
absl::Status Restoring::Verify(const ClusterInfo& cluster) {
  std::set<uint32_t> with_rows;
  absl::StatusOr<ChunkTotals> totals = WalkChunks(manifest_, on_damage_, [&](const ChunkRef& chunk) {
    with_rows.insert(chunk.mark.keyspace);
    return absl::OkStatus();
  });
  if (!totals.ok()) return totals.status();
  totals_ = *totals;
  absl::Status status = CheckMembers(manifest_.generation, with_rows, cluster);
  if (!status.ok() || options_.skip_damaged || manifest_.generation.is_old()) return status;
  uint64_t bytes = 0;
  ChunkVerifier verifier(store_, [&](const ChunkRef& chunk, const absl::Status& found) {
    options_.progress("verifying", bytes += chunk.bytes, totals_.bytes);
    return Passing(on_damage_, found, chunk.stretch());
  });
  totals = WalkChunks(manifest_, on_damage_, [&](const ChunkRef& chunk) { return verifier.Add(chunk); });
  return totals.ok() ? verifier.Flush() : totals.status();
}

// Everything that can refuse the restore comes here, before anything is written. Returns where to begin.
absl::StatusOr<Place> Restoring::Prepare(const ClusterInfo& cluster, Client& client, LiveCatalog& catalog,
                                         const std::optional<Place>& interrupted) {
  absl::Status status = interrupted ? CheckIsNoBackupOfItself(cluster, *interrupted) : absl::OkStatus();
  const bool was_begun = interrupted && interrupted->manifest == manifest_.identity;
  if (status.ok()) status = Plan(cluster, catalog, was_begun && !interrupted->leftovers);
  if (status.ok() && interrupted) status = CheckMixesNoGenerations(*interrupted);
  if (status.ok())
    status = CheckOverwriteOfFormerOwner(options_, history_, manifest_.generation, cluster.cluster_id);
  if (status.ok()) status = Verify(cluster);
  if (!status.ok()) return status;
  const std::set<std::string> occupied = OccupiedKeyspaces(client, manifest_.generation, cluster);
  WarnOfGeneration(options_, history_, manifest_.generation);
  settings_ = SettingsToRestore(options_, manifest_.generation, cluster, occupied);
  for (const std::string& name : made_strict_) {
    const bool changes = std::ranges::contains(result_.created_keyspaces, name) ||
                         std::ranges::contains(settings_, name, &KeyspaceChange::name);
    if (!changes) continue;
    options_.warn(absl::StrCat(
        "keyspace ", name,
        " is restored as strict. It was sloppy, as all keyspaces were by default before 0.8. To make it "
        "sloppy again, run: gyre keyspace set ",
        name, " --sloppy"));
  }
  std::ranges::for_each(tables_.warnings, options_.warn);
  result_.resumed = was_begun && interrupted->overwrite == options_.overwrite;
  if (!result_.resumed && !options_.dry_run) status = ConfirmMixing(options_, manifest_.generation, occupied);
  if (!status.ok()) return status;
  if (result_.resumed && options_.overwrite) {
    options_.warn(
        "resuming an interrupted restore, which overwrites no key a second time. If restored keys have "
        "changed since, run it once more");
  }
  Place place = result_.resumed ? *interrupted : NewPlace(manifest_.identity, options_.overwrite);
  place.leftovers = !tables_.leftovers.empty();
  place.region = options_.cluster.region;
  return place;
}

absl::Status Restoring::Write(const ClusterInfo& cluster, Client& client, Bookmark& bookmark,
                              const std::optional<Place>& interrupted) {
  LiveCatalog catalog(client, options_.wait);
  absl::StatusOr<Place> place = Prepare(cluster, client, catalog, interrupted);
  if (!place.ok()) return place.status();
  const absl::StatusOr<ClusterClock> clock = ClusterClock::Ask(options_.cluster.Admin());
  if (!clock.ok()) return clock.status();
  if (!options_.dry_run) {
    if (!bookmark.Save(*place))
      options_.warn(
          "the checkpoint of this restore cannot be saved. If it is interrupted, repeat it with --overwrite");
    if (absl::Status made = MakeKeyspaces(options_.cluster, with_empty_keyspaces().keyspaces, settings_);
        !made.ok())
      return made;
  }
  MergedRows rows(manifest_, on_damage_);
  const auto show = [&] {
    options_.progress(options_.dry_run ? "comparing" : "writing", rows.rows_read(), totals_.rows);
  };
  const absl::StatusOr<CountsByKeyspace> counts = WriteRows(
      {options_, client, *clock, tables_.rows, bookmark, result_.resumed, manifest_.generation.made_at_ms,
       show, options_.overwrite ? RestoreWriter::Mode::kOverwrite : RestoreWriter::Mode::kKeep},
      rows, place_.emplace(*std::move(place)));
  if (counts.ok()) result_.counts = *counts;
  absl::Status status = counts.status();
  if (options_.dry_run) return status;
  const uint64_t kept = TotalOf(result_.counts).kept;
  result_.written_earlier = kept - std::min(kept, place_->kept);
  // A cluster that has stayed busy must not make the operator wait a second time.
  if (!absl::IsResourceExhausted(status)) status.Update(FinishTables(catalog, *clock, counts.ok()));
  if (status.ok()) bookmark.Remove();
  return status;
}

// A live table needs its repair even if only some rows were written.
absl::Status Restoring::FinishTables(LiveCatalog& catalog, const ClusterClock& clock, bool has_all_rows) {
  const auto naming = [](const std::string& table, const absl::Status& status) {
    return absl::Status(status.code(), "table " + table + ": " + std::string(status.message()));
  };
  for (const auto& table : tables_.live) {
    if (absl::Status status = catalog.RequestRepair(table); !status.ok()) return naming(table.name, status);
  }
  if (!has_all_rows) return absl::OkStatus();
  for (auto& table : tables_.missing) {
    if (!result_.skipped.empty()) DistrustIndexes(table);
    if (absl::Status status = catalog.Publish(table, clock.NowMs()); !status.ok())
      return naming(table.name, status);
  }
  return absl::OkStatus();
}

absl::Status Restoring::Explained(const absl::Status& status) const {
  if (absl::IsDataLoss(status) && manifest_.store != nullptr) {
    const absl::StatusOr<History> now = ReadHistory(store_);
    if (now.ok() && !now->Has(manifest_.generation.number))
      return absl::AbortedError("a prune has removed " + NameOf(manifest_.generation) +
                                " meanwhile; restore another one");
    const auto is_trimmed = [&](const Generation& each) {
      return each.number == manifest_.generation.number && each.trimmed != manifest_.generation.trimmed;
    };
    if (now.ok() && std::ranges::any_of(now->generations, is_trimmed))
      return absl::AbortedError("a prune has trimmed " + NameOf(manifest_.generation) +
                                " meanwhile; restore another one");
  }
  if (place_ && !options_.dry_run) {
    return WithAdvice(status, "; " + std::to_string(place_->written) +
                                  " keys or more were written, and the same command resumes the restore");
  }
  if (!absl::IsDataLoss(status) || result_.skipped.empty() || options_.skip_damaged) return status;
  return WithAdvice(status,
                    ". Nothing was restored. gyre backups check shows which generations are sound, and "
                    "--skip-damaged restores the rest of this one");
}

}  // namespace

absl::StatusOr<RestoreResult> Restore(ObjectStore& store, const RestoreOptions& options) {
  return Restoring(store, options).Run();
}

}  // namespace gyre::backup
