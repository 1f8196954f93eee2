// Holds back the formation of a cluster while the seeds are asked, and once they have told of one.
#include "server/core/membership/lifecycle/seed_wait.h"

#include <utility>

namespace gyre {

// After the loss of its store, only a node that had founded its cluster alone can form that cluster again.
SeedWait::SeedWait(NodeId self, bool asks_seeds, bool is_only_seed, uint64_t earlier_cluster)
    : self_(self),
      asks_seeds_(asks_seeds),
      is_only_seed_(is_only_seed),
      knows_cluster_(asks_seeds && earlier_cluster != 0 &&
                     earlier_cluster != ClusterIdOf(std::vector{self})) {}

absl::Status SeedWait::Load(const Persisted& persisted) {
  return LoadOne(persisted, "heard-of-cluster", DecodeRound, [&](uint64_t /*unused*/) {
    knows_cluster_ = true;
    return true;
  });
}

void SeedWait::HeardOfCluster(MembershipOutbox& out) {
  if (!std::exchange(knows_cluster_, true))
    out.persists.push_back({MembershipKey("heard-of-cluster"), EncodeRound(1)});
}

bool SeedWait::MayForm(Now now) {
  if (!begun_) begun_ = now.steady;
  const Micros usual = yields_ ? kPatience + kPatience : kPatience;
  if (now.steady - *begun_ >= (is_only_seed_ ? kPatienceOfOnlySeed : usual)) is_waiting_ = false;
  return !is_waiting_ && !knows_cluster_;
}

std::string SeedWait::obstacle() const {
  if (knows_cluster_) {
    return "This node knows of an existing cluster, and waits for a member to send its layout. Check "
           "cluster.seeds, and that the members can reach listen.advertise_peer. To form a new cluster "
           "instead, use a new data directory.";
  }
  return is_waiting_ ? "This node is asking its seeds for their cluster, and listens for members that have "
                       "it as a seed. If it hears of no cluster for a few seconds, "
                       "it forms its own."
                     : "";
}

}  // namespace gyre
