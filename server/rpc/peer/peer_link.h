// One stream to one peer: introduces this node, then sends frames, which fill while one is being written.
//
// Ownership: must live until it ended, and must not be destroyed on a thread of gRPC's callbacks: a channel
// that dies there takes the process with it (gRPC 1.51).
#pragma once

#include <absl/synchronization/mutex.h>
#include <absl/synchronization/notification.h>
#include <atomic>
#include <deque>
#include <functional>
#include <grpcpp/generic/generic_stub.h>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "proto/peer.grpc.pb.h"
#include "server/core/message/message.h"
#include "server/entry/rpc_counters.h"
#include "server/rpc/base/access.h"
#include "server/rpc/base/credentials.h"
#include "server/rpc/peer/frame_writer.h"

namespace gyre {

class PeerLink : public grpc::ClientBidiReactor<grpc::ByteBuffer, v1::LinkWelcome> {
 public:
  struct Ends {
    uint64_t cluster_id = 0;
    NodeId self;
    NodeId peer;
    std::string address;      // the peer's
    bool rare_beats = false;  // as in Frame
  };
  // What all links share; it outlives them.
  struct World {
    RpcCounters& counters;
    Credentials& credentials;
    Access access;
  };
  // `changed` is called, on gRPC's threads and with no lock held, after up() changed.
  static std::shared_ptr<PeerLink> Open(Ends ends, std::function<void()> changed, const World& world);

  // Messages wait until the welcome has arrived, because the peer may send requests as soon as it has sent
  // that. They are dropped, and counted, once the link has closed. Where too much waits already, what is
  // large is dropped first: an answer with rows becomes one that refuses, and for what asked for an answer
  // one that refuses is returned, so that nobody waits in vain.
  std::vector<Message> Send(LayoutMark layout, std::vector<Message> batch);

  size_t waiting_bytes() const {
    absl::MutexLock lock(&mutex_);
    return waiting_bytes_;
  }
  // As in Liveness.
  std::string disk_stall() const {
    absl::MutexLock lock(&mutex_);
    return up() ? disk_stall_ : std::string();
  }
  bool up() const { return up_.load(std::memory_order_acquire); }
  bool ended() const { return ended_.HasBeenNotified(); }
  void Cancel() { context_.TryCancel(); }
  void WaitForEnd() { ended_.WaitForNotification(); }

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnDone(const grpc::Status& status) override;

 private:
  // A frame ends at about this many bytes, well under the message limit; so much may wait before messages are
  // dropped.
  static constexpr size_t kFrameBytesMax = 1 << 20;
  static constexpr size_t kWaitingBytesMax = 32 << 20;
  static constexpr size_t kSmallBytes = 4 << 10;

  PeerLink(Ends ends, std::function<void()> changed, const World& world)
      : ends_(std::move(ends)), changed_(std::move(changed)), world_(world), counters_(world.counters) {}
  void AddFrame(LayoutMark layout) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WriteNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Close() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  struct Outgoing {
    FrameWriter frame;
    grpc::ByteBuffer written;  // made of it
    size_t bytes = 0;
  };

  const Ends ends_;
  const std::function<void()> changed_;
  const World& world_;
  RpcCounters& counters_;
  grpc::ClientContext context_;
  std::optional<grpc::TemplatedGenericStub<grpc::ByteBuffer, v1::LinkWelcome>> stub_;
  v1::LinkWelcome welcome_;
  std::atomic<bool> up_ = false;
  absl::Notification ended_;

  mutable absl::Mutex mutex_;
  std::deque<Outgoing> outgoing_ ABSL_GUARDED_BY(mutex_);  // the first is being written if writing_
  size_t waiting_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::string disk_stall_ ABSL_GUARDED_BY(mutex_);
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool held_ ABSL_GUARDED_BY(mutex_) = true;  // gRPC waits for us before OnDone
};

}  // namespace gyre
