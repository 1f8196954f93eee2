// A session: one client's stream of calls, answered in any order.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>
#include <deque>
#include <memory>
#include <vector>

#include "proto/arena_message.h"
#include "proto/kv.grpc.pb.h"
#include "server/rpc/base/backend.h"

namespace gyre {

// Parses batches and submits calls; batches replies. Back-pressure: while too many calls are under way,
// nothing is read. Lives until gRPC has let go of it and the last of its calls is answered.
class Session : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>, public Waiter {
 public:
  // Its calls must be within the rights of the client that `context` names.
  static std::shared_ptr<Session> Start(Backend& backend, grpc::CallbackServerContext* context);

  // RESOURCE_EXHAUSTED, in place of a reply that is too large for the room that is left.
  static absl::Status TooManyReplies();

  void Answered(std::vector<Outbox::Reply> replies) override;
  void GiveUpStalled() override;
  void StageChanged() override;

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;

 private:
  // A message of replies ends at about this many bytes.
  static constexpr size_t kReplyBytesMax = 1 << 20;
  // A reply that is larger is dropped, and its call fails, while too many wait for their clients.
  static constexpr size_t kSmallReplyBytes = 16 << 10;
  // Whoever takes longer for a message is away, and what it asked for is in the way of others.
  static constexpr Duration kStalled = Seconds(10);
  static constexpr size_t kBytesPerSecondLeast = 64 << 10;

  Session(Backend& backend, grpc::CallbackServerContext* context) : backend_(backend), context_(context) {}
  void SubmitBatch(size_t bytes) ABSL_LOCKS_EXCLUDED(mutex_);
  void DropCalls() ABSL_LOCKS_EXCLUDED(mutex_);
  size_t AddReply(uint64_t id, CallResult result) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Notify(v1::SessionReplies::Notice notice) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ReadNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WriteNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DropReplies() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void FinishIfOver() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  struct Asked {
    uint64_t id = 0;             // the client's
    Shares::Charge charge = {};  // given back with its answer
    bool is_poll = false;
  };
  struct Outgoing {
    ArenaMessage<v1::SessionReplies> message;
    size_t bytes = 0;
  };

  Backend& backend_;
  grpc::CallbackServerContext* const context_;
  uint64_t number_ = 0;  // as a waiter
  Admission::Account account_{/*limited=*/true};
  grpc::ByteBuffer incoming_;
  ArenaMessage<v1::SessionBatch> batch_;  // what was read last

  absl::Mutex mutex_;
  uint32_t next_place_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::flat_hash_map<uint32_t, Asked> asked_ ABSL_GUARDED_BY(mutex_);  // by place
  std::deque<Outgoing> outgoing_ ABSL_GUARDED_BY(mutex_);
  grpc::ByteBuffer written_ ABSL_GUARDED_BY(mutex_);  // while writing_
  size_t written_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  Instant written_at_ ABSL_GUARDED_BY(mutex_);
  absl::Status end_ ABSL_GUARDED_BY(mutex_);  // what the client is told last
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool reading_ ABSL_GUARDED_BY(mutex_) = true;  // a read is under way, or what it brought is looked at
  bool looking_ ABSL_GUARDED_BY(mutex_) = false;
  bool half_closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool owes_closed_ ABSL_GUARDED_BY(mutex_) = false;  // the notice that follows the last reply
  bool gone_ ABSL_GUARDED_BY(mutex_) = false;         // nobody takes replies any more
  bool cancelling_ ABSL_GUARDED_BY(mutex_) = false;
  bool finished_ ABSL_GUARDED_BY(mutex_) = false;
  bool done_ ABSL_GUARDED_BY(mutex_) = false;  // gRPC has let go
};

}  // namespace gyre
