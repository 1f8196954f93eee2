// The engine on RocksDB: a column family for each table, notes as log data of the write-ahead log.
#include "storage/rocks/rocks_engine.h"

#include <absl/synchronization/mutex.h>
#include <algorithm>
#include <cassert>
#include <chrono>
#include <filesystem>
#include <memory>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/iostats_context.h>
#include <rocksdb/options.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/transaction_log.h>
#include <rocksdb/write_batch.h>
#include <utility>

#include "storage/rescue/file_check.h"
#include "storage/rocks/rocks_logs.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_place.h"
#include "storage/rocks/rocks_pressure.h"
#include "storage/rocks/rocks_scrub.h"

namespace gyre {
namespace {

// Hands on the notes of one batch.
class NoteReader final : public rocksdb::WriteBatch::Handler {
 public:
  explicit NoteReader(absl::FunctionRef<void(std::string_view note)> visit) : visit_(visit) {}
  void LogData(const rocksdb::Slice& note) override { visit_(ViewOf(note)); }
  rocksdb::Status PutCF(uint32_t, const rocksdb::Slice&, const rocksdb::Slice&) override { return {}; }
  rocksdb::Status DeleteCF(uint32_t, const rocksdb::Slice&) override { return {}; }
  rocksdb::Status DeleteRangeCF(uint32_t, const rocksdb::Slice&, const rocksdb::Slice&) override {
    return {};
  }

 private:
  absl::FunctionRef<void(std::string_view note)> visit_;
};

// Before 9.1, RocksDB answers OK with an empty value where it would have to open an SST file.
std::optional<absl::StatusOr<std::string>> CachedValue(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                                                       std::string_view key) {
  rocksdb::ReadOptions read = ToRead();
  read.read_tier = rocksdb::kBlockCacheTier;
  // RocksDB 7.8 reads a partition of an index in spite of that, but begins no read after a deadline.
  read.deadline = std::chrono::microseconds(1);
  std::string value;
  const rocksdb::Status status = db.Get(read, family, SliceOf(key), &value);
  if (status.IsNotFound()) return absl::NotFoundError("");  // a message would cost more than the look-up
  if (!status.ok() || value.empty()) return std::nullopt;
  return value;
}

// Any method but Resume holds mutex_ shared. Resume may open the database anew, for which it holds it alone.
class Database final : public Engine {
 public:
  Database(std::string path, const RocksOptions& options, std::shared_ptr<OpenedRocks> opened)
      : path_(std::move(path)), options_(options), place_(path_), opened_(std::move(opened)) {}

  absl::StatusOr<std::string> Get(Table table, std::string_view key) override {
    return Fetch(table, key, Blocks::kKeep).value;
  }

  Fetched Fetch(Table table, std::string_view key, Blocks blocks) override {
    const absl::ReaderMutexLock lock(&mutex_);
    if (!opened_) return {Closed()};
    rocksdb::ReadOptions read = ToRead();
    read.fill_cache = blocks == Blocks::kKeep;
    const uint64_t& bytes_read = rocksdb::get_iostats_context()->bytes_read;  // by this thread
    const uint64_t before = bytes_read;
    std::string value;
    const rocksdb::Status status = db().Get(read, Family(table), SliceOf(key), &value);
    if (!status.ok()) return {StatusOf(status, path_), bytes_read != before};
    return {std::move(value), bytes_read != before};
  }

  // Not even for the lock: whoever wants it alone waits for reads from the disk.
  std::optional<absl::StatusOr<std::string>> GetCached(Table table, std::string_view key) override {
    if (!mutex_.ReaderTryLock()) return std::nullopt;
    std::optional<absl::StatusOr<std::string>> value;
    if (opened_) value = CachedValue(db(), Family(table), key);
    mutex_.ReaderUnlock();
    return value;
  }

  absl::Status Apply(std::span<const EngineWrite> writes, Durability durability,
                     std::string_view note) override {
    const absl::ReaderMutexLock lock(&mutex_);
    if (!opened_) return Closed();
    return ApplyNow(writes, durability, note);
  }

  absl::Status Sync() override {
    const absl::ReaderMutexLock lock(&mutex_);
    if (!opened_) return Closed();
    if (absl::Status failure = LogFailure(); !failure.ok()) return failure;
    const absl::Status status = Logged(options_.bulk_load ? FlushAll() : db().SyncWAL());
    return status.ok() ? CheckPlace() : status;
  }

  absl::Status Scan(Table table, const KeyRange& range,
                    absl::FunctionRef<bool(std::string_view key, std::string_view value)> visit) override {
    const absl::ReaderMutexLock lock(&mutex_);
    if (!opened_) return Closed();
    return ScanAt(nullptr, table, range, visit);
  }

  absl::Status ReadRange(
      const KeyRange& range, Direction direction,
      absl::FunctionRef<bool(std::string_view key, std::string_view value)> visit) override {
    const absl::ReaderMutexLock lock(&mutex_);
    if (!opened_) return Closed();
    rocksdb::ReadOptions read = ToRead();
    const rocksdb::Slice begin(range.begin);
    const rocksdb::Slice end(range.end);
    read.iterate_lower_bound = &begin;
    if (!range.end.empty()) read.iterate_upper_bound = &end;
    const std::unique_ptr<rocksdb::Iterator> entry(db().NewIterator(read, Family(Table::kRows)));
    const bool forward = direction == Direction::kForward;
    for (forward ? entry->SeekToFirst() : entry->SeekToLast(); entry->Valid();
         forward ? entry->Next() : entry->Prev()) {
      if (!visit(ViewOf(entry->key()), ViewOf(entry->value()))) break;
    }
    return StatusOf(entry->status(), path_);
  }

  absl::StatusOr<std::unique_ptr<EngineSnapshot>> Snapshot() override {
    const absl::MutexLock lock(&mutex_);
    if (!opened_) return Closed();
    const rocksdb::Snapshot* const snapshot = db().GetSnapshot();
    opened_->snapshots.insert(snapshot);
    return std::make_unique<Moment>(*this, opening_, snapshot);
  }

  // First the files that hold nothing else. What was hidden below one that goes is still to be erased.
  absl::StatusOr<bool> EraseSome(Table table, KeyRange& range) override {
    constexpr size_t kErasedMax = 4096;
    constexpr uint64_t kReadBytesMax = 16 << 20;
    const absl::ReaderMutexLock lock(&mutex_);
    if (!opened_) return Closed();
    if (!range.end.empty() && range.end <= range.begin) return true;
    const rocksdb::Slice first(range.begin);
    const rocksdb::Slice behind(range.end);
    // Nobody would count the blobs of such a file as garbage.
    const bool blobs = table == Table::kRows && opened_->blobs->running();
    const rocksdb::Status status =
        blobs ? rocksdb::Status()
              : rocksdb::DeleteFilesInRange(&db(), Family(table), &first,
                                            range.end.empty() ? nullptr : &behind, /*include_end=*/false);
    if (!status.ok()) return StatusOf(status, path_);
    std::vector<EngineWrite> erased;
    uint64_t bytes = 0;
    const auto has_room = [&] { return erased.size() < kErasedMax && bytes < kReadBytesMax; };
    const absl::Status scanned =
        ScanAt(nullptr, table, range, [&](std::string_view key, std::string_view value) {
          erased.push_back({table, std::string(key), nullptr, key.size() + value.size()});
          bytes += value.size();
          return has_room();
        });
    if (!scanned.ok()) return scanned;
    if (erased.empty()) return true;
    if (opened_->sweeper && !opened_->sweeper->HasRoomToErase()) return false;
    if (absl::Status applied = ApplyNow(erased, Durability::kDisk, {}); !applied.ok()) return applied;
    range.begin = erased.back().key + '\0';
    if (blobs) opened_->blobs->Erased(bytes);
    return has_room();
  }

  uint64_t LastSequence() const override {
    const absl::ReaderMutexLock lock(&mutex_);
    return opened_ ? db().GetLatestSequenceNumber() : 0;
  }

  absl::Status ReplayNotes(uint64_t sequence, absl::FunctionRef<void(std::string_view note)> visit) override {
    const absl::ReaderMutexLock lock(&mutex_);
    if (!opened_) return Closed();
    const uint64_t last = db().GetLatestSequenceNumber();
    if (sequence == last) return absl::OkStatus();
    // A batch is numbered by its first entry, and takes as many numbers as it has entries.
    uint64_t next = sequence + 1;
    std::unique_ptr<rocksdb::TransactionLogIterator> log;
    rocksdb::Status status = db().GetUpdatesSince(next, &log);
    NoteReader reader(visit);
    for (; status.ok() && next <= last && log->Valid(); log->Next()) {
      const rocksdb::BatchResult batch = log->GetBatch();
      const uint64_t behind = batch.sequence + batch.writeBatchPtr->Count();
      if (batch.sequence > next) break;
      if (behind <= next) continue;
      next = behind;
      status = batch.writeBatchPtr->Iterate(&reader);
    }
    if (status.ok() && next > last) return absl::OkStatus();
    if (status.ok() && log != nullptr) status = log->status();
    return absl::DataLossError("the log of " + path_ + " is incomplete from batch " +
                               std::to_string(sequence) + " to " + std::to_string(last) +
                               " (it ends before " + std::to_string(next) + ": " + status.ToString() +
                               "); the Merkle hashes must be recomputed from the rows");
  }

  uint64_t LogPlace() override {
    const absl::ReaderMutexLock lock(&mutex_);
    return opened_ ? ClosedLogs::NumberInUse(db()) : 0;
  }
  void ForgetLogBefore(uint64_t place) override { closed_logs_.ForgetBefore(place); }

  void Tidy(const Space& space) override {
    const absl::ReaderMutexLock lock(&mutex_);
    if (!opened_ || !opened_->sweeper) return;
    closed_logs_.Prune(db());
    opened_->sweeper->Tidy(space, /*may_flush=*/LogFailure().ok());
  }

  void StartCompaction() override {
    const absl::ReaderMutexLock lock(&mutex_);
    if (opened_ && opened_->sweeper) opened_->sweeper->CompactAll();
  }
  absl::StatusOr<bool> CompactionEnded() override {
    const absl::ReaderMutexLock lock(&mutex_);
    if (!opened_ || !opened_->sweeper) return Closed();
    if (absl::Status failure = LogFailure(); !failure.ok()) return failure;
    return opened_->sweeper->CompactedAll();
  }

  absl::StatusOr<std::vector<File>> ListFiles() override {
    const absl::ReaderMutexLock lock(&mutex_);
    if (!opened_) return Closed();
    return FilesInUse(db());
  }

  Size EstimateSize() override {
    const absl::ReaderMutexLock lock(&mutex_);
    return opened_ ? SizeOf(*opened_) : Size();
  }

  Backlog WriteBacklog() override {
    const absl::ReaderMutexLock lock(&mutex_);
    return opened_ ? BacklogOf(*opened_) : Backlog();
  }

  // After a failed write RocksDB may go on with the log that failed, and aborts the process at the next write
  // to it: its Resume changes the log only if it finds something to flush. A new start reads what the log
  // holds, and begins another one.
  absl::Status Resume() override {
    const absl::MutexLock lock(&mutex_);
    if (absl::Status status = CheckPlace(); !status.ok()) return status;
    if (opened_ && LogFailure().ok()) return StatusOf(db().Resume(), path_);
    if (absl::Status status = CheckDiskToOpen(); !status.ok()) return status;
    opened_.reset();
    ++opening_;
    if (absl::Status status = CheckManifest(path_); !status.ok()) return status;
    absl::StatusOr<std::shared_ptr<OpenedRocks>> opened = OpenRocks(path_, options_);
    if (!opened.ok()) return opened.status();
    opened_ = *std::move(opened);
    absl::MutexLock failure_lock(&failure_mutex_);
    log_failure_ = absl::OkStatus();
    return absl::OkStatus();
  }

  absl::Status CheckPlace() override {
    absl::Status status = place_.Check();
    if (status.ok()) return status;
    const absl::MutexLock lock(&failure_mutex_);
    return log_failure_ = std::move(status);
  }

 private:
  class Moment final : public EngineSnapshot {
   public:
    Moment(Database& database, uint64_t opening, const rocksdb::Snapshot* snapshot)
        : database_(database), opening_(opening), snapshot_(snapshot) {}
    ~Moment() override {
      const absl::MutexLock lock(&database_.mutex_);
      if (!Held()) return;
      database_.opened_->snapshots.erase(snapshot_);
      database_.db().ReleaseSnapshot(snapshot_);
    }

    absl::StatusOr<std::string> Get(Table table, std::string_view key) override {
      const absl::ReaderMutexLock lock(&database_.mutex_);
      if (!Held()) return LetGo();
      rocksdb::ReadOptions read = ToRead();
      read.snapshot = snapshot_;
      rocksdb::PinnableSlice value;
      const rocksdb::Status status = database_.db().Get(read, database_.Family(table), SliceOf(key), &value);
      if (!status.ok()) return StatusOf(status, database_.path_);
      return value.ToString();
    }

    absl::Status Scan(Table table, const KeyRange& range,
                      absl::FunctionRef<bool(std::string_view key, std::string_view value)> visit) override {
      const absl::ReaderMutexLock lock(&database_.mutex_);
      if (!Held()) return LetGo();
      return database_.ScanAt(snapshot_, table, range, visit);
    }

   private:
    bool Held() const ABSL_SHARED_LOCKS_REQUIRED(database_.mutex_) {
      return opening_ == database_.opening_ && database_.opened_ != nullptr;
    }
    absl::Status LetGo() const {
      return absl::AbortedError(
          "the store in " + database_.path_ +
          " was reopened after its disk was full, so the snapshot that was being read is gone; begin again");
    }

    Database& database_;
    const uint64_t opening_;
    const rocksdb::Snapshot* const snapshot_;
  };

  absl::Status ApplyNow(std::span<const EngineWrite> writes, Durability durability, std::string_view note)
      ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    assert(!writes.empty());
    constexpr size_t kOverhead = 64;  // of one write, and of the batch
    size_t bytes = kOverhead + note.size();
    for (const EngineWrite& write : writes) {
      bytes += kOverhead + write.key.size() + (write.value ? write.value->size() : 0);
    }
    rocksdb::WriteBatch batch(bytes);
    rocksdb::Status status;
    for (const EngineWrite& write : writes) {
      if (!status.ok()) break;
      status = write.value ? batch.Put(Family(write.table), write.key, *write.value)
                           : batch.Delete(Family(write.table), write.key);
    }
    if (status.ok() && !note.empty()) status = batch.PutLogData(SliceOf(note));
    if (!status.ok()) return StatusOf(status, path_);
    absl::Status written = Write(batch, durability);
    if (written.ok() && opened_->sweeper) opened_->sweeper->Applied(writes);
    return written;
  }

  // `snapshot`: nullptr for now.
  absl::Status ScanAt(const rocksdb::Snapshot* snapshot, Table table, const KeyRange& range,
                      absl::FunctionRef<bool(std::string_view key, std::string_view value)> visit)
      ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    rocksdb::ReadOptions read = ToRead();
    read.snapshot = snapshot;
    read.fill_cache = false;  // scans are background work: they must not drive out what clients read
    const rocksdb::Slice end(range.end);
    if (!range.end.empty()) read.iterate_upper_bound = &end;
    const std::unique_ptr<rocksdb::Iterator> entry(db().NewIterator(read, Family(table)));
    uint64_t bytes = 0;
    for (entry->Seek(range.begin); entry->Valid(); entry->Next()) {
      const std::string_view key = ViewOf(entry->key());
      const std::string_view value = ViewOf(entry->value());
      bytes += key.size() + value.size();
      if (!visit(key, value)) break;
    }
    if (opened_->sweeper) opened_->sweeper->Scanned(bytes);
    return StatusOf(entry->status(), path_);
  }

  rocksdb::ColumnFamilyHandle* Family(Table table) const ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    return opened_->Family(table);
  }

  rocksdb::DB& db() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return *opened_->db; }

  absl::Status Closed() const {
    return absl::UnavailableError("the store in " + path_ +
                                  " could not be opened again after its disk had refused a write");
  }

  // To open writes what memory holds to the disk: while that cannot succeed, the database stays open for
  // reads.
  absl::Status CheckDiskToOpen() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    uint64_t needed = 4 << 20;
    for (size_t table = 0; opened_ && table < opened_->families.size(); ++table) {
      uint64_t bytes = 0;
      if (db().GetIntProperty(opened_->families[table], rocksdb::DB::Properties::kCurSizeAllMemTables,
                              &bytes)) {
        needed += bytes;
      }
    }
    std::error_code error;
    const std::filesystem::space_info space = std::filesystem::space(path_, error);
    if (error || space.available >= needed) return CheckDiskTakesFiles();
    return absl::ResourceExhaustedError("the disk of " + path_ + " is full: it has " +
                                        std::to_string(space.available >> 20) +
                                        " MiB free, and writes need " + std::to_string((needed >> 20) + 1) +
                                        " MiB to go on; free some space");
  }

  // RocksDB deletes what is left over under this name.
  absl::Status CheckDiskTakesFiles() const {
    rocksdb::Env* const env = options_.env != nullptr ? options_.env : rocksdb::Env::Default();
    const std::string name = path_ + "/000000.dbtmp";
    std::unique_ptr<rocksdb::WritableFile> file;
    rocksdb::Status status = env->NewWritableFile(name, &file, {});
    if (status.ok()) status = file->Append("taken");
    if (status.ok()) status = file->Sync();
    if (file != nullptr) file->Close().PermitUncheckedError();
    env->DeleteFile(name).PermitUncheckedError();
    return StatusOf(status, path_);
  }

  absl::Status Write(rocksdb::WriteBatch& batch, Durability durability) ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    if (absl::Status failure = LogFailure(); !failure.ok()) return failure;
    rocksdb::WriteOptions write;
    write.disableWAL = options_.bulk_load;
    write.sync = durability == Durability::kDisk && !write.disableWAL;
    absl::Status status = Logged(db().Write(write, &batch));
    if (status.ok() && durability == Durability::kDisk && write.disableWAL) status = Logged(FlushAll());
    closed_logs_.Written(db(), batch.GetDataSize(), durability);
    return status.ok() ? CheckPlace() : status;
  }

  rocksdb::Status FlushAll() ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    rocksdb::FlushOptions flush;
    flush.allow_write_stall = true;  // or it could wait for a compaction that never comes
    return db().Flush(flush, opened_->families);
  }

  // What became of a write to the log, or of a sync of it. After the first failure the log is left alone
  // until Resume: what of it is durable is not known, and RocksDB aborts the process at the next call.
  absl::Status Logged(const rocksdb::Status& status) {
    if (status.ok()) return absl::OkStatus();
    const absl::Status there = place_.Check();
    absl::MutexLock lock(&failure_mutex_);
    if (log_failure_.ok()) log_failure_ = there.ok() ? StatusOf(status, path_) : there;
    return log_failure_;
  }
  absl::Status LogFailure() const {
    absl::MutexLock lock(&failure_mutex_);
    return log_failure_;
  }

  const std::string path_;
  const RocksOptions options_;
  const StorePlace place_;
  mutable absl::Mutex mutex_;
  std::shared_ptr<OpenedRocks> opened_ ABSL_GUARDED_BY(mutex_);  // null: it could not be opened again
  uint64_t opening_ ABSL_GUARDED_BY(mutex_) = 0;                 // counts them: snapshots die with theirs
  mutable absl::Mutex failure_mutex_;
  absl::Status log_failure_ ABSL_GUARDED_BY(failure_mutex_);  // the first since Resume; OK: none
  ClosedLogs closed_logs_{options_.log_bytes_max};
};

}  // namespace

std::unique_ptr<Engine> MakeRocksEngine(std::string path, const RocksOptions& options,
                                        std::shared_ptr<OpenedRocks> opened) {
  return std::make_unique<Database>(std::move(path), options, std::move(opened));
}

absl::StatusOr<std::unique_ptr<Engine>> RocksEngine::Open(const std::string& path,
                                                          const RocksOptions& options) {
  if (absl::Status status = CheckFiles(path); !status.ok()) return status;
  absl::StatusOr<std::shared_ptr<OpenedRocks>> opened = OpenRocks(path, options);
  if (!opened.ok()) return opened.status();
  return MakeRocksEngine(path, options, *std::move(opened));
}

}  // namespace gyre
