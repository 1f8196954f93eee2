// A Node is the protocol of one node as a value: inputs in, obligations out.
//
// It only routes. Clients' calls go to the Coordinator, peers' requests to the Replica, and the answers to
// background requests to their owners (message/request_router.h). Ticks, layouts and changes of links go to
// every BackgroundJob.
//
// It owns no thread, clock, socket or file, so the same inputs at the same times always give the same outbox.
// It sends to itself as it sends to any peer. Only a write that it coordinates goes to its own disk directly.
// Not thread-safe: one lane owns it.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <array>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "server/core/base/headroom.h"
#include "server/core/coordinator/coordinator.h"
#include "server/core/gc/collector.h"
#include "server/core/heartbeat/heartbeat_job.h"
#include "server/core/message/message.h"
#include "server/core/message/turn.h"
#include "server/core/movement/parting_ranges.h"
#include "server/core/movement/range_cleanup.h"
#include "server/core/movement/rebalance.h"
#include "server/core/movement/refill.h"
#include "server/core/movement/streams.h"
#include "server/core/movement/transfer_pace.h"
#include "server/core/movement/voter_recovery.h"
#include "server/core/movement/waiting_pages.h"
#include "server/core/node_config.h"
#include "server/core/repair/exchange/exchange.h"
#include "server/core/repair/handoff.h"
#include "server/core/repair/vetter.h"
#include "server/core/replica/page_intake.h"
#include "server/core/replica/replica.h"
#include "server/core/replica/rollback_witnesses.h"
#include "server/core/watch/change_feed.h"

namespace gyre {

class Node {
 public:
  using Config = NodeConfig;

  Node(Config config, ActorClock clock);

  // Takes one input and appends what must be done about it. Never blocks.
  // REQUIRES: `now` is not before the `now` of the previous call.
  void Step(Now now, Input&& input, Outbox& out);
  // These are the next to be stepped, all of them: many rows are fetched from memory in the time of one.
  void Expect(std::span<const Input> inputs);
  void Tick(Now now, Outbox& out);               // gives up on work whose deadline is <= now
  std::optional<Instant> next_deadline() const;  // when Tick has something to do; nullopt: not by itself

  // What messages that leave now say of the layouts.
  LayoutMark mark() const { return layouts_.mark(); }
  size_t calls_in_flight() const { return coordinator_.calls_in_flight(); }
  size_t timers() const { return coordinator_.timers(); }  // some of calls that ended
  const NodeLimits& limits() const { return config_.limits; }
  // To be made durable after a drain: nothing is minted any more.
  ActorState CleanState() const;
  // Well-formed nonsense.
  uint64_t peer_messages_refused() const {
    return replica_.stores_refused() + coordinator_.forwards_refused();
  }
  const Restarts& restarts() const { return restarts_; }
  const Replica& replica() const { return replica_; }
  const Exchange& exchange() const { return exchange_; }
  const Handoff& handoff() const { return handoff_; }
  const std::vector<GcBlocker>& gc_blockers() const { return heartbeats_.blockers(); }
  bool cut_is_suspended() const { return heartbeats_.cut_is_suspended(); }
  const Rebalance& rebalance() const { return rebalance_; }
  const Refill& refill() const { return refill_; }
  const Streams& moved() const { return moved_; }
  const Streams& refilled() const { return refilled_; }
  const TransferPace& taking() const { return taking_; }
  const Headroom& headroom() const { return headroom_; }
  const RangeCleanup& cleanup() const { return cleanup_; }
  const VoterRecovery& voter_recovery() const { return voter_recovery_; }
  const ChangeFeed& feed() const { return feed_; }
  const RegisterAcceptor& acceptor() const { return acceptor_; }
  const ConsensusCounters& consensus() const { return coordinator_.proposer().counters(); }
  const AgreedClock& clock() const { return clock_.agreed(); }
  const ClusterClock& cluster_clock() const { return clock_; }
  // The time of day that this node goes by at that reading of its machine's clocks, in ms since 1970.
  uint64_t TimeMs(Now reading) const { return clock_.TimeMs(reading); }
  const Layouts& layouts() const { return layouts_; }
  // False after a start, until the node knows that it belongs to the cluster and that its store is no older
  // copy, or nobody could be asked.
  bool confirmed() const { return layouts_.confirmed && !replica_.state().rollback_stops_clients(); }
  // What this node has done about its layouts.
  LaneSteps steps() const;
  // Sorted. This node cannot end its refill, or its part of a rebalance, until these nodes have rebuilt their
  // damaged stores. It may be one of them.
  std::vector<NodeId> awaited_rebuilds() const;

 private:
  static constexpr size_t kAheadMax = 1024;

  bool rolled_back() const { return replica_.state().rolled_back(); }

  absl::Status ServesClients() const;
  bool OwesOthers() const;
  bool MayHoldWritesInHints() const;
  Turn TurnAt(Now reading, Outbox& out);
  bool Hears(const Turn& turn, const FromPeer& input);
  void StepQuestion(const Turn& turn, Poller poller, ChangesCall&& call, Instant deadline);
  void StepPeerUp(const Turn& turn, NodeId node);
  void StepPeerDown(const Turn& turn, NodeId node);
  void StepAnnounceStop(const Turn& turn);
  void TickRestarts(const Turn& turn);
  void StepFromPeer(const Turn& turn, FromPeer&& input);
  void StepConfirmations(const Turn& turn, const Confirmations& stored);
  void StepStoreReply(const Turn& turn, NodeId from, uint64_t fence, OpId op, const peer::StoreReply& reply);
  void StepCommitted(const Turn& turn, Committed&& batch);
  void StepPageRead(const Turn& turn, PageRead read);
  void StepRowRead(Now now, const Turn& turn, RowRead read);
  void Unreadable(const Turn& turn, Input parked, const absl::Status& status);
  void PassOnNews(const Turn& turn);
  void NoticeRefilled(const Turn& turn);
  void NoticeCleanup(const Turn& turn);
  void NoticeReplies(const Turn& turn, size_t first);
  void GivePages(const Turn& turn);
  void HearWitness(const Turn& turn, NodeId from, const peer::Reach& said);
  void TickWitnesses(Now now, Outbox& out);
  bool AwaitsWitness(const Turn& turn, const FromPeer& input) const;
  bool WorksByOther(const Turn& turn, FromPeer& input);
  void Adopt(Now now, Outbox& out, Layouts layouts);

  const Config config_;
  Layouts layouts_;
  absl::flat_hash_set<NodeId> up_;
  Laggards laggards_;
  Links links_;
  Conditions conditions_;
  Headroom headroom_;
  RequestRouter router_;
  Replica replica_;
  RollbackWitnesses witnesses_;
  PageIntake intake_{replica_, router_};
  ClusterClock clock_;
  RegisterAcceptor acceptor_;
  Restarts restarts_;
  Coordinator coordinator_;
  Exchange exchange_;
  Vetter vetter_;
  Handoff handoff_;
  Collector collector_;
  Collector early_collector_;
  RangeCleanup cleanup_;
  HeartbeatJob heartbeats_;
  TransferPace taking_;
  TransferPace giving_;
  WaitingPages waiting_pages_;
  Streams moved_;
  Streams refilled_;
  Rebalance rebalance_;
  Refill refill_;
  VoterRecovery voter_recovery_;
  PartingRanges parting_;
  ChangeFeed feed_;
  // The order matters. Anti-entropy cancels its comparisons before the jobs that demand new ones learn of a
  // layout, and VoterRecovery plans by the tasks of the Rebalance.
  const std::array<BackgroundJob*, 13> jobs_ = {
      &moved_,     &refilled_,        &refill_,  &exchange_,  &vetter_,         &handoff_, &heartbeats_,
      &collector_, &early_collector_, &cleanup_, &rebalance_, &voter_recovery_, &parting_};
  std::vector<std::string_view> expected_;  // row keys, for Expect
  std::vector<std::string> put_;            // of these, those of clients' puts
  std::vector<OpId> answered_;
  std::vector<FromPeer> ahead_;  // requests of peers whose layout is newer, until this node has it
  OpId adopted_before_ = 0;      // The first operation begun under the current placement.
  bool draining_ = false;
};

}  // namespace gyre
