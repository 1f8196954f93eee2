// The steps of a restore, in their order.
#include "client/backup/restore/restore.h"

#include <algorithm>
#include <set>

#include "client/backup/repository/chunks.h"
#include "client/backup/repository/lease.h"
#include "client/backup/repository/retention.h"
#include "client/backup/restore/fit.h"
#include "client/backup/restore/new_keyspaces.h"
#include "client/backup/restore/table.h"
#include "client/backup/restore/write_rows.h"
#include "ring/features.h"

namespace gyre::backup {
namespace {

std::string NameOf(const Generation& generation) { return "generation " + std::to_string(generation.number); }

absl::Status WithAdvice(const absl::Status& status, const std::string& advice) {
  return {status.code(), std::string(status.message()) + advice};
}

class Restoring {
 public:
  Restoring(ObjectStore& store, const RestoreOptions& options) : store_(store), options_(options) {}

  absl::StatusOr<RestoreResult> Run();

 private:
  absl::Status Choose();
  absl::StatusOr<bool> Open(const Generation& generation);
  absl::Status CheckIsNoBackupOfItself(const ClusterInfo& cluster, const Place& interrupted) const;
  absl::Status CheckFits(const ClusterInfo& cluster, Client& client);
  absl::Status Verify(const ClusterInfo& cluster);
  absl::Status Write(const ClusterInfo& cluster, Client& client);
  absl::Status Explained(const absl::Status& status) const;
  bool HasAllEntries() const;
  void Warn() const;
  RestoreWriter::Mode ChooseMode(const ClusterInfo& cluster) const;
  Generation with_catalog() const;

  ObjectStore& store_;
  const RestoreOptions& options_;
  History history_;
  std::unique_ptr<Lease> lease_;  // nullptr: the repository takes no writes
  Manifest manifest_;
  std::optional<SavedTable> table_;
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
  absl::StatusOr<Client> client = Client::Connect(options_.cluster.OfClient());
  absl::Status status = client.ok() ? CheckFits(*cluster, *client) : client.status();
  if (status.ok()) status = Write(*cluster, *client);
  if (!status.ok()) return Explained(status);
  result_.generation = manifest_.generation;
  result_.keys = place_->keys;
  result_.written = std::min(place_->written, place_->keys - place_->kept);  // some were written twice
  result_.kept = place_->kept;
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
      return SavedTable::MayUse(selection.table, each.name);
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
  lease_ = Lease::Take(store_, generation.manifest).value_or(nullptr);
  manifest_ = Manifest::Begin(store_, generation);
  SelectKeyspaces(selection, manifest_.generation);
  result_.skipped.clear();
  absl::StatusOr<Manifest> manifest =
      Manifest::Open(store_, manifest_.generation, on_damage_, options_.progress);
  if (!manifest.ok()) return manifest.status();
  manifest_ = *std::move(manifest);
  if (selection.table.empty()) return true;
  absl::StatusOr<std::optional<SavedTable>> table = SavedTable::Find(
      manifest_, selection.table, selection.as.empty() ? selection.table : selection.as, on_damage_);
  if (!table.ok()) return table.status();
  table_ = *std::move(table);
  if (table_) table_->SelectKeyspaces(manifest_.generation);
  if (!table_ && !result_.skipped.empty()) return absl::DataLossError(result_.skipped.front().why);
  return table_.has_value();
}

Generation Restoring::with_catalog() const {
  Generation generation = manifest_.generation;
  if (table_) generation.keyspaces.push_back(table_->catalog());
  return generation;
}

absl::Status Restoring::CheckFits(const ClusterInfo& cluster, Client& client) {
  absl::Status status = CheckKeyspaces(with_catalog(), cluster);
  const bool has_tables =
      table_ && std::ranges::count(cluster.keyspaces, table_->catalog().name, &KeyspaceInfo::name) > 0;
  return status.ok() && has_tables ? table_->CheckIsFree(client) : status;
}

// A restore of `orders` is interrupted, and the nightly backup saves half of `orders`. The same command would
// now restore that half, and report success.
absl::Status Restoring::CheckIsNoBackupOfItself(const ClusterInfo& cluster, const Place& interrupted) const {
  const Generation& chosen = manifest_.generation;
  if (options_.selection.generation || options_.selection.at_ms || chosen.cluster_id != cluster.cluster_id)
    return absl::OkStatus();
  for (const Generation& begun : history_.generations) {
    if (begun.number == chosen.number) break;
    if (begun.manifest != interrupted.manifest_id()) continue;
    return absl::FailedPreconditionError("a restore of " + NameOf(begun) + " was interrupted, and " +
                                         NameOf(chosen) + " may hold its unfinished work. Go on with --" +
                                         NameOf(begun) + ", or begin again with --" + NameOf(chosen));
  }
  return absl::OkStatus();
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

bool Restoring::HasAllEntries() const {
  const Generation& generation = manifest_.generation;
  return generation.held && result_.skipped.empty() &&
         std::ranges::all_of(generation.keyspaces, &SavedKeyspace::whole);
}

void Restoring::Warn() const {
  const Generation& generation = manifest_.generation;
  const Selection& selection = options_.selection;
  if (!selection.generation && !selection.at_ms && generation.number != history_.generations.back().number)
    options_.warn("the newest backup with the selected data is " + NameOf(generation) + ", of " +
                  TimeText(generation.made_at_ms));
  // A keyspace or a table that was dropped has often been created again, and is empty in the newest
  // generation.
  const auto is_selected = [&](const std::string& name) {
    return table_ ? SavedTable::MayUse(selection.table, name) : std::ranges::count(selection.only, name) > 0;
  };
  for (const auto& [number, names] : LastCopies(history_.generations)) {
    if (selection.generation || number >= generation.number || std::ranges::none_of(names, is_selected))
      continue;
    options_.warn("this is " + NameOf(generation) +
                  ". An earlier keyspace or table of the same name was dropped or lost; to restore that one, "
                  "use --generation " +
                  std::to_string(number));
  }
  if (table_ && !HasAllEntries())
    options_.warn("the table's indexes refuse queries until a gateway has compared them with the items");
  if (!generation.held && std::ranges::any_of(generation.keyspaces, &SavedKeyspace::linearizable))
    options_.warn(
        NameOf(generation) +
        " is not a point-in-time backup: it may have a write, and lack an earlier one to another key");
  for (const SavedKeyspace& keyspace : generation.keyspaces) {
    if (keyspace.whole) continue;
    options_.warn(NameOf(generation) + " may lack keys of " + keyspace.name +
                  "; an earlier generation may have them");
  }
}

RestoreWriter::Mode Restoring::ChooseMode(const ClusterInfo& cluster) const {
  if (options_.overwrite) return RestoreWriter::Mode::kOverwrite;
  for (const NodeStatus& node : cluster.nodes) {
    if (node.given_up || !Predates(feature::kYieldingRestore, node.version)) continue;
    if (!std::ranges::all_of(manifest_.generation.keyspaces, &SavedKeyspace::linearizable))
      options_.warn("node " + node.id + " runs " + node.version +
                    ", so this restore may replace a write that an application makes at the same moment. " +
                    std::string(feature::kYieldingRestore.advice));
    return RestoreWriter::Mode::kKeepIfSeen;
  }
  return RestoreWriter::Mode::kKeep;
}

absl::Status Restoring::Write(const ClusterInfo& cluster, Client& client) {
  Bookmark bookmark(store_, PlaceName(cluster.cluster_id, IdOfSelection(options_.selection)));
  const absl::StatusOr<std::optional<Place>> loaded = bookmark.Load();
  if (!loaded.ok()) return loaded.status();
  const std::optional<Place>& interrupted = *loaded;
  absl::Status status = interrupted ? CheckIsNoBackupOfItself(cluster, *interrupted) : absl::OkStatus();
  if (status.ok()) status = Verify(cluster);
  if (!status.ok()) return status;
  Warn();
  result_.resumed = interrupted && interrupted->manifest == manifest_.identity &&
                    interrupted->overwrite == options_.overwrite;
  if (result_.resumed && options_.overwrite) {
    options_.warn(
        "resuming an interrupted restore, which overwrites no key a second time. If restored keys have "
        "changed since, run it once more");
  }
  Place place = result_.resumed ? *interrupted : NewPlace(manifest_.identity, options_.overwrite);
  if (!bookmark.Save(place))
    options_.warn(
        "the checkpoint of this restore cannot be saved. If it is interrupted, repeat it with --overwrite");
  if (status = MakeKeyspaces(options_.cluster, with_catalog().keyspaces); !status.ok()) return status;
  MergedRows rows(manifest_, on_damage_);
  const auto show = [&] { options_.progress("writing", rows.rows_read(), totals_.rows); };
  const auto amend = [&](MergedRow& row) {
    if (table_) table_->Unwrap(row);
  };
  status = WriteRows({options_.cluster, client, bookmark, result_.resumed, show, amend, ChooseMode(cluster)},
                     rows, place_.emplace(std::move(place)));
  if (status.ok() && table_) status = table_->Publish(client, HasAllEntries());
  if (status.ok()) bookmark.Remove();
  return status;
}

absl::Status Restoring::Explained(const absl::Status& status) const {
  if (absl::IsDataLoss(status) && manifest_.store != nullptr) {
    const absl::StatusOr<History> now = ReadHistory(store_);
    if (now.ok() && !now->Has(manifest_.generation.number))
      return absl::AbortedError("a prune has removed " + NameOf(manifest_.generation) +
                                " meanwhile; restore another one");
  }
  if (place_) {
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
