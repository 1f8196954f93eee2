// Which node a call goes to: a pure function of the members, of what is known of their health, and of the
// key.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/sdk/transport/failover/node_health.h"
#include "ring/partition.h"
#include "ring/ring.h"

namespace gyre {
inline namespace sdk_v1 {

using Ranking = absl::FunctionRef<Rank(PeerId)>;

// Which of several replicas of equal rank is wanted most.
using Score = absl::FunctionRef<size_t(PeerId)>;
inline size_t Alike(PeerId) { return 0; }

// So many calls are not worth a second message, and no sign of a node that hangs.
inline constexpr size_t kSmallBatch = 16;

// What a client sees of a node's work for it.
struct Load {
  size_t outstanding = 0;             // calls that it has not answered
  TimePoint::duration silent{};       // since it answered last, or was asked while it owed nothing
  TimePoint::duration usually{};      // nodes are silent for so long
  TimePoint::duration writes_wait{};  // as Outstanding::WritesWaitFor
  // It has been silent for much longer than that. Whoever waits for it makes no other calls, so that in the
  // end all would wait for it.
  bool hangs() const;
};

// How much a node is wanted for a get that several replicas answer: any of them may coordinate it. Those of
// one moment go to the same node, in one message, which makes one of what it asks the others, too. When it
// has more than half of all `in_flight`, the rest goes to the next best, so that two work at a time. The next
// moment has another favourite: each node gets its share. One that hangs is wanted least.
size_t Favour(PeerId id, const Load& load, size_t in_flight, TimePoint now);

// How much a node is wanted for a write, a linearizable get, or a get that one replica answers. These go to
// the node with the highest `favour`, and so to as few nodes as hold the keys, where they share messages and
// disk batches. Each machine has its own order, so that together they use all nodes alike. Only a node that
// hangs with more than half of all calls is wanted less. Another replica may not have the last write yet,
// which matters to a get from one replica.
size_t FavourAtHome(uint64_t favour, const Load& load, size_t in_flight);

// As FavourAtHome, for a get that several replicas answer. It avoids a node at which writes are stuck. While
// that node answered gets, it would not look hung, and the writes would not fail over.
size_t FavourInBatch(uint64_t favour, const Load& load, size_t in_flight);

inline constexpr PeerId kNoPeer = std::numeric_limits<PeerId>::max();

// One layout as a client uses it. Immutable: any thread may use it.
class Routing {
 public:
  struct Node {
    Member member;
    PeerId peer = kNoPeer;  // kNoPeer: its address is not known yet
  };
  struct Input {
    std::vector<Node> nodes;                                            // all members
    std::map<std::string, size_t, std::less<>> replicas;                // N in this region
    std::map<std::string, PartitionRule, std::less<>> partitions = {};  // of those that have them
  };
  // INVALID_ARGUMENT when the nodes make no ring.
  static absl::StatusOr<Routing> Build(Input input);

  // The node outside `avoid` with the best rank. Among equals, the key's replicas come first, by their scores
  // and then in the order of the preference list. A key that is empty may go anywhere.
  std::optional<PeerId> Pick(std::string_view keyspace, std::string_view key, Ranking rank_of,
                             std::span<const PeerId> avoid, Score score = Alike) const;

 private:
  explicit Routing(Ring ring) : ring_(std::move(ring)) {}

  Ring ring_;
  std::vector<PeerId> peers_;  // by MemberIndex
  std::map<std::string, size_t, std::less<>> replicas_;
  std::map<std::string, PartitionRule, std::less<>> partitions_;
};

// Of `peers` outside `avoid`, the one with the best rank, and among those the highest score.
std::optional<PeerId> PickBest(std::span<const PeerId> peers, Ranking rank_of, std::span<const PeerId> avoid,
                               Score score);
// Without a routing: the first of `peers` outside `avoid` with the best rank.
std::optional<PeerId> PickAny(std::span<const PeerId> peers, Ranking rank_of, std::span<const PeerId> avoid);

}  // namespace sdk_v1
}  // namespace gyre
