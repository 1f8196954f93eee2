// A backup of this node.
#include "server/rpc/admin/backup_session.h"

#include <absl/synchronization/notification.h>
#include <absl/time/time.h>
#include <algorithm>
#include <optional>
#include <spdlog/spdlog.h>
#include <utility>

#include "ring/replication.h"
#include "server/core/base/headroom.h"
#include "server/lane/thread_name.h"
#include "server/rpc/base/convert_control.h"
#include "server/rpc/base/status.h"
#include "storage/format/backup_chunk.h"
#include "storage/format/meta_codec.h"
#include "storage/format/row_key.h"
#include "storage/format/sha256.h"

namespace gyre {
namespace {

// For the sums of a moment. The thread that has them may be held up by a disk that takes no writes, of which
// a backup is wanted all the more.
constexpr absl::Duration kSumsWithin = absl::Seconds(2);

}  // namespace

BackupSession::BackupSession(Backend& backend, std::atomic<bool>& under_way, AuditRecord caller)
    : backend_(backend), under_way_(under_way), caller_(std::move(caller)) {
  StartRead(&incoming_);
}

// The first request is the thread's, for it may have to wait. Then requests are read to their end, whatever
// it is; and the thread, which waits for that, answers them and finishes.
void BackupSession::OnReadDone(bool ok) {
  if (!std::exchange(begun_, true)) {
    thread_ = std::thread([this, ok] { Run(ok); });
    return;
  }
  const absl::Status status = ok ? Take(incoming_) : absl::OkStatus();
  if (ok && status.ok()) return StartRead(&incoming_);
  absl::MutexLock lock(&mutex_);
  requests_ = status;
}

absl::Status BackupSession::Take(const v1::BackupRequest& request) {
  if (request.has_begin()) return absl::InvalidArgumentError("begin must come once");
  if (request.has_known()) return AddKnown(request.known());
  if (request.has_marked()) {
    for (const v1::BackupMark& mark : request.marked().marks()) marks_.Add(mark);
    return absl::OkStatus();
  }
  if (!request.has_go_on())
    return absl::InvalidArgumentError("a request says neither begin nor go_on nor known nor marked");
  const bool held = hold_->Release();
  absl::MutexLock lock(&mutex_);
  held_ = held;
  return absl::OkStatus();
}

// Does nothing if the requests end without one.
absl::Status BackupSession::AnswerGoOn() {
  std::optional<bool> held;
  {
    absl::MutexLock lock(&mutex_);
    mutex_.Await(absl::Condition(
        +[](BackupSession* self)
             ABSL_EXCLUSIVE_LOCKS_REQUIRED(self->mutex_) { return self->held_ || self->requests_; },
        this));
    held = held_;
  }
  if (!held || !WaitToWrite()) return absl::OkStatus();
  outgoing_.set_held(*held);
  return Send();
}

absl::Status BackupSession::AwaitRequests() {
  StartRead(&incoming_);
  const absl::Status answered = AnswerGoOn();
  absl::MutexLock lock(&mutex_);
  mutex_.Await(absl::Condition(
      +[](BackupSession* self)
           ABSL_EXCLUSIVE_LOCKS_REQUIRED(self->mutex_) { return self->requests_.has_value(); },
      this));
  return answered.ok() ? *requests_ : answered;
}

absl::Status BackupSession::Begin(const v1::BackupRequest::Begin& begin) {
  if (!IsChunkRows(begin.chunk_rows())) {
    return absl::InvalidArgumentError("chunk_rows is " + std::to_string(begin.chunk_rows()) +
                                      "; it must be a power of two from 16 to 16,384");
  }
  const Layouts before = backend_.state.layouts();
  if (before.view == nullptr) return NotFormed();
  if (under_way_.exchange(true)) {
    return absl::ResourceExhaustedError(
        "another backup of this node is under way; try again when it is over");
  }
  mine_ = true;
  if (!begin.hold()) hold_->Release();
  if (absl::Status status = TakeMoment(); !status.ok()) return status;
  chunk_rows_ = begin.chunk_rows();
  // The snapshot may lack rows of a keyspace that was dropped meanwhile.
  const Layouts after = backend_.state.layouts();
  view_ = after.view;
  v1::BackupHead& head = *outgoing_.mutable_head();
  head.set_node(ToString(backend_.self));
  head.set_cluster_id(view_->layout.cluster_id);
  head.set_layout_epoch(view_->layout.epoch);
  head.set_holds(begin.hold());
  for (const KeyspaceSpec& keyspace : view_->layout.keyspaces) FromKeyspace(keyspace, *head.add_keyspaces());
  // What the cut proves about a row that is not there holds of all that this node has as a replica: not while
  // it fills, nor while it fetches what a layout gives it.
  const absl::StatusOr<std::string> cuts = snapshot_->Get(Table::kMeta, kMetaStableCut);
  const absl::StatusOr<CutMarks> marks = cuts.ok() ? DecodeCutMarks(*cuts) : cuts.status();
  const bool full = absl::IsNotFound(snapshot_->Get(Table::kMeta, kMetaFilling).status());
  head.set_filling(!full);
  if (marks.ok() && full && !before.moving() && !after.moving() && after.view == before.view) {
    head.set_stable_cut(marks->cut.bits());
    const absl::StatusOr<std::string> stored = snapshot_->Get(Table::kMeta, kMetaCutOfAll);
    const CutMarks of_all = stored.ok() ? DecodeCutOfAll(*stored).value_or(CutMarks{}) : CutMarks{};
    head.set_cut_of_all(of_all.all.bits());
    FillComplete(*view_, head);
  }
  absl::MutexLock lock(&mutex_);
  writing_ = true;
  StartWrite(&outgoing_);
  return absl::OkStatus();
}

// Rows and sums change together on the store's thread only: there they are of one moment.
absl::Status BackupSession::TakeMoment() {
  struct Moment {
    absl::StatusOr<std::unique_ptr<EngineSnapshot>> snapshot = nullptr;
    std::optional<MomentSums> sums;
    absl::Notification taken;
  };
  const auto moment = std::make_shared<Moment>();
  const auto take = [moment, hold = hold_](Store& store) {
    moment->snapshot = store.engine().Snapshot();
    moment->sums.emplace(store);
    moment->taken.Notify();
    hold->Wait();
  };
  const bool has_sums =
      backend_.disk.Start(take) && moment->taken.WaitForNotificationWithTimeout(kSumsWithin);
  if (has_sums) sums_ = std::move(moment->sums);
  if (!has_sums) hold_->Release();
  absl::StatusOr<std::unique_ptr<EngineSnapshot>> snapshot =
      has_sums ? std::move(moment->snapshot) : backend_.disk.Snapshot();
  if (!snapshot.ok()) return snapshot.status();
  snapshot_ = *std::move(snapshot);
  return absl::OkStatus();
}

void BackupSession::FillComplete(const View& view, v1::BackupHead& head) const {
  for (const KeyspaceSpec& keyspace : view.layout.keyspaces) {
    for (const ReplicaRange& range : view.ReplicationOf(keyspace).RangesOf(backend_.self)) {
      v1::BackupRange& complete = *head.add_complete();
      complete.set_keyspace(keyspace.id);
      complete.set_begin(range.begin.value);
      complete.set_end(range.end.value);
    }
  }
}

absl::Status BackupSession::AddKnown(const v1::BackupRequest::Known& known) {
  for (const std::string& sha256 : known.sha256()) {
    if (sha256.size() != kSha256Bytes) return absl::InvalidArgumentError("a SHA-256 must have 32 bytes");
    // Beyond the limit chunks are sent again, which costs time and nothing else.
    if (known_.size() < kKnownMax) known_.insert(sha256);
  }
  return absl::OkStatus();
}

void BackupSession::Run(bool requested) {
  NameThisThread("backup");
  absl::Status status = absl::InvalidArgumentError("begin must come first");
  if (requested && incoming_.has_begin()) status = Begin(incoming_.begin());
  if (status.ok()) status = AwaitRequests();
  hold_->Release();
  if (status.ok()) status = SendRows();
  if (status.ok()) status = SendHints();
  snapshot_.reset();
  if (!WaitToWrite() && status.ok()) status = absl::CancelledError("the caller went away");
  Finish(ToGrpc(status));
}

absl::Status BackupSession::SendRows() {
  for (const KeyspaceSpec& keyspace : view_->layout.keyspaces) {
    backend_.counters.audit.Add({.event = AuditEvent::kBackup,
                                 .caller = caller_.caller,
                                 .address = caller_.address,
                                 .keyspace = keyspace.name});
    BackupReader reader({.snapshot = *snapshot_,
                         .sums = sums_ ? &*sums_ : nullptr,
                         .marks = marks_,
                         .chunk_rows = chunk_rows_},
                        keyspace.id);
    BackupReader::Part part;
    for (;;) {
      const absl::StatusOr<bool> more = reader.Next(part);
      if (!more.ok()) return more.status();
      if (!*more) break;
      if (absl::Status sent = SendPart(part); !sent.ok()) return sent;
    }
  }
  return absl::OkStatus();
}

absl::Status BackupSession::SendPart(BackupReader::Part& part) {
  for (const v1::BackupMismatch& mismatch : part.mismatches) {
    if (absl::Status sent = SendMismatch(mismatch); !sent.ok()) return sent;
  }
  if (part.same) return SendSame(*part.same);
  if (part.rows > 0) return SendChunk(std::move(part.content), part.rows, "", &part.mark);
  if (part.bytes_beside > 0 && !Pace(part.bytes_beside)) return absl::CancelledError("the caller went away");
  return absl::OkStatus();
}

absl::Status BackupSession::SendMismatch(const v1::BackupMismatch& mismatch) {
  if (!std::exchange(logged_mismatch_, true)) {
    spdlog::error(
        "a backup found that the rows of this node do not match their Merkle sums, so it may have lost some; "
        "run gyre node verify");
  }
  if (!WaitToWrite()) return absl::CancelledError("the caller went away");
  *outgoing_.mutable_mismatch() = mismatch;
  return Send();
}

// Those that hold data: an empty one stands for the node's own row.
absl::Status BackupSession::SendHints() {
  KeyRange rest;
  for (bool more = true; more;) {
    ChunkWriter writer(chunk_rows_);
    std::optional<uint64_t> target;
    more = false;
    absl::Status status =
        snapshot_->Scan(Table::kHints, rest, [&](std::string_view key, std::string_view record) {
          uint64_t node = 0;
          std::string_view row_key;
          RowKeyParts parts;
          if (!ParseHintKey(key, node, row_key) || !ParseRowKey(row_key, parts)) return true;
          if (record == *EmptyRecord() || view_->Keyspace(parts.keyspace) == nullptr) return true;
          if ((target && *target != node) || writer.EndsBefore(row_key)) {
            rest.begin = std::string(key);
            more = true;
            return false;
          }
          target = node;
          writer.Add(row_key, record);
          return true;
        });
    if (!status.ok()) return status;
    if (writer.empty()) break;
    const uint64_t rows = writer.rows();
    absl::Status sent = SendChunk(writer.Finish(), rows, ToString(NodeId{*target}), nullptr);
    if (!sent.ok()) return sent;
  }
  return absl::OkStatus();
}

absl::Status BackupSession::SendChunk(std::string content, uint64_t rows, const std::string& hints_for,
                                      const v1::BackupMark* mark) {
  std::string sha256 = Sha256(content);
  if (!Pace(content.size()) || !WaitToWrite()) return absl::CancelledError("the caller went away");
  v1::BackupChunk& chunk = *outgoing_.mutable_chunk();
  chunk.Clear();
  chunk.set_rows(rows);
  chunk.set_bytes(content.size());
  chunk.set_hints_for(hints_for);
  chunk.set_known(known_.contains(sha256));
  chunk.set_sha256(std::move(sha256));
  if (!chunk.known()) chunk.set_content(std::move(content));
  if (mark != nullptr) *chunk.mutable_mark() = *mark;
  return Send();
}

absl::Status BackupSession::SendSame(const BackupMarks::Same& same) {
  if (!WaitToWrite()) return absl::CancelledError("the caller went away");
  outgoing_.mutable_same()->set_first(same.first);
  outgoing_.mutable_same()->set_count(same.count);
  return Send();
}

// What stands in outgoing_. REQUIRES: WaitToWrite returned.
absl::Status BackupSession::Send() {
  absl::MutexLock lock(&mutex_);
  if (ended_) return absl::CancelledError("the caller went away");
  writing_ = true;
  StartWrite(&outgoing_);
  return absl::OkStatus();
}

// Until nothing is being written. False when the caller is gone.
bool BackupSession::WaitToWrite() {
  absl::MutexLock lock(&mutex_);
  mutex_.Await(absl::Condition(
      +[](BackupSession* self) ABSL_EXCLUSIVE_LOCKS_REQUIRED(self->mutex_) { return !self->writing_; },
      this));
  return !ended_;
}

// Waits until so many bytes more are within the rate. False when the caller is gone.
bool BackupSession::Pace(size_t bytes) {
  const Instant now = backend_.clock.Read().steady;
  const Instant at = std::max(next_at_, now);
  next_at_ = at + TimeAtRate(bytes, std::max<uint64_t>(kBytesPerSecondMin,
                                                       backend_.lane_stats.Read().headroom_bytes_per_second));
  backend_.inbox.Push(BulkDone{bytes});
  absl::MutexLock lock(&mutex_);
  return !mutex_.AwaitWithTimeout(
      absl::Condition(
          +[](BackupSession* self) ABSL_EXCLUSIVE_LOCKS_REQUIRED(self->mutex_) { return self->ended_; },
          this),
      absl::FromChrono(at - now));
}

void BackupSession::OnWriteDone(bool ok) {
  absl::MutexLock lock(&mutex_);
  writing_ = false;
  if (!ok) ended_ = true;
}

void BackupSession::OnCancel() {
  absl::MutexLock lock(&mutex_);
  ended_ = true;
}

void BackupSession::OnDone() {
  if (thread_.joinable()) thread_.join();
  if (mine_) under_way_ = false;
  delete this;
}

}  // namespace gyre
