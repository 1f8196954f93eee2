// The replicas of one key, most preferred first, and who stands in for those that are away. While data moves
// also those by the other layout. A value without allocation.
#pragma once

#include <array>
#include <cassert>
#include <span>
#include <string_view>

#include "ring/ring.h"
#include "server/core/layout/layout.h"
#include "server/core/layout/quorum.h"

namespace gyre {

class ReplicaSet {
 public:
  ReplicaSet() = default;

  // The replicas in all regions. All of them count.
  static ReplicaSet Of(const View& view, const KeyspaceSpec& keyspace, Token token) {
    return OfMembers(view, view.ReplicationOf(keyspace).HoldersOf(token));
  }
  // Those that answer a read whose client has asked a node of `region`.
  static ReplicaSet ToRead(const View& view, const KeyspaceSpec& keyspace, Token token,
                           std::string_view region) {
    return OfMembers(view, view.ReplicationOf(keyspace).GroupOf(region).HoldersOf(token));
  }
  // The replicas in all regions, of which only that group counts.
  static ReplicaSet ToWrite(const View& view, const KeyspaceSpec& keyspace, Token token,
                            std::string_view region) {
    const Replication replication = view.ReplicationOf(keyspace);
    ReplicaSet set = OfMembers(view, replication.HoldersOf(token));
    set.first_ = replication.SlotsOfGroup(region);
    return set;
  }
  // REQUIRES: at most Quorum::kReplicasMax.
  static ReplicaSet OfMembers(const View& view, std::span<const MemberIndex> members) {
    ReplicaSet set;
    for (const MemberIndex index : members) {
      set.ids_[static_cast<size_t>(set.size_++)] = view.ring.members()[index].id;
    }
    set.first_ = static_cast<Quorum::Slots>((1u << set.size_) - 1);
    return set;
  }

  // Adds those by another layout; the two groups may share slots.
  void Join(const ReplicaSet& other) {
    for (const NodeId node : other.ids()) {
      int slot = SlotOf(node);
      if (slot < 0) {
        slot = size_++;
        ids_[static_cast<size_t>(slot)] = node;
      }
      if (other.InFirst(other.SlotOf(node))) second_ |= 1u << slot;
    }
  }
  // The slots that count by the layout that it was made of, and by the one that has joined, if any.
  Quorum::Slots first() const { return first_; }
  Quorum::Slots second() const { return second_; }
  bool InFirst(int slot) const { return (first_ >> slot & 1) != 0; }
  bool Counts(int slot) const { return ((first_ | second_) >> slot & 1) != 0; }

  // `node` takes the place of the primary in `slot`: it is a fallback, which holds a hint for it.
  void StandIn(int slot, NodeId node) {
    hint_for_[static_cast<size_t>(slot)] = (*this)[slot];
    ids_[static_cast<size_t>(slot)] = node;
  }
  // Whom the node in `slot` stands in for; zero: it is a primary.
  NodeId hint_for(int slot) const { return hint_for_[static_cast<size_t>(slot)]; }
  NodeId primary(int slot) const { return hint_for(slot) ? hint_for(slot) : (*this)[slot]; }

  int size() const { return size_; }
  NodeId operator[](int slot) const { return ids_[static_cast<size_t>(slot)]; }
  std::span<const NodeId> ids() const { return {ids_.data(), static_cast<size_t>(size_)}; }
  // The place of `node`, or -1.
  int SlotOf(NodeId node) const {
    for (int slot = 0; slot < size_; ++slot) {
      if ((*this)[slot] == node) return slot;
    }
    return -1;
  }

 private:
  std::array<NodeId, Quorum::kSlotsMax> ids_ = {};
  std::array<NodeId, Quorum::kSlotsMax> hint_for_ = {};
  Quorum::Slots first_ = 0;
  Quorum::Slots second_ = 0;
  int size_ = 0;
};

}  // namespace gyre
