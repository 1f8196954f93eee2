// Forms a cluster, or waits for the layout of an existing one.
#include "server/core/membership/lifecycle/bootstrap.h"

#include <cassert>
#include <utility>

namespace gyre {

Bootstrap::Bootstrap(const Knowledge& known, ControlPost& post, const Options& options)
    : known_(known),
      post_(post),
      options_(options),
      stage_(options.only_joins ? Stage::kListening : Stage::kGathering),
      formation_(known.self(), options.bootstrap_expect) {}

absl::Status Bootstrap::Load(const Persisted& persisted) {
  absl::Status status = LoadOne(persisted, "promise", DecodePromise, [&](control::FormationPromise promise) {
    promise.strict_default = persisted.contains(MembershipKey("strict-default"));
    return formation_.Remember(std::move(promise));
  });
  status.Update(LoadOne(persisted, "heard-of-cluster", DecodeRound, [&](uint64_t /*unused*/) {
    stage_ = Stage::kAwaitingLayout;
    return true;
  }));
  if (has_promised()) stage_ = Stage::kPromised;
  if (known_.view()) stage_ = Stage::kDone;
  return status;
}

void Bootstrap::OnHello(NodeId from, const control::Hello& hello) {
  if (stage_ == Stage::kDone || !known_.book.nodes().contains(from)) return;
  if (hello.layout_epoch != 0) return formation_.HeardOfLayout(from);
  formation_.HeardExpect(from, hello.bootstrap_expect);
}

void Bootstrap::OnPromise(NodeId from, const control::FormationPromise& promise) {
  if (stage_ == Stage::kPromised) formation_.HeardPromise(from, promise);
}

void Bootstrap::OnExistingCluster(MembershipOutbox& out) {
  if (stage_ != Stage::kListening && stage_ != Stage::kGathering) return;
  stage_ = Stage::kAwaitingLayout;
  out.persists.push_back({MembershipKey("heard-of-cluster"), EncodeRound(1)});
}

void Bootstrap::OnLayoutActivated() {
  assert(known_.view());
  stage_ = Stage::kDone;
}

std::optional<Layout> Bootstrap::Form(MembershipOutbox& out) {
  assert((stage_ == Stage::kDone) == (known_.view() != nullptr));
  assert(stage_ == Stage::kDone || (stage_ == Stage::kPromised) == has_promised());
  if (stage_ == Stage::kGathering) {
    if (!formation_.TryPromise(known_.book.nodes())) return std::nullopt;
    stage_ = Stage::kPromised;
    out.persists.push_back({MembershipKey("strict-default"), EncodeRound(1)});
    out.persists.push_back({MembershipKey("promise"), EncodePromise(*formation_.promise())});
    SendPromise(out);
  }
  if (stage_ != Stage::kPromised) return std::nullopt;
  std::optional<Layout> first = formation_.Formed();
  if (first && first->members.size() == 1) {
    out.warnings.push_back(
        "This node has formed a cluster of its own, as cluster.bootstrap_expect is 1: each key has one copy. "
        "If it was meant for a cluster with others, stop it, remove its data "
        "directory with what was written to it, and set cluster.seeds and cluster.bootstrap_expect as those "
        "have them.");
  }
  return first;
}

void Bootstrap::SendPromise(MembershipOutbox& out) {
  const std::optional<control::FormationPromise>& promise = formation_.promise();
  if (!promise) return;
  for (const NodeInfoValue& node : promise->nodes) {
    if (node.id != known_.self()) post_.Send(node.id, *promise, out);
  }
}

void Bootstrap::Round(MembershipOutbox& out) {
  if (stage_ == Stage::kDone) return;
  SendPromise(out);
  // A node that starts beside a running cluster gets its layout at once, and waits for nothing.
  if (std::exchange(is_first_round_, false)) return;
  if (std::string current = obstacle(); current != logged_obstacle_) {
    out.log.push_back(current);
    logged_obstacle_ = std::move(current);
  }
}

uint64_t Bootstrap::cluster_id() const {
  if (known_.view()) return known_.view()->layout.cluster_id;
  return has_promised() ? formation_.cluster_id() : options_.earlier_cluster;
}

std::string Bootstrap::obstacle() const {
  switch (stage_) {
    case Stage::kListening:
      return "This node is asking its seeds for their cluster, and waits until one answers. Check "
             "cluster.seeds. "
             "To form a new cluster instead, set cluster.bootstrap_expect.";
    case Stage::kGathering:
    case Stage::kPromised:
      return formation_.Obstacle(known_.book.nodes());
    case Stage::kAwaitingLayout:
      return "This node knows of an existing cluster, and waits for a member to send its layout. Check "
             "cluster.seeds, and that the members can reach listen.advertise_peer. To form a new cluster "
             "instead, use a new data directory.";
    case Stage::kDone:
      break;
  }
  return "";
}

}  // namespace gyre
