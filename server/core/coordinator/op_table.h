// The operations that a node coordinates, by id, with their alarms.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <cassert>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "server/core/base/pool.h"
#include "server/core/coordinator/call_op.h"

namespace gyre {

// A read or write replies once it has its quorum, but then *lingers* for the remaining replicas, so that it
// can repair them or store hints for them. Lingering ends when they have all answered, at the call's
// deadline, when the node shuts down, or when too many operations linger. A lingering operation does not
// count as a call in flight.
//
// Invariants: ids only rise, and are never reused. Every operation starts with an alarm, so none waits
// forever. Between events, lingering operations stay within their two limits. Not thread-safe.
class OpTable {
 public:
  static constexpr size_t kLingeringMax = 8192;
  static constexpr size_t kLingeringBytesMax = 64 << 20;

  // `first_id` is above every id of this node's earlier runs. `op_bytes` is the size of the largest
  // operation.
  OpTable(OpId first_id, size_t op_bytes) : next_id_(first_id), pool_(op_bytes) {}

  OpId NewId() { return next_id_++; }
  OpId next_id() const { return next_id_; }
  // Paxos rounds take their ids from the same sequence, because they get the same kind of replies.
  OpId& id_sequence() { return next_id_; }

  // Constructs Op(id, arguments...), which never moves in memory. REQUIRES: `id` is from NewId.
  template <typename Op, typename... Arguments>
  Op& Add(OpId id, Instant first_alarm, Arguments&&... arguments) {
    assert(id < next_id_);
    SetAlarm(first_alarm, id);
    Entry& entry = ops_[id];
    assert(entry.op == nullptr);
    entry.op = pool_.Make<Op>(id, std::forward<Arguments>(arguments)...);
    return static_cast<Op&>(*entry.op);
  }
  // Operations remove themselves from within their own methods, so the object lives until DestroyRemoved.
  void Remove(OpId id);
  void DestroyRemoved() { removed_.clear(); }

  // Returns nullptr if the operation has ended.
  CallOp* Find(OpId id) const {
    const auto found = ops_.find(id);
    return found == ops_.end() ? nullptr : found->second.op.get();
  }
  void PrefetchEntry(OpId id) const { ops_.prefetch(id); }
  // Sorted, because the order of the hash table would make the core nondeterministic.
  std::vector<OpId> SortedIds() const;
  bool AnyBefore(OpId id) const;
  // The lowest id of an operation, or the next id if there is none. The cost is linear.
  OpId Oldest() const;
  size_t calls_in_flight() const { return ops_.size() - lingering_; }

  void SetAlarm(Instant when, OpId id);
  // Removes the earliest alarm if it is due. Its operation may have ended.
  std::optional<OpId> TakeDueAlarm(Instant now);
  std::optional<Instant> next_alarm() const;
  size_t alarms() const { return alarms_.size(); }

  // Marks an operation as lingering, with `bytes` of records. Beyond a limit the oldest ones are stopped,
  // which may include this one.
  void Linger(const Turn& turn, OpId id, size_t bytes);
  void StopAllLingering(const Turn& turn);

 private:
  struct Entry {
    Pool<CallOp>::Pointer op;
    std::optional<size_t> lingering_bytes;
  };
  struct Alarm {
    Instant when;
    OpId id = 0;
    auto operator<=>(const Alarm&) const = default;
  };

  void StopOldestLingering(const Turn& turn);

  OpId next_id_;
  Pool<CallOp> pool_;
  absl::flat_hash_map<OpId, Entry> ops_;
  std::vector<Pool<CallOp>::Pointer> removed_;
  std::vector<Alarm> alarms_;         // A min-heap. It may name operations that have ended.
  std::deque<OpId> lingering_order_;  // Oldest first. It may name operations that have ended.
  size_t lingering_ = 0;
  size_t lingering_bytes_ = 0;
};

}  // namespace gyre
