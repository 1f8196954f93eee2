// The backup of one node: a stream that it fills.
#include "client/admin/admin_backup.h"

#include <algorithm>
#include <map>
#include <utility>

#include "client/admin/admin_stubs.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr size_t kKnownPerMessage = 16'384;
constexpr size_t kMarksPerMessage = 8'192;

BackupMark MarkOf(v1::BackupMark& wire) {
  return {.keyspace = wire.keyspace(),
          .first = wire.first(),
          .last = wire.last(),
          .next = wire.has_next() ? std::optional(wire.next()) : std::nullopt,
          .sum = std::move(*wire.mutable_sum())};
}

class Stream final : public NodeBackup {
 public:
  explicit Stream(std::unique_ptr<v1::Admin::Stub> stub)
      : stub_(std::move(stub)), stream_(stub_->Backup(&context_)) {}
  ~Stream() override {
    if (ended_) return;
    context_.TryCancel();
    stream_->Finish();
  }

  absl::Status Begin(uint32_t chunk_rows) {
    v1::BackupRequest request;
    request.mutable_begin()->set_chunk_rows(chunk_rows);
    request.mutable_begin()->set_takes_mismatches(true);
    v1::BackupReply reply;
    if (!stream_->Write(request) || !stream_->Read(&reply)) return End();
    if (!reply.has_head()) return absl::InternalError("the node began its backup without a head");
    const v1::BackupHead& head = reply.head();
    takes_marks_ = head.takes_marks();
    checks_sums_ = head.checks_sums();
    head_ = {.node = head.node(),
             .cluster_id = head.cluster_id(),
             .layout_epoch = head.layout_epoch(),
             .stable_cut = head.stable_cut(),
             .keyspaces = {},
             .complete = {}};
    if (head.has_cut_of_all()) head_.cut_of_all = head.cut_of_all();
    for (const v1::Keyspace& keyspace : head.keyspaces()) head_.keyspaces.push_back(KeyspaceOf(keyspace));
    for (const v1::BackupRange& range : head.complete()) {
      head_.complete.push_back({.keyspace = range.keyspace(), .begin = range.begin(), .end = range.end()});
    }
    return absl::OkStatus();
  }

  const BackupHead& head() const override { return head_; }

  absl::Status SkipKnown(std::span<const std::string> sha256) override {
    while (!sha256.empty()) {
      const auto some = sha256.first(std::min(sha256.size(), kKnownPerMessage));
      v1::BackupRequest request;
      for (const std::string& hash : some) request.mutable_known()->add_sha256(hash);
      if (!stream_->Write(request)) return End();
      sha256 = sha256.subspan(some.size());
    }
    return absl::OkStatus();
  }

  absl::Status SkipUnchanged(std::vector<BackupChunk> earlier) override {
    if (!takes_marks_) return absl::OkStatus();
    earlier_ = std::move(earlier);
    for (size_t begin = 0; begin < earlier_.size(); begin += kMarksPerMessage) {
      v1::BackupRequest request;
      for (size_t i = begin; i < std::min(earlier_.size(), begin + kMarksPerMessage); ++i) {
        const BackupMark mark = earlier_[i].mark.value_or(BackupMark());
        v1::BackupMark& wire = *request.mutable_marked()->add_marks();
        wire.set_keyspace(mark.keyspace);
        wire.set_first(mark.first);
        if (mark.next) wire.set_next(*mark.next);
        wire.set_sum(mark.sum);
      }
      if (!stream_->Write(request)) return End();
    }
    return absl::OkStatus();
  }

  absl::StatusOr<bool> Next(BackupChunk& chunk) override {
    if (!std::exchange(asked_, true)) stream_->WritesDone();
    if (same_.count() > 0) {
      chunk = std::move(earlier_[same_.first()]);
      chunk.known = true;
      chunk.unread = true;
      chunk.content.clear();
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
      if (same_.count() == 0 || same_.first() > earlier_.size() ||
          same_.count() > earlier_.size() - same_.first()) {
        return absl::InternalError("the node says that chunks are as they were that it was not told of");
      }
      return Next(chunk);
    }
    if (!reply.has_chunk()) return absl::InternalError("the node sent something else than a chunk");
    v1::BackupChunk& wire = *reply.mutable_chunk();
    chunk = {.sha256 = std::move(*wire.mutable_sha256()),
             .rows = wire.rows(),
             .bytes = wire.bytes(),
             .hints_for = std::move(*wire.mutable_hints_for()),
             .known = wire.known(),
             .unread = false,
             .content = std::move(*wire.mutable_content()),
             .mark = std::nullopt};
    if (wire.has_mark()) chunk.mark = MarkOf(*wire.mutable_mark());
    if (chunk.mark && !checks_sums_) chunk.mark->sum.clear();
    return true;
  }

  bool mismatched() const override { return !mismatches_.empty(); }

  bool IsVoid(const BackupMark& mark) const override {
    const auto keyspace = mismatches_.find(mark.keyspace);
    if (keyspace == mismatches_.end()) return false;
    const auto span = keyspace->second.lower_bound(mark.first);
    return span != keyspace->second.end() && span->second <= mark.next.value_or(UINT64_MAX);
  }

 private:
  bool ReadPastMismatches(v1::BackupReply& reply) {
    while (stream_->Read(&reply)) {
      if (!reply.has_mismatch()) return true;
      const v1::BackupMismatch& mismatch = reply.mismatch();
      mismatches_[mismatch.keyspace()].emplace(mismatch.last(), mismatch.first());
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
  BackupHead head_;
  bool takes_marks_ = false;
  bool checks_sums_ = false;
  // By keyspace, from the last token of each to its first; at most one for each Merkle leaf.
  std::map<uint32_t, std::map<uint64_t, uint64_t>> mismatches_;
  std::vector<BackupChunk> earlier_;
  v1::BackupSame same_;  // of these, still to be given
  bool asked_ = false;
  bool ended_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<NodeBackup>> AdminClient::Backup(uint32_t chunk_rows) {
  const auto stubs = Reach();
  if (!stubs.ok()) return stubs.status();
  auto stream = std::make_unique<Stream>(std::move((*stubs)->admin));
  if (absl::Status status = stream->Begin(chunk_rows); !status.ok()) return status;
  return stream;
}

}  // namespace sdk_v1
}  // namespace gyre
