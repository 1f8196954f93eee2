// The coordinator's half of the protocol: clients' calls, from the first check to the one reply.
//
// A put or delete is coordinated by a primary replica of its key: it changes its own row and sends the whole
// record to the others. Where no primary can be reached a fallback does the same with its hint. Whoever did
// not confirm is owed a hint. A get or scan is coordinated by any node. Calls in linearizable keyspaces go to
// the proposer.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "server/core/base/overloaded.h"
#include "server/core/base/pool.h"
#include "server/core/base/step_filter.h"
#include "server/core/consensus/register_proposer.h"
#include "server/core/coordinator/gather.h"
#include "server/core/coordinator/held_bytes.h"
#include "server/core/coordinator/latency.h"
#include "server/core/coordinator/origin.h"
#include "server/core/coordinator/restarts.h"
#include "server/core/coordinator/scan_page.h"
#include "server/core/coordinator/write_op.h"
#include "server/core/layout/replica_ranges_cache.h"
#include "server/core/message/message.h"
#include "server/core/message/turn.h"
#include "server/core/replica/replica.h"

namespace gyre {

class Coordinator {
 public:
  // `first_op` is above every operation of earlier lives of this node.
  Coordinator(const NodeLimits& limits, Replica& replica, const RegisterAcceptor& acceptor,
              const StepFilter& step_filter, const AgreedClock& clock, const Restarts& restarts,
              OpId first_op)
      : limits_(limits),
        replica_(replica),
        step_filter_(step_filter),
        clock_(clock),
        restarts_(restarts),
        next_op_(first_op),
        proposer_(replica, acceptor, clock, next_op_) {}

  void Begin(const Turn& turn, Origin origin, Call&& call, Micros deadline);
  void Refuse(const Turn& turn, const Origin& origin, absl::Status status) {
    Fail(turn, origin, std::move(status));
  }
  void Resume(const Turn& turn, OpId op);  // the row of a write is in hand
  void RowUnreadable(const Turn& turn, OpId op, const absl::Status& status);
  void Probed(const Turn& turn, OpId op, bool empty);  // for a page, as SpanProbes::EndsEmpty says
  // `fence`: of the layout that `from` works by. It matters only with kWrongLayout.
  void StoreReply(const Turn& turn, NodeId from, uint64_t fence, OpId op, const peer::StoreReply& reply);
  void FetchReply(const Turn& turn, NodeId from, OpId op, peer::FetchReply reply);
  void FetchPageReply(const Turn& turn, NodeId from, OpId op, peer::FetchPageReply reply);
  void ForwardReply(const Turn& turn, NodeId from, OpId op, CallResult result);
  void PeerLost(const Turn& turn, NodeId node);
  // Other layouts are active: from here on all that is under way goes by them.
  void LayoutsChanged(const Turn& turn);
  void ClockAdvanced(const Turn& turn);  // writes that waited for the clock go on
  void Tick(const Turn& turn);
  // While it is, another replica coordinates what this node can hand on.
  void SetClockIsOff(bool off) { clock_is_off_ = off; }
  void SetLimits(const NodeLimits& limits) { limits_ = limits; }
  void SetFull(FullPartitions full) { full_ = std::move(full); }
  // From now on no late answer is waited for.
  void Drain(const Turn& turn);

  RegisterProposer& proposer() { return proposer_; }
  const RegisterProposer& proposer() const { return proposer_; }
  // After each input: the calls whose commands have ended.
  void ReplyToEnded(const Turn& turn);

  // Changes nothing but how long answers to these operations will take.
  void Expect(std::span<const OpId> ops) const;

  std::optional<Micros> next_deadline() const;
  // Operations begun from now on have this number or a higher one.
  OpId next_op() const { return next_op_; }
  // An operation with a lower number than `op` has not ended.
  bool AnyBefore(OpId op) const;
  size_t calls_in_flight() const { return ops_.size() - lingering_; }
  // Calls that a peer forwarded and that were wrong.
  uint64_t forwards_refused() const { return forwards_refused_; }
  size_t timers() const { return alarms_.size(); }

 private:
  struct ReadOp {
    Origin origin;
    std::shared_ptr<const View> view;
    const KeyspaceSpec* keyspace = nullptr;
    GetCall call;
    Gather gather;
    Micros started;
    LatencyQuantile* latency = nullptr;  // of reads like this one
    Micros deadline;
    VersionVector floor;            // the answer must cover this: the call's contexts
    bool behind = false;            // it begins anew, when this node has had time to learn the layout
    HeldBytes held;                 // answers, until the reply
    bool refused_for_room = false;  // by a replica whose answers to this node wait
    bool replied = false;           // kept for late answers, to which a repair may be owed
    std::optional<size_t> kept;     // bytes, while it is
  };
  struct ScanOp {
    struct Range {
      OpId op = 0;
      ScanMerge merge;
      std::string next_range;  // as of its ScanPlan
    };
    Origin origin;
    std::shared_ptr<const View> view;
    const KeyspaceSpec* keyspace = nullptr;
    ScanCall call;
    Micros deadline;
    bool behind = false;  // as of a read
    ScanPage page;
    std::vector<Range> ranges;  // that are being read, in the order of the ring
    HeldBytes held;             // pages
    uint64_t known_cut = 0;     // Cuts::highest at its start
  };
  struct ForwardOp {
    Origin origin;
    NodeId to;
    std::string keyspace;
    std::string key;
  };
  struct RegisterOp {
    Origin origin;
    std::string keyspace;
    std::string key;
    std::string row_key;
    int majority = 0;
    bool tells_value_found = false;
  };
  struct PutPageOp {
    Origin origin;
    PutPageCall call;
    ConflictRule rule = ConflictRule::kSiblings;
    ReplicaSet replicas;
    Quorum quorum;
    Quorum vacant;          // The other replicas say yes if they have none of its rows.
    uint64_t floor = 0;     // The mint floor from before they were asked (restored.h).
    std::vector<Row> rows;  // one for each put; without records until they are minted
    bool sent = false;      // from then on it may take effect
    size_t own_rows_stored = 0;
  };
  using Op = std::variant<WriteOp, ReadOp, ScanOp, ForwardOp, RegisterOp, PutPageOp>;

  // coordinator_write.cc
  template <typename Write>
  void BeginWrite(const Turn& turn, Origin origin, Write&& call, Micros deadline);
  void RouteWrite(const Turn& turn, Pool<Op>::Pointer made);
  absl::Status Prepare(const Turn& turn, WriteOp& op, PutCall& put) const;
  absl::Status Prepare(const Turn& turn, WriteOp& op, const DeleteCall& del) const;
  absl::Status PrepareQuorum(const Turn& turn, WriteOp& op) const;

  bool InFullPartition(std::string_view row_key) const;
  bool AddsToFullPartition(const WriteOp& op, const Record& record) const;
  void ChangeRow(const Turn& turn, OpId id, WriteOp& op, RowTable::Entry& row, Record record);
  void RestoreRow(const Turn& turn, OpId id, WriteOp& op, RowTable::Entry& row, Record record);
  absl::Status CheckCanChange(const WriteOp& op, const Record& record, uint64_t floor) const;
  void StoreChanged(const Turn& turn, OpId id, WriteOp& op, RowTable::Entry& row, const Record& record,
                    size_t siblings_before, const CausalContext& after);
  void Store(const Turn& turn, OpId id, WriteOp& op, RowTable::Entry& row, RecordBytes record,
             std::string context_after);
  absl::StatusOr<RecordBytes> BaseOf(const Turn& turn, OpId id, WriteOp& op, RowTable::Entry*& row);
  void SendTo(const Turn& turn, OpId id, WriteOp& op, int slot);
  bool Withholds(const Turn& turn, OpId id, WriteOp& op, int slot);
  void SendToSpared(const Turn& turn, OpId id, WriteOp& op);
  void SettleWrite(const Turn& turn, OpId id, WriteOp& op);
  void EndWrite(const Turn& turn, OpId id);
  void FailWrite(const Turn& turn, OpId id, absl::Status status);
  // coordinator_write_read.cc
  bool MayLackLastWrite(const WriteOp& op) const;
  bool MayLoseByTime(const Turn& turn, const WriteOp& op, const Record& own) const;
  void ReadBeforeWrite(const Turn& turn, OpId id, WriteOp& op, bool needed);
  void SettleGather(const Turn& turn, OpId id, WriteOp& op);
  void WriteWithoutRead(const Turn& turn, OpId id, WriteOp& op);
  bool EndsAsRetry(const Turn& turn, OpId id, WriteOp& op, RowTable::Entry& row, const RecordBytes& base,
                   Record& record);
  CausalContext ContextOfRetry(const Turn& turn, const PutCall& put, const Record& record) const;
  // coordinator_put_page.cc
  void BeginPage(const Turn& turn, Origin origin, PutPageCall call, Micros deadline);
  absl::Status PreparePage(const Turn& turn, PutPageOp& op) const;
  void ProbeOthers(const Turn& turn, OpId id, PutPageOp& op);
  void OtherProbed(const Turn& turn, NodeId from, OpId id, PutPageOp& op, const peer::FetchPageReply& reply);
  void ProbePage(const Turn& turn, OpId id, PutPageOp& op);
  absl::Status MayMintPage(const Turn& turn, const PutPageOp& op) const;
  void StorePage(const Turn& turn, OpId id, PutPageOp& op, std::span<RowTable::Entry* const> own);
  void PageStored(const Turn& turn, NodeId from, OpId id, PutPageOp& op, const peer::StoreReply& reply);
  void EndPage(const Turn& turn, OpId id, PutPageOp& op);
  void RefusePage(const Turn& turn, OpId id, PutPageOp& op, absl::Status status);
  // coordinator_read.cc
  void BeginRead(const Turn& turn, Origin origin, GetCall call, Micros deadline);
  LatencyQuantile& LatencyOf(const Turn& turn, const ReplicaSet& readers, int need);
  void SettleRead(const Turn& turn, OpId id, ReadOp& op);
  void AskAgain(const Turn& turn, OpId id, uint64_t cut);
  void EndRead(const Turn& turn, OpId id, const absl::StatusOr<CutRecord>& merged);
  template <typename AnyOp>
  bool Hold(const Turn& turn, OpId id, AnyOp& op, size_t bytes);
  void FailLost(const Turn& turn, OpId id, Origin origin, const Fanout& fanout);
  void Repair(const Turn& turn, const ReadOp& op, const absl::StatusOr<CutRecord>& merged) const;
  // coordinator_scan.cc. `wide`: replicas are asked for a full page, however few rows the call wants.
  void BeginScan(const Turn& turn, Origin origin, ScanCall call, Micros deadline, bool wide = false);
  void ReadRanges(const Turn& turn, ScanOp next, bool wide);
  void SettleScan(const Turn& turn, OpId id, ScanOp& op);
  absl::Status TakeRange(const Turn& turn, ScanOp& op);
  void EndScan(const Turn& turn, OpId id, ScanOp& op, absl::Status failure = absl::OkStatus());
  // coordinator_register.cc
  template <typename KeyCall>
  void BeginRegister(const Turn& turn, Origin origin, const KeyspaceSpec& keyspace, KeyCall call,
                     Micros deadline);
  void EndRegister(const Turn& turn, const RegisterProposer::Ended& ended);

  // coordinator_layouts.cc
  template <typename AnyOp>
  void BeginAnewSoon(const Turn& turn, OpId id, AnyOp& op);
  void BeginAnewSoon(const Turn& turn, OpId id, WriteOp& op);
  void BeginAnew(const Turn& turn, OpId id);
  void Extend(const Turn& turn, OpId id, WriteOp& op);
  // coordinator.cc
  void Forward(const Turn& turn, Origin origin, NodeId to, Call call, Micros deadline);
  void Reply(const Turn& turn, const Origin& origin, CallResult result) const;
  void NoteSlow(const Turn& turn, const Origin& origin, absl::StatusCode code) const;
  void Fail(const Turn& turn, const Origin& origin, absl::Status status);
  void OnTimer(const Turn& turn, OpId id);
  void OnTimer(const Turn& turn, OpId id, WriteOp& op);
  void OnTimer(const Turn& turn, OpId id, ReadOp& op);
  void OnTimer(const Turn& turn, OpId id, ScanOp& op);
  void OnTimer(const Turn& turn, OpId id, ForwardOp& op);
  void OnTimer(const Turn& turn, OpId id, RegisterOp& op);
  void OnTimer(const Turn& turn, OpId id, PutPageOp& op) { EndPage(turn, id, op); }
  // What was replied to is no call any more, and is kept, with `bytes`, for late answers. Beyond the limits
  // the oldest ends, which may be this very one.
  void Linger(const Turn& turn, OpId id, size_t bytes);
  void EndOldest(const Turn& turn);
  void Forget(size_t bytes);  // of one that lingered
  Op* FindAny(OpId id) {
    const auto op = ops_.find(id);
    return op == ops_.end() ? nullptr : op->second.get();
  }
  template <typename T>
  T* Find(OpId id) {
    return std::get_if<T>(FindAny(id));
  }
  // Does nothing if the operation has ended. `cases` must name every kind, so that a new one is not
  // forgotten.
  template <typename... Cases>
  void Visit(OpId id, Cases... cases) {
    if (Op* const op = FindAny(id)) std::visit(Overloaded{cases...}, *op);
  }
  template <typename T>
  T& Add(OpId id, T&& op, Micros deadline) {
    return std::get<T>(Keep(id, pool_.Make(std::forward<T>(op)), deadline));
  }
  Op& Keep(OpId id, Pool<Op>::Pointer op, Micros deadline) {
    AlarmAt(deadline, id);
    return *(ops_[id] = std::move(op));
  }
  void AlarmAt(Micros when, OpId id);

  // What was replied to and still waits for answers: beyond these the oldest waits no more.
  static constexpr size_t kLingeringMax = 8192;
  static constexpr size_t kLingeringBytesMax = 64 << 20;
  // What a peer refused for its layout is tried again after so long.
  static constexpr Micros kLayoutPause = Millis(20);

  struct Alarm {
    Micros when;
    OpId id = 0;
    auto operator<=>(const Alarm&) const = default;
  };

  NodeLimits limits_;
  Replica& replica_;
  const StepFilter& step_filter_;
  const AgreedClock& clock_;
  const Restarts& restarts_;
  OpId next_op_;
  RegisterProposer proposer_;
  size_t answer_bytes_ = 0;  // of replicas, held for what has no reply yet; outlives ops_
  Pool<Op> pool_;
  absl::flat_hash_map<OpId, Pool<Op>::Pointer> ops_;
  std::vector<Alarm> alarms_;  // a heap, the earliest first; some of operations that ended
  std::vector<OpId> waiting_for_clock_;
  std::deque<OpId> lingerers_;  // in the order of their replies; some ended
  size_t lingering_ = 0;
  size_t lingering_bytes_ = 0;
  uint64_t forwards_refused_ = 0;
  bool clock_is_off_ = false;
  bool draining_ = false;
  FullPartitions full_;
  LatencyQuantile fetch_latency_;
  LatencyQuantile far_fetch_latency_;  // of reads that need another region
  ReplicaRangesCache ranges_;
};

}  // namespace gyre
