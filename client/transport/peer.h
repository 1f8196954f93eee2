// One node as the SDK talks to it: a probe, then a session; the queue before it, and the calls it has not
// answered. Internal to the SDK: includes gRPC.
#pragma once

#include <atomic>
#include <functional>
#include <grpcpp/grpcpp.h>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "client/base/credentials.h"
#include "client/base/running.h"
#include "client/base/timer.h"
#include "client/transport/cluster/routing.h"
#include "client/transport/congestion.h"
#include "client/transport/cork.h"
#include "client/transport/outstanding.h"
#include "client/transport/pace.h"
#include "client/transport/patience.h"
#include "client/transport/send_queue.h"
#include "client/transport/session_state.h"
#include "client/transport/session_stream.h"
#include "proto/kv.grpc.pb.h"

namespace gyre {
inline namespace sdk_v1 {

// Whom a peer tells what it learns. Called without locks held, from any thread.
class PeerHost {
 public:
  virtual ~PeerHost() = default;
  // Finds out what OnTopology needs to judge this topology, and calls `then`: mostly at once, and at the
  // latest after a connect timeout.
  virtual void Vet(PeerId peer, const v1::Topology& topology,
                   std::function<void(const v1::Topology&)> then) = 0;
  // An error says why the node must get no calls: it is not of the client's cluster, or not of its region.
  virtual absl::Status OnTopology(PeerId peer, const v1::Topology& topology) = 0;
  // UNAVAILABLE if a watcher's sources for this region are not the client's.
  virtual absl::Status OnSources(PeerId peer, const std::string& region) = 0;
  virtual std::string LayoutDigest() = 0;  // of the topology that it routes by; empty: none
  virtual void OnEpoch(PeerId peer, uint64_t layout_epoch) = 0;
  virtual void OnWell(PeerId peer) = 0;
  virtual void OnTrouble(PeerId peer, int failures) = 0;  // `failures` in a row, 1 or more
  // It owed answers and gave none for so long.
  virtual void OnStall(PeerId peer, TimePoint::duration silence) = 0;
  // Whether a node that may get calls has an open session, and has not failed lately.
  virtual bool HasWorkingSession() = 0;
  // Opens sessions with a few of the nodes that calls would try next.
  virtual void ConnectToSeveral() = 0;
};

// Threads: any. Everything it calls back is called without its lock.
class Peer final : public SessionStream::Owner, public std::enable_shared_from_this<Peer> {
 public:
  // Above these a call is refused with RESOURCE_EXHAUSTED.
  static constexpr size_t kOutstandingMax = 65536;
  static constexpr size_t kOutstandingBytesMax = 256 << 20;

  struct Environment {
    std::weak_ptr<PeerHost> host;
    std::shared_ptr<Timer> timer;
    std::shared_ptr<Running> running;
    Outstanding::Count in_flight;            // calls of all nodes
    std::shared_ptr<Pace> pace;              // of all nodes
    std::shared_ptr<Congestion> congestion;  // the same
    std::chrono::milliseconds connect_timeout;
    Credentials credentials;
  };
  Peer(PeerId id, std::string address, Environment environment);

  PeerId id() const { return id_; }
  const std::string& address() const { return address_; }

  Load load(TimePoint now) const {
    return {.outstanding = outstanding_.size(),
            .silent = now - heard_at_.load(),
            .usually = environment_.pace->usual()};
  }
  // As Connection::Send.
  void Send(const std::shared_ptr<Exchange>& exchange, Connection::SendOptions options);
  // Asks the node for its topology, within the connect timeout. `known_digest`: as in TopologyRequest.
  void AskTopology(std::function<void(const grpc::Status&, const v1::Topology&)> done,
                   std::string known_digest = {});
  // The same, without PeerHost::Vet.
  void AskUnvetted(std::function<void(const grpc::Status&, const v1::Topology&)> done,
                   std::string known_digest = {});
  // As Connection::AskChanges. It is a unary call: in the session, its long wait would look like a node that
  // hangs.
  void AskChanges(const ChangesRequest& request, std::function<void(absl::StatusOr<ChangesReply>)> done);
  // As NotReached, for the status of AskTopology.
  absl::Status WhyNotReached(const grpc::Status& status);
  bool HasSession();
  bool IsProbing();
  // Opens a session without a call, unless the node has one or has just failed.
  void Connect();
  // Writes what is queued if the stream is ready for it.
  void Flush();
  // Breaks the session, if there is one, so that the node is probed again before its next call.
  void EndSession();
  // Ends everything, and answers what is outstanding with CANCELLED. Send is refused from now on.
  void Shutdown();

 private:
  // Makes a unary call that Shutdown or `stop` can end.
  template <typename WireReply, typename WireRequest, typename Start>
  void Ask(WireRequest request, std::chrono::milliseconds timeout, const std::stop_token& stop, Start start,
           std::function<void(const grpc::Status&, const grpc::ClientContext&, WireReply&)> done);
  absl::Status FailureOfQuestion(const grpc::Status& status, const grpc::ClientContext& context);

  void OnReplies(v1::SessionReplies& replies) override;
  void OnWritten() override { Flush(); }
  void OnBroken(uint64_t stream) override;
  void OnEnded(uint64_t stream, const grpc::Status& why) override;

  absl::Status Admit(size_t bytes, TimePoint now) const;  // REQUIRES: mutex_ is held
  void Probe();
  void RenewChannel();
  void ResolveAgain();
  void OnProbed(const grpc::Status& status, const v1::Topology& topology);
  void Open();
  void CheckQueuedAt(TimePoint time);
  void CheckQueued(TimePoint scheduled);
  void FlushAt(TimePoint time);
  void SweepAt(TimePoint time);
  void Sweep();
  v1::Kv::Stub& Stub();  // REQUIRES: mutex_ is held

  const PeerId id_;
  const std::string address_;
  const Environment environment_;

  std::atomic<TimePoint> heard_at_{TimePoint()};  // it answered last, or was asked while it owed nothing
  std::atomic<bool> question_failed_ = false;

  std::mutex mutex_;  // guards what follows
  SessionState session_{environment_.connect_timeout};
  Credentials credentials_;                      // of stub_
  std::unique_ptr<v1::Kv::Stub> stub_;           // made when first needed
  std::shared_ptr<v1::Kv::Stub> replaced_stub_;  // by one with a newer certificate or address
  std::weak_ptr<grpc::Channel> channel_;         // of stub_
  TimePoint channel_made_at_;
  std::shared_ptr<SessionStream> stream_;
  uint64_t streams_ = 0;
  uint64_t closed_stream_ = 0;  // the node has answered all that it took from this one
  Outstanding outstanding_;
  SendQueue queue_{outstanding_};
  Patience patience_;
  TimePoint held_until_{};  // the queue waits for more calls
  TimePoint sweep_at_ = TimePoint::max();
  TimePoint check_queued_at_ = TimePoint::max();
  std::vector<std::weak_ptr<grpc::ClientContext>> asks_;
};

}  // namespace sdk_v1
}  // namespace gyre
