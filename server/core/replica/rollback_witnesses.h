// The replicas that a restarted node must hear before it answers reads of a key.
//
// A and C have acknowledged `tea` while B was down. C is then started from a snapshot that still has `milk`.
// Only A knows that C once had a later state, and says so when they connect (consensus/voting_right.h). If C
// answered reads as soon as it had heard B, those two would make a quorum for `milk`. So C waits for the
// other replicas of each key, but only briefly, because one of them may be down.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <algorithm>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "server/core/layout/replica_set.h"
#include "server/core/message/turn.h"
#include "storage/format/row_key.h"

namespace gyre {

// Not thread-safe.
class RollbackWitnesses {
 public:
  // The links to all running members come up within this time after the first one.
  static constexpr Duration kWaitMax = Seconds(2);

  // A node acts on no message before its first heartbeat. But a peer may tell its reach earlier, and only
  // once.
  void KeepEarlyReach(FromPeer&& said) { early_reaches_.insert_or_assign(said.from, std::move(said)); }
  bool has_early_reaches() const { return !early_reaches_.empty(); }
  std::map<NodeId, FromPeer> TakeEarlyReaches() { return std::exchange(early_reaches_, {}); }

  void OnFirstHeartbeat(Instant now) { until_ = now + kWaitMax; }
  // A peer has told the reach that it knows of this node. Each does so when its link comes up.
  void OnReach(Instant now, NodeId from) {
    if (may_await(now) && heard_.insert(from).second) has_news_ = true;
  }

  bool may_await(Instant now) const { return now < until_; }
  // REQUIRES: may_await().
  bool AwaitsReplicaOf(const Turn& turn, std::string_view row_key) const {
    RowKeyParts parts;
    const KeyspaceSpec* const keyspace =
        ParseRowKey(row_key, parts) ? turn.view()->Keyspace(parts.keyspace) : nullptr;
    if (keyspace == nullptr) return false;
    const ReplicaSet replicas = ReplicaSet::Of(*turn.view(), *keyspace, Token{parts.token});
    return std::ranges::any_of(replicas.ids(), [&](NodeId node) {
      const bool is_of_other_group = keyspace->local_quorums && turn.IsFar(node);
      return node != turn.self && !heard_.contains(node) && !turn.layouts.GaveUp(node) && !is_of_other_group;
    });
  }

  // Keeps a request that awaits a replica. Returns false, and leaves `request` alone, if too many wait.
  bool Defer(FromPeer& request) {
    if (deferred_.size() >= kDeferredMax) return false;
    deferred_.push_back(std::move(request));
    return true;
  }
  // The deferred requests, once another replica has been heard or the wait has ended.
  std::vector<FromPeer> TakeDeferred(Instant now) {
    if (!std::exchange(has_news_, false) && may_await(now)) return {};
    return std::exchange(deferred_, {});
  }
  bool has_deferred() const { return !deferred_.empty(); }
  Instant until() const { return until_; }

 private:
  static constexpr size_t kDeferredMax = 1024;

  std::map<NodeId, FromPeer> early_reaches_;
  std::vector<FromPeer> deferred_;
  bool has_news_ = false;
  Instant until_;
  absl::flat_hash_set<NodeId> heard_;
};

}  // namespace gyre
