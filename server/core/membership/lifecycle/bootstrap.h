// How a new node gets its first layout: it forms a cluster with other new nodes, or finds an existing one.
//
// To form a cluster of K nodes (cluster.bootstrap_expect):
//
//   1. The node greets its seeds, and learns of further nodes from them (gossip/gossip.h).
//   2. When it knows exactly K new nodes, counting itself, Form promises to found a cluster with that set.
//      With more it waits. The promise is durable, and a node makes only one (base/formation.h).
//   3. When it has heard the same promise from all K, it computes the first layout. All get the same result.
//
// To join an existing cluster:
//
//   1. A member answers the node's greeting, or greets it. From then on the node never forms a cluster.
//   2. The node asks that member for the layout, and adopts it. Bootstrap ends here: the node is a non-member
//      (MemberState in layout/layouts.h).
//   3. An operator's plan, or cluster.auto_join, adds the node to the next layout. It then fetches its
//      rows in a rebalance (base/moves.h, movement/rebalance.h), and is a normal member when that ends.
//
// Without cluster.bootstrap_expect, a node that has seeds only joins. A cluster of its own would acknowledge
// writes that the seeds never get. Without seeds, K is 1.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <optional>
#include <string>

#include "server/core/membership/base/codec.h"
#include "server/core/membership/base/formation.h"
#include "server/core/membership/base/post.h"

namespace gyre {

// Invariants: the stage is kDone exactly if the node has a layout. It is kPromised only with a promise, and a
// promise is followed only by kDone.
class Bootstrap {
 public:
  struct Options {
    int bootstrap_expect = 1;      // K; at least 1.
    bool only_joins = false;       // K is 1 only by default, and there are seeds.
    uint64_t earlier_cluster = 0;  // The cluster that this node was in before it lost its store, or 0.
  };
  Bootstrap(const Knowledge& known, ControlPost& post, const Options& options);
  // Call it after the layouts were loaded. Errors: as LoadOne.
  absl::Status Load(const Persisted& persisted);

  // Call it after the address book has taken the hello.
  void OnHello(NodeId from, const control::Hello& hello);
  void OnPromise(NodeId from, const control::FormationPromise& promise);
  // Another node has a layout. This is remembered across restarts.
  void OnExistingCluster(MembershipOutbox& out);
  void OnLayoutActivated();

  // Steps 2 and 3 of forming. Call it after each input. Returns the first layout once all have promised, and
  // the caller activates it.
  std::optional<Layout> Form(MembershipOutbox& out);
  // At each round of gossip: repeats the promise, and logs the obstacle if it has changed.
  void Round(MembershipOutbox& out);

  // The cluster that this node belongs to or has promised to form, or 0.
  uint64_t cluster_id() const;
  bool has_promised() const { return formation_.promise().has_value(); }
  // What the node waits for, and what an operator can do about it. Empty once it has a layout.
  std::string obstacle() const;
  // Whether the obstacle is that two replicas would share a machine.
  bool needs_zones() const { return stage_ != Stage::kDone && formation_.needs_zones(); }

 private:
  //   kGathering ──▶ kPromised ──▶ kDone
  //       └──────▶ kAwaitingLayout ──┘
  //   kListening ───────┘
  enum class Stage : uint8_t {
    kListening,       // It only joins, and has not heard of a cluster yet.
    kGathering,       // It waits until it knows exactly K new nodes.
    kPromised,        // It waits for their promises.
    kAwaitingLayout,  // It knows that a cluster exists, and waits for a member to send the layout.
    kDone,
  };

  void SendPromise(MembershipOutbox& out);

  const Knowledge& known_;
  ControlPost& post_;
  const Options options_;
  Stage stage_;
  Formation formation_;
  bool is_first_round_ = true;
  std::string logged_obstacle_;
};

}  // namespace gyre
