// RocksDB, open: its options, its column families and what its statuses mean.
#include "storage/rocks/rocks_open.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <cstdarg>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/options.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/table_properties_collectors.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <utility>

#include "storage/rocks/rocks_manifest.h"
#include "storage/rocks/rocks_memtable.h"
#include "storage/rocks/rocks_order.h"
#include "storage/rocks/rocks_owner.h"
#include "storage/rocks/rocks_preallocation.h"
#include "storage/rocks/rocks_pressure.h"
#include "storage/rocks/rocks_versions.h"

namespace gyre {
namespace {

// The meta table is the column family that RocksDB always has.
const char* FamilyOf(Table table) {
  switch (table) {
    case Table::kRows:
      return "rows";
    case Table::kHints:
      return "hints";
    case Table::kCollect:
      return "collect";
    case Table::kMeta:
      break;
  }
  return rocksdb::kDefaultColumnFamilyName.c_str();
}

// A shard must hold the largest blocks, which are values of some MiB, or filters of files from 0.2.
std::shared_ptr<rocksdb::Cache> BlockCache(size_t bytes) {
  constexpr size_t kShardBytes = 32 << 20;
  const int shard_bits = static_cast<int>(std::bit_width(bytes / kShardBytes)) - 1;
  return rocksdb::NewLRUCache(bytes, std::clamp(shard_bits, 1, 6));
}

rocksdb::BlockBasedTableOptions TableOptions(const RocksOptions& options) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = BlockCache(options.cache_bytes);
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));  // most puts look up a key that is not there
  table.block_size = 4 << 10;
  table.cache_index_and_filter_blocks = true;  // or they would grow with the data, outside of any limit
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  // A file's whole filter takes half a MiB. Once the filters of all files outgrow the cache, every get would
  // read one. In partitions of 4 KiB it reads only those, and the small index of the partitions stays cached.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.pin_top_level_index_and_filter = true;
  table.optimize_filters_for_memory = true;
  return table;
}

// Each level rewrites a byte about half as many times as it is larger than the level above. So the first
// level is as large as all that comes from level 0 at once, and the levels grow by 8.
void SizeLevels(const RocksOptions& options, rocksdb::ColumnFamilyOptions& family) {
  family.level_compaction_dynamic_level_bytes = true;
  family.level0_file_num_compaction_trigger = kFlushesPerCompaction;
  family.max_bytes_for_level_base = kFlushesPerCompaction * options.write_buffer_bytes / 2;
  family.max_bytes_for_level_multiplier = 8;
  family.target_file_size_base = options.file_bytes;
  // RocksDB's own brakes are abrupt, so they lie beyond those of Engine::Backlog::pressure.
  family.level0_slowdown_writes_trigger = kLevel0Refuses + 4;
  family.level0_stop_writes_trigger = kLevel0Refuses + 12;
  family.soft_pending_compaction_bytes_limit = 2 * kPendingBytesRefuse;
  family.hard_pending_compaction_bytes_limit = 3 * kPendingBytesRefuse;
}

// Each file of level 0 brings the next compaction nearer, so one memtable takes all the room.
void TuneForBulkLoad(const RocksOptions& options, rocksdb::ColumnFamilyOptions& family) {
  family.write_buffer_size = options.write_buffer_bytes;
  family.min_write_buffer_number_to_merge = 1;
  family.max_write_buffer_number = 2;
  family.memtable_prefix_bloom_size_ratio = 0;
  family.compression_per_level = {rocksdb::kLZ4Compression};
  family.disable_auto_compactions = true;
}

rocksdb::ColumnFamilyOptions FamilyOptions(const RocksOptions& options) {
  rocksdb::ColumnFamilyOptions family;
  family.comparator = KeyOrder();
  PinFormat(family, TableOptions(options));
  // A put of a new key first looks for it: a filter over the newest rows answers without a search.
  family.memtable_whole_key_filtering = true;
  family.memtable_prefix_bloom_size_ratio = 0.02;
  // What is written goes into a memtable that fits into the processor's caches. Half of the room is filled by
  // such before they are flushed as one SST file; the other half is for what comes meanwhile.
  family.write_buffer_size = options.write_buffer_bytes / (2 * kMemtablesPerFlush);
  family.min_write_buffer_number_to_merge = kMemtablesPerFlush;
  family.max_write_buffer_number = 2 * kMemtablesPerFlush;
  // What was just written is soon merged, and so written again.
  family.compression_per_level = {rocksdb::kNoCompression, rocksdb::kLZ4Compression};
  SizeLevels(options, family);
  family.disable_auto_compactions = !options.auto_compaction;
  // A read steps over every deletion before the first row, as at the head of a queue: an SST file with a long
  // run of them is compacted although its level has room.
  family.table_properties_collector_factories.push_back(
      rocksdb::NewCompactOnDeletionCollectorFactory(/*sliding_window_size=*/8192, /*deletion_trigger=*/4096));
  if (options.bulk_load) TuneForBulkLoad(options, family);
  return family;
}

uint64_t BytesOfFiles(const std::string& path, rocksdb::Env& env, std::string_view extension) {
  std::vector<rocksdb::Env::FileAttributes> files;
  env.GetChildrenFileAttributes(path, &files).PermitUncheckedError();  // a new store has no directory yet
  uint64_t bytes = 0;
  for (const auto& file : files) bytes += file.name.ends_with(extension) ? file.size_bytes : 0;
  return bytes;
}

// While RocksDB replays its logs, each full memtable becomes an SST file. Memtables are small here, so one
// start could add 16 files to level 0, and slow down every read. So a long log is replayed into memtables as
// large as a whole flush. Returns the size that they must have afterwards, or 0 if nothing was changed.
size_t EnlargeForReplay(const std::string& path, rocksdb::Env& env, rocksdb::ColumnFamilyOptions& family) {
  constexpr size_t kMemtableBytesMin = 64 << 10;  // RocksDB's own limit
  const size_t usual = std::max(family.write_buffer_size, kMemtableBytesMin);
  if (BytesOfFiles(path, env, ".log") <= usual) return 0;
  family.arena_block_size = std::min<size_t>(usual / 8, 1 << 20);  // RocksDB's choice for the usual size
  family.write_buffer_size = usual * static_cast<size_t>(family.min_write_buffer_number_to_merge);
  return usual;
}

// RocksDB begins a merge as soon as it has opened, before the governor can postpone it for lack of room.
bool MayLackRoomToMerge(const std::string& path, rocksdb::Env& env,
                        const rocksdb::ColumnFamilyOptions& family) {
  std::error_code unknown;
  const uint64_t free_bytes = std::filesystem::space(path, unknown).available;
  if (unknown || family.disable_auto_compactions || free_bytes / 8 > family.max_bytes_for_level_base)
    return false;
  return free_bytes < BytesOfFiles(path, env, ".sst");
}

// After a full disk RocksDB would wait until some multiple of its buffers is free, perhaps for ever on a
// small disk, and refuse Resume meanwhile. Resume alone ends the refusal of writes, when its caller finds
// that there is space.
class RecoveryIsOurs final : public rocksdb::EventListener {
 public:
  RecoveryIsOurs(std::string path, std::function<void(const absl::Status&)> met_damage)
      : path_(std::move(path)), met_damage_(std::move(met_damage)) {}

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    // What else does not find a file was to make one: then the whole directory is gone.
    const bool merges = reason == rocksdb::BackgroundErrorReason::kCompaction;
    if (met_damage_ && (error->IsCorruption() || (merges && error->IsPathNotFound()))) {
      met_damage_(StatusOf(*error, path_));
    }
    if (merges && Merging::CanDoWithout(*error)) *error = rocksdb::Status::OK();  // writes go on
  }
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status error,
                            bool* auto_recovery) override {
    error.PermitUncheckedError();
    *auto_recovery = false;
  }

 private:
  const std::string path_;
  const std::function<void(const absl::Status&)> met_damage_;
};

// RocksDB's own log would stand on the data's disk, and its second line after that is full aborts the
// process. So its warnings go to our log, and the rest nowhere.
class Warnings final : public rocksdb::Logger {
 public:
  explicit Warnings(std::function<void(const std::string&)> warn)
      : Logger(warn ? rocksdb::WARN_LEVEL : rocksdb::HEADER_LEVEL), warn_(std::move(warn)) {}

  void Logv(const char*, va_list) override {}
  void Logv(const rocksdb::InfoLogLevel level, const char* format, va_list arguments) override {
    if (level < GetInfoLogLevel() || level == rocksdb::HEADER_LEVEL) return;
    // RocksDB 7.8 needs that option (see Compactor::Compact), and newer versions warn at each compaction.
    if (std::strstr(format, "deprecated option `CompactionOptions::compression`") != nullptr) return;
    std::array<char, 1024> line{};
    std::vsnprintf(line.data(), line.size(), format, arguments);
    std::string text = line.data();
    std::ranges::replace(text, '\n', ' ');
    warn_(text);
  }

 private:
  const std::function<void(const std::string&)> warn_;
};

// Writing tables is work for whole cores, and requests would wait behind it for milliseconds each time that
// they need one: beside a stream of 1 MiB values the p99 of small reads was several times as high. It gets a
// tenth of what a request's thread does when both want to run, and all that is left otherwise.
class RequestsFirst final : public rocksdb::EventListener {
 public:
  void OnFlushBegin(rocksdb::DB*, const rocksdb::FlushJobInfo&) override { StepBack(); }
  void OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override { StepBack(); }

 private:
  // These are called on the thread that does the work, and 0 is who calls.
  static void StepBack() { setpriority(PRIO_PROCESS, 0, kBackgroundNice); }
};

// Of RocksDB's texts only the beginning and the end are not a path: the end is what the system says.
bool EndsWith(const std::string& why, int error) { return why.ends_with(std::strerror(error)); }

bool IsLockHeld(const std::string& why) {
  if (why.starts_with("IO error: lock hold by current process")) return true;
  return why.starts_with("IO error: While lock file: ") && (EndsWith(why, EAGAIN) || EndsWith(why, EACCES));
}

// What to do about an error of the system.
std::string AdviceFor(const std::string& why, const std::string& path) {
  const auto is = [&](int error) { return EndsWith(why, error); };
  if (is(EACCES) || is(EPERM)) {
    const std::string foreign = DescribeForeignFile(path);
    if (!foreign.empty()) return foreign + ": give it all files there (chown -R), or start it as their owner";
  }
  if (is(EMFILE) || is(ENFILE))
    return "let this process open more files (ulimit -n, LimitNOFILE of a service)";
  if (is(EROFS)) return "the file system is read-only, perhaps after an error: check it, and mount it again";
  return "check the disk and its file system";
}

std::string HowToGetSpace(const std::string& why, const std::string& path) {
  if (EndsWith(why, EDQUOT)) return "raise the quota, or remove other files that count against it";
  struct statvfs disk = {};
  const bool lacks_inodes = statvfs(path.c_str(), &disk) == 0 && disk.f_files > 0 && disk.f_favail == 0;
  return lacks_inodes ? "it has no free inodes (df -i), so remove other files" : "free some space";
}

rocksdb::DBOptions DatabaseOptions(const std::string& path, const RocksOptions& options) {
  rocksdb::DBOptions db;
  PinFormat(db);
  if (options.env != nullptr) db.env = options.env;
  db.create_if_missing = true;
  db.create_missing_column_families = true;
  db.paranoid_checks = true;
  // A crash tears the end of the log, which is tolerated: nothing there was acknowledged. Damage anywhere
  // else makes Open fail; recovery to a point in time would drop everything behind it in silence.
  db.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  // A synced log that went missing or lost its end is noticed too.
  db.track_and_verify_wals_in_manifest = true;
  // Old logs go to an archive, where ReplayNotes finds them. ClosedLogs keeps it within this size.
  db.WAL_size_limit_MB = std::max<uint64_t>(options.log_bytes_max >> 20, 1);
  db.max_total_wal_size = options.write_buffer_bytes;  // bounds how long opening takes
  db.db_write_buffer_size = options.write_buffer_bytes;
  db.max_background_flushes =
      1;  // before RocksDB 7.9, parallel flushes of many memtables can lose their order
  db.max_background_compactions = options.compaction_threads;
  db.max_subcompactions = static_cast<uint32_t>(options.compaction_threads);
  db.max_open_files = options.open_files;
  db.table_cache_numshardbits = 2;  // its shards must not be so small that a few files fill one
  db.bytes_per_sync = 1 << 20;
  db.delayed_write_rate = 16 << 20;  // RocksDB's default, which it would take from the rate limiter
  db.info_log = std::make_shared<Warnings>(options.warn);
  db.stats_dump_period_sec = 0;
  db.stats_persist_period_sec = 0;
  db.listeners.push_back(std::make_shared<RecoveryIsOurs>(path, options.met_damage));
  db.listeners.push_back(std::make_shared<RequestsFirst>());
  return db;
}

}  // namespace

rocksdb::Options OptionsForFiles() {
  const RocksOptions options = {.cache_bytes = 8 << 20, .auto_compaction = false};
  rocksdb::DBOptions database = DatabaseOptions("", options);
  database.listeners.clear();
  return {database, FamilyOptions(options)};
}

OpenedRocks::~OpenedRocks() {
  pace->Set({});
  if (db) rocksdb::CancelAllBackgroundWork(db.get());  // else the sweeper would finish its compaction
  sweeper.reset();
  blobs->Stop();
  if (merging) merging->Stop();
  if (db) {  // no listener hears of a flush that ends now
    rocksdb::CancelAllBackgroundWork(db.get(), /*wait=*/true);
    synced->Write(*db);
  }
  for (const rocksdb::Snapshot* snapshot : snapshots) db->ReleaseSnapshot(snapshot);
  for (rocksdb::ColumnFamilyHandle* family : families)
    db->DestroyColumnFamilyHandle(family).PermitUncheckedError();
}

absl::StatusOr<std::shared_ptr<OpenedRocks>> OpenRocks(const std::string& path, const RocksOptions& options,
                                                       bool damaged) {
  auto opened = std::make_shared<OpenedRocks>();
  rocksdb::ColumnFamilyOptions family = FamilyOptions(options);
  family.sst_partitioner_factory = opened->fences;
  rocksdb::DBOptions database = DatabaseOptions(path, options);
  opened->env = GuardManifest(*database.env,
                              LimitPreallocation(database.env->GetFileSystem(), family.write_buffer_size));
  database.env = opened->env.get();
  database.rate_limiter = opened->pace;
  if (damaged) {
    family.disable_auto_compactions = true;
    database.create_if_missing = false;
    database.paranoid_checks = false;  // or one table that is missing or cut off would hide all others
    database.wal_recovery_mode = rocksdb::WALRecoveryMode::kSkipAnyCorruptedRecords;
    database.track_and_verify_wals_in_manifest = false;
  }
  const bool postponed = MayLackRoomToMerge(path, *database.env, family);
  if (postponed) family.disable_auto_compactions = true;
  const size_t memtable_bytes = EnlargeForReplay(path, *database.env, family);
  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
  descriptors.reserve(kTables);
  for (int table = 0; table < kTables; ++table)
    descriptors.emplace_back(FamilyOf(static_cast<Table>(table)), family);
  rocksdb::ColumnFamilyOptions& rows = descriptors[static_cast<size_t>(Table::kRows)].options;
  rows.memtable_factory = BTreeMemtables();
  rows.enable_blob_files = options.blob_files;
  rows.min_blob_size = 64 << 10;
  rows.blob_file_size = 4 * options.file_bytes;  // collecting a file needs as much free disk
  opened->merging = std::make_shared<Merging>();
  database.listeners.push_back(opened->merging);
  database.listeners.push_back(opened->blobs);
  database.listeners.push_back(opened->synced);
  if (!damaged) database.env->CreateDirIfMissing(path).PermitUncheckedError();  // or Open warns of it first
  const rocksdb::Status status = OpenDatabase(database, path, descriptors, opened->families, opened->db);
  if (!status.ok()) return StatusOf(status, path);
  rocksdb::DB* const db = opened->db.get();
  opened->synced->Write(*db);
  for (rocksdb::ColumnFamilyHandle* handle : opened->families) {
    if (memtable_bytes == 0) break;
    const auto set = db->SetOptions(handle, {{"write_buffer_size", std::to_string(memtable_bytes)}});
    if (!set.ok()) return StatusOf(set, path);
  }
  if (!damaged) opened->merging->Start(*db, opened->families, postponed);
  if (!damaged) opened->blobs->Start(*db, opened->Family(Table::kRows));
  if (!damaged) opened->sweeper = std::make_unique<Sweeper>(path, *opened, options.auto_compaction);
  return opened;
}

// RocksDB reports an exceeded quota as an ordinary I/O error, and keeps no errno.
bool LacksSpace(const rocksdb::Status& status) {
  return status.IsNoSpace() || status.subcode() == rocksdb::Status::SubCode::kSpaceLimit ||
         (status.IsIOError() && EndsWith(status.ToString(), EDQUOT));
}

absl::Status StatusOf(const rocksdb::Status& status, const std::string& path) {
  if (status.ok()) return absl::OkStatus();
  if (status.IsNotFound()) return absl::NotFoundError("no such entry in " + path);
  const std::string why = status.ToString();
  if (status.IsCorruption() ||
      status.IsPathNotFound()) {  // a file of it that is missing is no passing trouble
    return absl::DataLossError("the store in " + path + " is damaged: " + why +
                               "; its unreadable rows have to come from other replicas");
  }
  if (LacksSpace(status))
    return absl::ResourceExhaustedError("the disk of " + path + " is full: " + why + "; " +
                                        HowToGetSpace(why, path));
  if (IsLockHeld(why)) {
    return absl::UnavailableError("the data directory " + path + " is in use by another process: " + why +
                                  "; stop that process, or choose another directory");
  }
  return absl::UnavailableError("the disk of " + path + " reports an error: " + why + "; " +
                                AdviceFor(why, path));
}

}  // namespace gyre
