// A backup of this node: the rows of one moment, sent in chunks to who asks. What is as it was at an earlier
// backup is not read.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "proto/admin.grpc.pb.h"
#include "server/rpc/admin/backup_hold.h"
#include "server/rpc/admin/backup_reader.h"
#include "server/rpc/base/backend.h"
#include "storage/store/moment_sums.h"

namespace gyre {

// Reads on a thread of its own, as fast as the caller takes it and clients allow. Deletes itself.
class BackupSession : public grpc::ServerBidiReactor<v1::BackupRequest, v1::BackupReply> {
 public:
  // `under_way` is true from the first request of a session to its end; it outlives the session.
  BackupSession(Backend& backend, std::atomic<bool>& under_way, AuditRecord caller);

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;

 private:
  static constexpr size_t kKnownMax = size_t{1} << 22;
  static constexpr uint64_t kBytesPerSecondMin = 64 << 20;  // above this, as much as clients leave

  absl::Status Take(const v1::BackupRequest& request);
  absl::Status Begin(const v1::BackupRequest::Begin& begin);
  absl::Status TakeMoment();
  absl::Status AddKnown(const v1::BackupRequest::Known& known);
  void FillComplete(const View& view, v1::BackupHead& head) const;

  void Run(bool requested);
  absl::Status AwaitRequests();
  absl::Status AnswerGoOn();
  absl::Status SendRows();
  absl::Status SendPart(BackupReader::Part& part);
  absl::Status SendMismatch(const v1::BackupMismatch& mismatch);
  absl::Status SendHints();
  absl::Status SendChunk(std::string content, uint64_t rows, const std::string& hints_for,
                         const v1::BackupMark* mark);
  absl::Status SendSame(const BackupMarks::Same& same);
  absl::Status Send();
  bool WaitToWrite();
  bool Pace(size_t bytes);

  Backend& backend_;
  std::atomic<bool>& under_way_;
  const AuditRecord caller_;
  bool mine_ = false;  // under_way_ was set by this session
  v1::BackupRequest incoming_;
  v1::BackupReply outgoing_;
  std::unique_ptr<EngineSnapshot> snapshot_;
  std::optional<MomentSums> sums_;  // of that moment; nullopt: not known
  std::shared_ptr<const View> view_;
  uint32_t chunk_rows_ = 0;
  bool logged_mismatch_ = false;
  absl::flat_hash_set<std::string> known_;  // SHA-256
  BackupMarks marks_;
  const std::shared_ptr<BackupHold> hold_ = std::make_shared<BackupHold>();
  bool begun_ = false;  // the thread runs, or ran
  std::thread thread_;
  Instant next_at_ = {};

  absl::Mutex mutex_;
  std::optional<absl::Status> requests_ ABSL_GUARDED_BY(mutex_);  // how they ended
  std::optional<bool> held_ ABSL_GUARDED_BY(mutex_);              // the answer to go_on
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;  // the caller is gone
};

}  // namespace gyre
