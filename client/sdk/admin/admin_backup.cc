// The backup of one node: a stream that it fills.
#include "client/sdk/admin/admin_backup.h"

#include <utility>

#include "client/sdk/admin/admin_stubs.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

BackupMark MarkOf(v1::BackupMark& wire) {
  return {.keyspace = wire.keyspace(),
          .first = wire.first(),
          .last = wire.last(),
          .next = wire.has_next() ? std::optional(wire.next()) : std::nullopt,
          .sum = std::move(*wire.mutable_sum())};
}

class Stream final : public NodeBackup {
 public:
  Stream(std::unique_ptr<v1::Admin::Stub> stub, uint32_t chunk_rows)
      : stub_(std::move(stub)), stream_(stub_->Backup(&context_)), chunk_rows_(chunk_rows) {}
  ~Stream() override {
    if (ended_) return;
    context_.TryCancel();
    stream_->Finish();
  }

  // The next read tells why a write has failed.
  void Begin(bool hold) override {
    v1::BackupRequest request;
    request.mutable_begin()->set_chunk_rows(chunk_rows_);
    request.mutable_begin()->set_hold(hold);
    stream_->Write(request);
  }

  absl::Status AwaitHead() override {
    v1::BackupReply reply;
    if (!stream_->Read(&reply)) return End();
    if (!reply.has_head()) return absl::InternalError("the node began its backup without a head");
    const v1::BackupHead& head = reply.head();
    holds_ = head.holds();
    head_ = {.node = head.node(),
             .cluster_id = head.cluster_id(),
             .layout_epoch = head.layout_epoch(),
             .stable_cut = head.stable_cut(),
             .keyspaces = {},
             .complete = {}};
    head_.cut_of_all = head.cut_of_all();
    head_.filling = head.filling();
    for (const v1::Keyspace& keyspace : head.keyspaces()) head_.keyspaces.push_back(KeyspaceOf(keyspace));
    for (const v1::BackupRange& range : head.complete()) {
      head_.complete.push_back({.keyspace = range.keyspace(), .begin = range.begin(), .end = range.end()});
    }
    return absl::OkStatus();
  }

  const BackupHead& head() const override { return head_; }

  void GoOn() override {
    v1::BackupRequest request;
    request.mutable_go_on();
    if (holds_) stream_->Write(request);
  }

  bool AwaitHeld() override {
    v1::BackupReply reply;
    return holds_ && stream_->Read(&reply) && reply.held();
  }

  absl::Status SkipKnown(std::span<const std::string> sha256) override {
    v1::BackupRequest request;
    request.mutable_known()->mutable_sha256()->Add(sha256.begin(), sha256.end());
    return stream_->Write(request) ? absl::OkStatus() : End();
  }

  absl::Status SkipUnchanged(std::span<const BackupMark> marks) override {
    if (marks.empty()) return absl::OkStatus();
    marked_ += marks.size();
    v1::BackupRequest request;
    for (const BackupMark& mark : marks) {
      v1::BackupMark& wire = *request.mutable_marked()->add_marks();
      wire.set_keyspace(mark.keyspace);
      wire.set_first(mark.first);
      if (mark.next) wire.set_next(*mark.next);
      wire.set_sum(mark.sum);
    }
    return stream_->Write(request) ? absl::OkStatus() : End();
  }

  absl::StatusOr<bool> Next(BackupChunk& chunk) override {
    if (!std::exchange(asked_, true)) stream_->WritesDone();
    if (same_.count() > 0) {
      chunk = {.unchanged = same_.first()};
      same_.set_first(same_.first() + 1);
      same_.set_count(same_.count() - 1);
      return true;
    }
    v1::BackupReply reply;
    if (!ReadPastMismatches(reply)) {
      if (absl::Status status = End(); !status.ok()) return status;
      return false;
    }
    if (reply.has_same()) {
      same_ = reply.same();
      if (same_.count() == 0 || same_.first() > marked_ || same_.count() > marked_ - same_.first()) {
        return absl::InternalError("the node says that chunks are as they were that it was not told of");
      }
      return Next(chunk);
    }
    if (!reply.has_chunk()) return absl::InternalError("the node sent something else than a chunk");
    v1::BackupChunk& wire = *reply.mutable_chunk();
    chunk = {.sha256 = std::move(*wire.mutable_sha256()),
             .hints_for = std::move(*wire.mutable_hints_for()),
             .content = std::move(*wire.mutable_content()),
             .mark = std::nullopt};
    if (wire.has_mark()) chunk.mark = MarkOf(*wire.mutable_mark());
    return true;
  }

  const std::vector<BackupMismatch>& mismatches() const override { return mismatches_; }
  void Cancel() override { context_.TryCancel(); }

 private:
  bool ReadPastMismatches(v1::BackupReply& reply) {
    while (stream_->Read(&reply)) {
      if (!reply.has_mismatch()) return true;
      const v1::BackupMismatch& mismatch = reply.mismatch();
      mismatches_.push_back({mismatch.keyspace(), mismatch.first(), mismatch.last()});
    }
    return false;
  }

  absl::Status End() {
    if (ended_) return absl::FailedPreconditionError("the backup has ended");
    ended_ = true;
    return StatusOf(stream_->Finish());
  }

  const std::unique_ptr<v1::Admin::Stub> stub_;
  grpc::ClientContext context_;  // without a deadline: a node that falls silent is noticed by its connection
  const std::unique_ptr<grpc::ClientReaderWriter<v1::BackupRequest, v1::BackupReply>> stream_;
  const uint32_t chunk_rows_;
  BackupHead head_;
  bool holds_ = false;
  std::vector<BackupMismatch> mismatches_;
  uint64_t marked_ = 0;  // chunks
  v1::BackupSame same_;  // of these, still to be given
  bool asked_ = false;
  bool ended_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<NodeBackup>> AdminClient::Backup(uint32_t chunk_rows) {
  const auto stubs = Reach();
  if (!stubs.ok()) return stubs.status();
  return std::make_unique<Stream>(std::move((*stubs)->admin), chunk_rows);
}

absl::Status AdminClient::NoteBackup(std::chrono::milliseconds age) {
  v1::NoteBackupRequest request;
  request.set_age_ms(static_cast<uint64_t>(std::max<int64_t>(age.count(), 0)));
  return CallReached(Reach(), &v1::Admin::Stub::NoteBackup, request).status();
}

}  // namespace sdk_v1
}  // namespace gyre
