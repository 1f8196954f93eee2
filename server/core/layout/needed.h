// Which members a rebalance cannot do without: those that it gives rows, and enough of every set of replicas.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "server/core/layout/layout.h"

namespace gyre {

// What a rebalance does to the number of each key's holders, and so who has to compare rows.
//
// A write is on B and C, and the holders A, B, C become A alone. No new replica copies from B or C, so A must
// compare with them before it answers alone. It does not matter whether N falls, or the cluster shrinks below
// N.
enum class Resize : uint8_t {
  // Only new replicas fetch. A cluster that grows towards N needs no more, because each further holder
  // compares with all old ones.
  kNone,
  kOtherCopies,   // The keyspace asks for other copies. The replicas that stay compare with the old holders.
  kFewerHolders,  // New replicas do that, too, because a copy of one old holder is not enough.
  // Copies, home or kind of quorum change in a cluster with regions. A write may be in one old group only, so
  // all replicas compare with all old ones.
  kRegrouped,
};
// REQUIRES: both layouts have the keyspace.
Resize ResizeOf(const View& before, const View& after, uint32_t keyspace);

// How many replicas of one group must be readable for a change that one of them leaves by: a quorum, one of
// every set that acknowledged a write, and one of every set that a read may have asked.
size_t ReadersNeeded(const Replication& replication);

// The members of `after` that have to fetch or compare rows if the cluster goes there from `before`; sorted.
// Without `comparing`, those that only compare are left out.
std::vector<NodeId> GainersOf(const View& before, const View& after, bool comparing = true);

// Whether a group of some range would lose its majority to given-up nodes by the move from `from` to `to`,
// and has more replicas left where it is. Such a rebalance must not end. `given_up` is sorted.
bool Strands(const View& from, const View& to, const std::vector<NodeId>& given_up);
// Whether an abort would take some range from a new replica that remains back to old ones that are all given
// up.
bool AbortStrands(const View& from, const View& to);

// The sets of primary replicas of one layout, and how many of each may be unheard of. Computed when first
// needed.
class ReplicaSets {
 public:
  explicit ReplicaSets(std::shared_ptr<const View> view) : view_(std::move(view)) {}
  const std::shared_ptr<const View>& view() const { return view_; }

  enum class Need : uint8_t {
    kReadAndWrite,  // those that are missing make neither a read nor a write quorum
    kRead,          // they make no read quorum that promises anything
  };
  // Whether that holds in every group of every key. `missing`: members that have not taken a step.
  // `given_up`: such members that never return. One of these may still run, and make a quorum with a missing
  // member, which may not know yet that it must refuse it. So it counts as missing wherever it shares a key
  // with one.
  using Nodes = std::vector<NodeId>;  // sorted
  bool Enough(const Nodes& missing, const Nodes& given_up, Need need);

 private:
  struct OfGroup {
    std::vector<Replication> policies;  // of the keyspaces, each once
    std::vector<Nodes> sets;
  };
  void Compute();

  std::shared_ptr<const View> view_;
  std::map<std::pair<Copies, std::string_view>, OfGroup> groups_;  // by placement, and by the group's home
  bool computed_ = false;
};

}  // namespace gyre
