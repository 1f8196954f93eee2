// A simulated cluster of any size, with real membership, in which only that goes wrong what its caller says.
//
// Nodes are counted from 0. A message takes half a millisecond, and links follow at once who runs.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "tests/sim/world/control.h"
#include "tests/sim/world/sites.h"

namespace gyre::sim {

class CalmCluster final : private SimNode::Host, private SimControl::Host {
 public:
  // Starts the members of `first`, whose ids must be 1, 2 and so on.
  explicit CalmCluster(const Layout& first, uint64_t seed = 1, bool tracing = false);
  // Starts a node that is no member, and returns its number.
  size_t AddNode(const std::string& region = {});

  World& world() { return world_; }
  void Run(Duration time) { world_.RunUntil(world_.now() + time); }
  [[nodiscard]] bool RunUntil(const std::function<bool()>& met, Duration patience) {
    return world_.Await(met, patience, Millis(100));
  }

  void Start(size_t index);
  void Kill(size_t index);
  void ReplaceDisk(size_t index);
  // Breaks or opens the links of a node that runs. Gossip still arrives.
  void CutOff(size_t index);
  void Link(size_t index) { Link(index, node(index).life()); }
  // All links to that node share it.
  Wire& inbound(size_t index) { return inbound_[index]; }
  Sites& sites() { return sites_; }
  // Nothing passes between these nodes and the others, not even gossip. It replaces an earlier partition.
  void Partition(std::set<size_t> side);
  void CutOffRegion(const std::string& region);
  void JoinRegions() { Partition({}); }

  // `done` runs when the node answers.
  void Send(size_t index, Call call, std::function<void(const CallResult&)> done,
            Duration timeout = Seconds(2));
  // Runs the cluster until the node has answered.
  CallResult Ask(size_t index, Call call);
  absl::Status Change(size_t index, LayoutChange::What what);

  size_t AnyNode() { return world_.random().Below(size()); }
  size_t size() const { return nodes_.size(); }
  SimNode& node(size_t index) { return *nodes_[index]; }
  SimControl& control(size_t index) { return *controls_[index]; }
  const Node& core(size_t index) const { return nodes_[index]->lane().node(); }

  // Each sees what a node sends. False loses it.
  std::function<bool(size_t from, size_t to, const std::vector<Message>& batch)> on_frame;
  std::function<bool(size_t from, size_t to, const control::Message& message)> on_control;
  // What it returns is added to the time that a batch takes. Later batches of the same link wait for it.
  std::function<Duration(size_t from, size_t to)> delays;
  // True loses one message of a batch.
  std::function<bool(size_t from, size_t to, const Message& message)> loses;

 private:
  void Sent(SimNode& from, NodeId to, LayoutMark layout, std::vector<Message> batch) override;
  void Replied(SimNode&, std::vector<Outbox::Reply> replies) override;
  void LayoutWanted(SimNode& node, NodeId from) override { control(node.id().value - 1).WantLayout(from); }
  void Told(SimNode& from, const std::string& to_address, control::Message message) override;
  void OlderCopy(SimNode& node) override {
    world_.Violated(node.name() + " takes its store for an older copy");
  }
  // Nothing is judged here, and no store is damaged.
  void RecordSeen(SimNode&, const std::string&, const RecordBytes&) override {}
  void RowDurable(SimNode&, const RowCommit&) override {}
  void TurnEnded(SimNode&) override {}
  void Removed(SimNode&) override {}
  void MayBeStopped(SimNode&) override {}
  ClusterStatistics StatisticsAt(SimNode&) override { return {}; }
  void Rebuilds(SimNode&, bool) override {}

  void MakeNode(const std::string& region);
  bool Parted(size_t a, size_t b) const { return side_.contains(a) != side_.contains(b); }
  void Link(size_t index, uint64_t life);

  World world_;
  const Weather calm_;
  std::vector<std::unique_ptr<SimNode>> nodes_;
  std::vector<std::unique_ptr<SimControl>> controls_;
  std::map<std::string, size_t> by_address_;
  std::set<size_t> linked_;
  std::map<size_t, Wire> inbound_;
  std::map<std::pair<size_t, size_t>, Instant> last_arrival_;  // Used only with `delays`.
  Sites sites_;
  std::set<size_t> side_;
  uint64_t last_ticket_ = 0;
  std::map<uint64_t, std::function<void(const CallResult&)>> calls_;
};

}  // namespace gyre::sim
