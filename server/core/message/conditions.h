// Which members are up, but impaired: their disk accepts no writes, or their links are slow.
//
// Each member judges only itself, and announces the result in its heartbeats (heartbeat/self_check.h). So all
// nodes go by the same facts, and choose the same coordinator for a key. A node that judged its peers could
// not tell whether their links are slow or its own is. A wrong or outdated condition costs time, but never
// correctness. A node that has announced nothing counts as healthy.
//
// Not thread-safe.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <optional>
#include <span>

#include "server/core/message/message.h"

namespace gyre {

class Conditions {
 public:
  using Disk = peer::Condition::Disk;
  // A node with a shorter round trip is never slow.
  static constexpr Duration kSlowFrom = Millis(50);

  // `node` may be this node.
  void Set(NodeId node, const peer::Condition& condition);
  void Forget(NodeId node);

  // While this is false, each disk is working and no node is slow.
  bool any_impaired() const { return impaired_ > 0; }
  Disk DiskOf(NodeId node) const { return Of(node).disk; }
  bool IsStalled(NodeId node) const { return DiskOf(node) == Disk::kStalled; }
  // Whether the disk of `node` is full or failing, so that it accepts no new values.
  bool RefusesPuts(NodeId node) const { return RefusesPuts(DiskOf(node)); }
  bool AnyRefusesPuts() const;
  // Whether `node` can store a write that it coordinates.
  bool CanStore(NodeId node, bool is_delete) const {
    return DiskOf(node) <= (is_delete ? Disk::kRefusesPuts : Disk::kWorking);
  }
  // Whether `node` refuses such a write at once. A stalled disk cannot store it either, but keeps it waiting.
  bool Refuses(NodeId node, bool is_delete) const {
    return !CanStore(node, is_delete) && DiskOf(node) != Disk::kStalled;
  }
  // The longest round trip from `self` to a member of its region that distance can explain, or nullopt if
  // that is unknown.
  std::optional<Duration> UsualRoundTripMax(NodeId self) const;
  // Whether the round trip of `node` is many times that of another of `replicas` in the same region. So if
  // all are distant, none is slow, and a keyspace's home region keeps its role.
  bool IsSlowAmong(const Layouts& layouts, NodeId node, std::span<const NodeId> replicas) const;

 private:
  static bool RefusesPuts(Disk disk) { return disk == Disk::kRefusesPuts || disk == Disk::kRefusesDeletes; }
  peer::Condition Of(NodeId node) const;

  absl::flat_hash_map<NodeId, peer::Condition> by_node_;  // This node, and the linked ones.
  int impaired_ = 0;
};

}  // namespace gyre
