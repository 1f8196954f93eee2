// The nodes that a gateway's client avoids, for the gateway's metrics.
#pragma once

#include <absl/synchronization/mutex.h>
#include <map>
#include <memory>
#include <string>

#include "gyre/observer.h"

namespace gyre::gateway {

// Threads: any.
class AvoidedNodes final : public Observer {
 public:
  // A gateway has one client, so its process has one of these.
  static const std::shared_ptr<AvoidedNodes>& Get();

  void OnNode(const NodeEvent& event) override;
  // The reasons, by address.
  std::map<std::string, std::string> Reasons() const;

 private:
  mutable absl::Mutex mutex_;
  std::map<std::string, std::string> reasons_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre::gateway
