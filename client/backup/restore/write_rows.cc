// Gives each version a write id that all attempts of the restore agree on.
#include "client/backup/restore/write_rows.h"

#include <algorithm>
#include <random>

#include "client/admin/cluster_clock.h"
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
  if (row.keyspace->linearizable()) key.linearizable_version = versions.front()->dot.counter;
  for (const gyre::Version* version : versions) {
    const std::string id = Sha256(attempt + ToString(version->dot) + row.row_key);
    key.versions.push_back(
        {.bytes = version->value, .expires_at_ms = version->expires_ms, .write_id = id.substr(0, kIdBytes)});
  }
  return key;
}

}  // namespace

Place NewPlace(const std::string& manifest, bool overwrite) {
  return {.manifest = manifest, .overwrite = overwrite, .restore = DrawId()};
}

absl::Status WriteRows(const RowsTarget& target, MergedRows& rows, Place& place) {
  const Place before = place;
  // For keys that an earlier attempt wrote. Where one is gone since, that write was superseded, and stays
  // dead.
  const std::string this_attempt = DrawId();
  const absl::StatusOr<std::vector<KeyspaceInfo>> keyspaces = target.cluster.Admin().Keyspaces();
  if (!keyspaces.ok()) return keyspaces.status();
  const absl::StatusOr<ClusterClock> clock = ClusterClock::Ask(target.cluster.Admin());
  if (!clock.ok()) return clock.status();
  Vacancy vacancy(target.client);
  RestoreWriter writer(target.client, target.mode, MakePageSender(target.cluster.OfClient()));
  const auto drain = [&] {
    absl::Status status = writer.Drain();
    place.written = before.written + writer.counts().written;
    place.kept = before.kept + writer.counts().kept;
    return status;
  };
  MergedRow row;
  for (uint64_t keys = 0, unsaved = 0;;) {
    const absl::StatusOr<bool> more = rows.Next(row);
    if (!more.ok()) return more.status();
    if (!*more) return drain();
    target.amend(row);
    const std::vector<const gyre::Version*> versions = VisibleVersions(row.record, clock->NowMs());
    if (versions.empty()) continue;
    const bool done = row.row_key <= before.row_key;
    RestoreWriter::Key key = KeyOf(row, versions, done ? this_attempt : place.restore);
    key.done = done;
    key.begun = !done && target.resumed && place.keys - before.keys < before.ahead;
    const auto there = std::ranges::find(*keyspaces, key.keyspace, &KeyspaceInfo::name);
    // A linearizable value that a scan does not show may still be decided.
    if (there != keyspaces->end() && key.linearizable_version == 0)
      key.absent = vacancy.ContextIfAbsent(key.keyspace, there->id, PositionOf(row.row_key).token, key.key);
    if (!writer.Write(std::move(key))) return drain();
    if (++keys % kShowAfterKeys == 0) target.show();
    if (done) continue;
    ++place.keys;
    if (++unsaved < place.ahead) continue;
    if (absl::Status status = drain(); !status.ok()) return status;
    place.ahead = std::min(2 * std::exchange(unsaved, 0), kKeysPerSaveMax);
    place.row_key = row.row_key;
    target.bookmark.Save(place);
  }
}

}  // namespace gyre::backup
