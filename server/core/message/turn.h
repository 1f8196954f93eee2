// What every part of a node is handed with each input: the time, the layout, who can be reached and who is
// slow, and the outbox.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <memory>

#include "server/core/message/conditions.h"
#include "server/core/message/laggards.h"
#include "server/core/message/links.h"
#include "server/core/message/message.h"

namespace gyre {

struct Turn {
  Now now;  // Its wall clock has passed the StepFilter.
  NodeId self;
  const Layouts& layouts;
  const absl::flat_hash_set<NodeId>& up;  // this node, and the linked ones that do not stop
  Outbox& out;
  Laggards& laggards;  // of reads; whoever asks several replicas notes and heeds them
  Links& links;
  Conditions& conditions;
  uint64_t time_ms = now.wall_ms;  // The time of day that the members agree on. Writes are stamped with it.

  // The newest layout; nullptr before the cluster has formed.
  const std::shared_ptr<const View>& view() const { return layouts.view; }
  // By which rows are read and compared.
  const std::shared_ptr<const View>& reads() const { return layouts.reads(); }
  bool Up(NodeId node) const { return up.contains(node); }
  // Whether an active layout has members in several regions.
  bool spans_regions() const {
    const auto spans = [](const View* layout) {
      return layout != nullptr && layout->layout.regions.size() > 1;
    };
    return spans(layouts.view.get()) || spans(layouts.other.get());
  }
  // Whether `node` is in another region than this one. Nodes that are no members count as a region.
  bool IsFar(NodeId node) const {
    return spans_regions() && layouts.RegionOf(node) != layouts.RegionOf(self);
  }
  // REQUIRES: IsFar(node).
  LinkPace& PaceOf(NodeId node) const { return links.PaceOf(now.steady, node, out); }
  // As Links::IsLost. Background work sends a request again only after this.
  bool IsLost(NodeId node, Instant sent_at) const {
    return node == self || !Up(node) || links.IsLost(now.steady, node, sent_at, out);
  }
  void Send(NodeId to, OpId op, auto body) const { out.sends.emplace_back(to, op, std::move(body)); }
};

}  // namespace gyre
