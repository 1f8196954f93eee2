// Which node a client asks: for a key, for a topology, or to pass on a watcher's poll.
#pragma once

#include <algorithm>
#include <random>

#include "client/sdk/transport/cluster/address_book.h"
#include "client/sdk/transport/cluster/cluster_map.h"
#include "client/sdk/transport/cluster/forwarded_keys.h"

namespace gyre {
inline namespace sdk_v1 {

// Unless a method says otherwise, it returns only members of the client's region, and endpoints. NOT
// thread-safe.
class Routes {
 public:
  // `book` and `health` outlive it.
  Routes(AddressBook& book, NodeHealth& health, const std::vector<std::string>& endpoints, uint32_t seed);

  // False if the region's members make no ring. Then the routes stay as they are.
  bool Follow(const v1::Topology& topology, const std::string& region);
  // The node has sent a topology. If it may get no calls, the other endpoints go first from now on.
  void NoteAnswer(PeerId peer, bool is_admitted);
  // A node has passed this linearizable call on to the key's first replica.
  void NoteForwarded(const Request& request, TimePoint now);

  // As Connection::Pick. It fills in `traits.is_linearizable`.
  std::optional<PeerId> ForCall(const Request& request, CallTraits traits, std::span<const PeerId> avoid,
                                TimePoint now, size_t in_flight,
                                absl::FunctionRef<Load(PeerId)> load_of) const;
  // The best node that has an open session, and is not unreachable.
  std::optional<PeerId> WithSession(std::span<const PeerId> avoid, TimePoint now) const;
  // A few, in the order in which to ask them.
  std::vector<PeerId> ForTopology(std::optional<PeerId> first, TimePoint now) const;
  std::optional<PeerId> ForSources(std::span<const PeerId> tried, TimePoint now) const;
  // The most promising first.
  std::vector<PeerId> RelaysTo(uint64_t node) const;
  // A few nodes of any region, which would answer if the cluster still ran.
  std::vector<PeerId> WitnessesAgainst(PeerId stranger, TimePoint now) const;
  // Goes round the addresses at which a member of any region may be that is not up.
  std::optional<PeerId> NextAbsent();

  const ClusterMap& map() const { return map_; }
  bool IsEndpoint(PeerId peer) const { return std::ranges::count(endpoints_, peer) > 0; }
  bool IsMember(PeerId peer) const { return std::ranges::count(map_.members, peer) > 0; }
  // Whether some member is not up, or fetches rows.
  bool is_unsettled() const { return !map_.all_up || serving_ || !map_.opinions.empty(); }
  std::optional<PeerId> last_reached() const { return last_reached_; }

 private:
  bool AsksSeveral(const Request& request) const;
  // For a linearizable call: whether it goes to the key's first replica, rather than the preferred one.
  bool NeedsFirstReplica(const Request& request, size_t in_flight, TimePoint now) const;
  // For a request that is no call: any node that answers will do, whatever the cluster or the calls say.
  std::optional<PeerId> AnyOf(std::span<const PeerId> group, std::span<const PeerId> avoid,
                              TimePoint now) const;
  // Appends nodes of `group` that are not in `list` yet, the healthy ones first.
  void AddSome(std::span<const PeerId> group, size_t count, TimePoint now, std::vector<PeerId>& list) const;

  AddressBook& book_;
  NodeHealth& health_;
  std::minstd_rand random_;
  std::vector<PeerId> endpoints_;
  ClusterMap map_;  // Its two inputs have become the routings below.
  std::optional<Routing> routing_;
  std::optional<Routing> serving_;
  std::optional<PeerId> last_reached_;
  size_t next_absent_ = 0;
  ForwardedKeys forwarded_;
};

}  // namespace sdk_v1
}  // namespace gyre
