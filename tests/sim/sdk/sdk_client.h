// A program that calls a calm cluster through the SDK's own Client, with its retries, timestamp limits and
// failover.
#pragma once

#include <absl/status/status.h>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/world/calm_cluster.h"

namespace gyre::sim {

// Each call runs the cluster until it has ended. The cluster must outlive the client.
class SdkClient {
 public:
  struct Settings {
    std::string keyspace;
    std::string key;
    size_t preferred = 0;  // The node that gets its calls while all is well.
    Duration timeout;
    Duration clock_error = {};  // of its machine's time of day
  };
  struct Outcome {
    absl::Status status;
    Duration took = {};
    int attempts = 0;
    std::vector<std::string> values = {};  // of a get
    std::string context = {};
  };

  SdkClient(CalmCluster& cluster, Settings settings);
  ~SdkClient();

  Outcome Get();
  Outcome Put(const std::string& value, const std::optional<std::string>& context);
  Outcome Delete(const std::optional<std::string>& context);
  // The network holds back all that this client and `node` send each other, and delivers it after `time`.
  void HoldConnection(size_t node, Duration time);

 private:
  struct Parts;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace gyre::sim
