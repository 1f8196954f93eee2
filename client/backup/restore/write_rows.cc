// Gives each version a write id that all attempts of the restore agree on.
#include "client/backup/restore/write_rows.h"

#include <algorithm>
#include <random>

#include "client/backup/format/chunk_content.h"
#include "client/backup/restore/restore_writer.h"
#include "client/backup/restore/vacancy.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

// The place is saved after so many keys as it says (Place::ahead). A save waits for all puts in flight, so
// that number doubles each time, up to this.
constexpr uint64_t kKeysPerSaveMax = 1 << 18;
constexpr uint64_t kShowAfterKeys = 1024;
constexpr size_t kIdBytes = 16;

std::string DrawId() {
  std::random_device random;
  std::string id;
  while (id.size() < kIdBytes) id.push_back(static_cast<char>(random()));
  return id;
}

RestoreWriter::Key KeyOf(const MergedRow& row, const std::vector<const gyre::Version*>& versions,
                         const std::string& attempt) {
  RestoreWriter::Key key = {.keyspace = row.keyspace->name, .key = row.key, .versions = {}};
  if (row.keyspace->linearizable()) key.linearizable_version = versions.front()->dot.counter.bits();
  for (const gyre::Version* version : versions) {
    const std::string id = Sha256(attempt + ToString(version->dot) + row.row_key);
    key.versions.push_back(
        {.bytes = version->value, .expires_at_ms = version->expires_ms, .write_id = id.substr(0, kIdBytes)});
  }
  return key;
}

// nullopt: the row has nothing to restore. A value that had expired before the backup is no part of it, even
// if the nodes had yet to erase it.
std::optional<RestoreWriter::Key> KeyToRestore(const RowsTarget& target, MergedRow& row,
                                               const std::string& attempt,
                                               std::map<std::string, uint64_t>& expired) {
  const Selection& selection = target.options.selection;
  if (!row.key.starts_with(selection.prefix)) return std::nullopt;
  const TableRows::Rule rule = target.tables.Amend(row);
  const bool drops_expiry = selection.no_expiry || rule.drops_expiry;
  const uint64_t now_ms = target.clock.NowMs();
  const uint64_t then_ms = std::min(target.made_at_ms, now_ms);
  const std::vector<const gyre::Version*> versions =
      VisibleVersions(row.record, drops_expiry ? then_ms : now_ms);
  if (versions.empty()) {
    if (!VisibleVersions(row.record, then_ms).empty()) ++expired[row.keyspace->name];
    return std::nullopt;
  }
  RestoreWriter::Key key = KeyOf(row, versions, attempt);
  if (drops_expiry) {
    for (RestoreWriter::Version& version : key.versions) version.expires_at_ms = 0;
    // An index entry must not expire before its item. Its value never changes, so this undoes no write.
    key.overwrite = rule.kind == TableRows::Kind::kEntries && versions.front()->expires_ms != 0;
  }
  if (rule.kind == TableRows::Kind::kItems) key.interpret = InterpretLiveItem;
  return key;
}

}  // namespace

Place NewPlace(const std::string& manifest, bool overwrite) {
  return {.manifest = manifest, .overwrite = overwrite, .restore = DrawId()};
}

absl::StatusOr<CountsByKeyspace> WriteRows(const RowsTarget& target, MergedRows& rows, Place& place) {
  const RestoreOptions& options = target.options;
  const Place before = place;
  // For keys that an earlier attempt wrote. Where one is gone since, that write was superseded, and stays
  // dead.
  const std::string this_attempt = DrawId();
  const absl::StatusOr<std::vector<KeyspaceInfo>> keyspaces = options.cluster.Admin().Keyspaces();
  if (!keyspaces.ok()) return keyspaces.status();
  Vacancy vacancy(target.client);
  RestoreWriter writer(target.client, target.mode, MakePageSender(options.cluster.OfClient()), options.wait,
                       options.dry_run);
  const auto drain = [&] {
    absl::Status status = writer.Drain();
    place.kept = before.kept + writer.newly_kept();
    place.written = place.keys - place.kept;
    // After a failure, some keys are neither written nor kept.
    if (!status.ok()) place.written = std::min(place.written, before.written + writer.counts().written);
    return status;
  };
  std::map<std::string, uint64_t> expired;
  MergedRow row;
  for (uint64_t seen = 0, unsaved = 0;;) {
    const absl::StatusOr<bool> more = rows.Next(row);
    if (!more.ok()) return more.status();
    if (!*more) break;
    if (++seen % kShowAfterKeys == 0) target.show();
    const bool done = row.row_key <= before.row_key;
    std::optional<RestoreWriter::Key> key =
        KeyToRestore(target, row, done ? this_attempt : place.restore, expired);
    if (!key) continue;
    key->done = done;
    key->begun = !done && target.resumed && place.keys - before.keys < before.ahead;
    const auto there = std::ranges::find(*keyspaces, key->keyspace, &KeyspaceInfo::name);
    // A linearizable value that a scan does not show may still be decided.
    if (there != keyspaces->end() && key->linearizable_version == 0)
      key->absent =
          vacancy.ContextIfAbsent(key->keyspace, there->id, PositionOf(row.row_key).token, key->key);
    if (there == keyspaces->end() && options.dry_run) key->absent.emplace();
    if (!writer.Write(*std::move(key))) break;
    if (done) continue;
    ++place.keys;
    if (options.dry_run || ++unsaved < place.ahead) continue;
    if (absl::Status status = drain(); !status.ok()) return status;
    place.ahead = std::min(2 * std::exchange(unsaved, 0), kKeysPerSaveMax);
    place.row_key = row.row_key;
    target.bookmark.Save(place);
  }
  if (absl::Status status = drain(); !status.ok()) return status;
  CountsByKeyspace counts = writer.counts_by_keyspace();
  for (const auto& [keyspace, keys] : expired) counts[keyspace].expired = keys;
  return counts;
}

}  // namespace gyre::backup
