// The announced conditions, and the rule for a slow node.
#include "server/core/message/conditions.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace gyre {
namespace {

// Nodes under the same load differ by less, although their queues add to the round trips.
constexpr int64_t kSlowFactor = 8;

int CountIfImpaired(const peer::Condition& condition) {
  return condition.disk != Conditions::Disk::kWorking || condition.round_trip >= Conditions::kSlowFrom ? 1
                                                                                                       : 0;
}

}  // namespace

void Conditions::Set(NodeId node, const peer::Condition& condition) {
  const peer::Condition before = std::exchange(by_node_[node], condition);
  impaired_ += CountIfImpaired(condition) - CountIfImpaired(before);
  assert(impaired_ >= 0);
}

void Conditions::Forget(NodeId node) {
  impaired_ -= CountIfImpaired(Of(node));
  by_node_.erase(node);
}

bool Conditions::AnyRefusesPuts() const {
  return any_impaired() &&
         std::ranges::any_of(by_node_, [](const auto& each) { return RefusesPuts(each.second.disk); });
}

std::optional<Duration> Conditions::UsualRoundTripMax(NodeId self) const {
  const Duration own = Of(self).round_trip;
  return own == Duration() ? std::nullopt : std::optional(own * kSlowFactor);
}

bool Conditions::IsSlowAmong(const Layouts& layouts, NodeId node, std::span<const NodeId> replicas) const {
  const Duration round_trip = Of(node).round_trip;
  return round_trip >= kSlowFrom && std::ranges::any_of(replicas, [&](NodeId other) {
           const Duration faster = Of(other).round_trip;
           return faster != Duration() && faster * kSlowFactor <= round_trip &&
                  layouts.RegionOf(other) == layouts.RegionOf(node);
         });
}

peer::Condition Conditions::Of(NodeId node) const {
  const auto found = by_node_.find(node);
  return found == by_node_.end() ? peer::Condition() : found->second;
}

}  // namespace gyre
