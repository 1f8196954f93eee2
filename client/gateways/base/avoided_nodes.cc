// Keeps the latest event of each node.
#include "client/gateways/base/avoided_nodes.h"

namespace gyre::gateway {

const std::shared_ptr<AvoidedNodes>& AvoidedNodes::Get() {
  static const auto* const instance = new std::shared_ptr(std::make_shared<AvoidedNodes>());
  return *instance;
}

void AvoidedNodes::OnNode(const NodeEvent& event) {
  const absl::MutexLock lock(&mutex_);
  reasons_.erase(std::string(event.node));
  if (!event.avoided_for.empty()) reasons_.emplace(event.node, event.avoided_for);
}

std::map<std::string, std::string> AvoidedNodes::Reasons() const {
  const absl::MutexLock lock(&mutex_);
  return reasons_;
}

}  // namespace gyre::gateway
