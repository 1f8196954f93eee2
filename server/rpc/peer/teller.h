// Tells other nodes about membership: one unary call per message, and nobody waits for its end.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "proto/peer.grpc.pb.h"
#include "server/core/membership/base/messages.h"
#include "server/rpc/base/credentials.h"

namespace gyre {

// A trailer of Peer.Tell: the receiver has a layout, and the sender has none. It reaches even a sender that
// cannot be called back.
inline constexpr char kHasClusterTrailer[] = "gyre-has-cluster";

// Threads: thread-safe.
class Teller {
 public:
  explicit Teller(Credentials& credentials) : credentials_(credentials) {}
  ~Teller() { Stop(); }

  // Dropped when too many calls are under way: gossip says it again.
  void Tell(const std::string& address, const control::Message& message);
  // How many of these addresses have refused this node within the last minute as one of another cluster.
  size_t CountInOtherClusters(const std::vector<std::string>& addresses);
  // Whether any answer had kHasClusterTrailer.
  bool reached_cluster() const { return reached_cluster_; }
  // Waits for the calls under way, each of which ends by its deadline. Idempotent.
  void Stop();

 private:
  struct Telling;
  void ForgetUnreachable(const Telling& telling) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void NoteRefusal(const Telling& telling) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  static constexpr int kUnderWayMax = 1024;
  static constexpr size_t kStubsMax = 4096;

  Credentials& credentials_;
  std::atomic<bool> reached_cluster_ = false;
  absl::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::chrono::steady_clock::time_point warn_at_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<std::string, std::chrono::steady_clock::time_point> refused_at_ ABSL_GUARDED_BY(mutex_);
  int under_way_ ABSL_GUARDED_BY(mutex_) = 0;
  std::shared_ptr<grpc::ChannelCredentials> used_ ABSL_GUARDED_BY(mutex_);  // by the stubs
  absl::flat_hash_map<std::string, std::shared_ptr<v1::Peer::Stub>> stubs_ ABSL_GUARDED_BY(mutex_);
  // Calls that ended. They hold channels, which must not die on a thread of gRPC's callbacks (gRPC 1.51).
  std::vector<std::shared_ptr<Telling>> ended_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre
