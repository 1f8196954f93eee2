// The session with one node. It queues and sends calls, and carries out what the state machines in failover/
// decide. Internal to the SDK: includes gRPC.
#pragma once

#include <atomic>
#include <functional>
#include <grpcpp/grpcpp.h>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "client/sdk/transport/cluster/routing.h"
#include "client/sdk/transport/congestion.h"
#include "client/sdk/transport/cork.h"
#include "client/sdk/transport/failover/failover_policy.h"
#include "client/sdk/transport/failover/session_state.h"
#include "client/sdk/transport/keyspace_kinds.h"
#include "client/sdk/transport/node_channel.h"
#include "client/sdk/transport/node_clocks.h"
#include "client/sdk/transport/pace.h"
#include "client/sdk/transport/send_queue.h"
#include "client/sdk/transport/session_stream.h"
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
  virtual void OnForwarded(const Request& request) = 0;   // as SessionReply.forwarded
  virtual void OnTrouble(PeerId peer, int failures) = 0;  // `failures` in a row, 1 or more
  // It owed answers and gave none for so long.
  virtual void OnStall(PeerId peer, TimePoint::duration silence) = 0;
  // Whether a node that may get calls has an open session, and has at worst been slow lately.
  virtual bool HasWorkingSession() = 0;
  // Opens sessions with a few of the nodes that calls would try next.
  virtual void ConnectToSeveral() = 0;
  // Pings a few nodes that could take over the calls of `silent`. Calls `answered` for each that answers.
  virtual void PingOthers(PeerId silent, const std::function<void()>& answered) = 0;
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
    std::shared_ptr<ClientStatistics> statistics;
    std::shared_ptr<NodeClocks> clocks;
    std::chrono::milliseconds connect_timeout;
    Credentials credentials;
  };
  Peer(PeerId id, std::string address, Environment environment);

  PeerId id() const { return id_; }
  const std::string& address() const { return address_; }
  NodeChannel& channel() const { return *channel_; }

  Load load(TimePoint now) const {
    return {.outstanding = outstanding_.size(),
            .silent = now - heard_at_.load(),
            .usually = environment_.pace->usual(),
            .writes_wait = outstanding_.WritesWaitFor(now)};
  }
  // As Connection::Send.
  void Send(const std::shared_ptr<ExchangeWithHistory>& exchange, Connection::SendOptions options);
  // As NodeChannel::AskTopology, followed by PeerHost::Vet.
  void AskTopology(std::function<void(const grpc::Status&, const v1::Topology&)> done,
                   std::string known_digest = {});
  // As Connection::AskChanges. It is a unary call: in the session, its long wait would look like a node that
  // hangs.
  void AskChanges(const ChangesRequest& request, std::function<void(absl::StatusOr<ChangesReply>)> done);
  // To be called before the first Send, and for each new topology.
  void SetKeyspaces(std::shared_ptr<const KeyspaceKinds> keyspaces);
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
  using HeldLock = std::unique_lock<std::mutex>;

  void OnReplies(v1::SessionReplies& replies) override;
  void OnWritten() override { Flush(); }
  void OnBroken(uint64_t stream) override;
  void OnEnded(uint64_t stream, const grpc::Status& why) override;

  // REQUIRES, for these three: mutex_ is held.
  void ReportSession() { environment_.statistics->health.OnSession(id_, session_.is_open()); }
  absl::Status Admit(size_t bytes, TimePoint now) const;
  WriteConditions ConditionsOf(const Outstanding::Entry& entry, TimePoint now) const;

  void Probe();
  void OnProbed(const grpc::Status& status, const v1::Topology& topology, TimePoint asked_at);
  void Open(TimePoint asked_at);
  void CheckQueuedAt(TimePoint time);
  void CheckQueued(TimePoint scheduled);
  void FlushAt(TimePoint time);

  // Runs `step` on the timer's thread, and passes it `time`.
  void RunAt(TimePoint time, void (Peer::*step)(TimePoint));
  // Unlocks, and makes sure that Tick runs when the policy needs it.
  void UnlockAndPlanTick(HeldLock& lock);
  void Tick(TimePoint scheduled);
  void SendPings(PeerHost& host, const FailoverPolicy::Decision& decision);
  absl::Status NoAnswerInTime() const;

  const PeerId id_;
  const std::string address_;
  const Environment environment_;
  const std::shared_ptr<NodeChannel> channel_;

  std::atomic<TimePoint> heard_at_{TimePoint()};  // it answered last, or was asked while it owed nothing

  std::mutex mutex_;  // guards what follows
  SessionState session_{environment_.connect_timeout};
  std::shared_ptr<SessionStream> stream_;
  uint64_t streams_ = 0;
  uint64_t closed_stream_ = 0;  // the node has answered all that it took from this one
  std::shared_ptr<const KeyspaceKinds> keyspaces_;
  Outstanding outstanding_;
  SendQueue queue_{outstanding_};
  FailoverPolicy policy_{id_, outstanding_, *environment_.statistics};
  TimePoint held_until_{};  // the queue waits for more calls
  TimePoint tick_at_ = TimePoint::max();
  TimePoint check_queued_at_ = TimePoint::max();
};

}  // namespace sdk_v1
}  // namespace gyre
