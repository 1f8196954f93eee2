// The Connection over gRPC: a session with each node, requests batched, keys sent to a replica of theirs.
// Internal to the SDK: includes gRPC.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "client/sdk/base/credentials.h"
#include "gyre/connection.h"
#include "gyre/observer.h"

namespace gyre {
inline namespace sdk_v1 {

struct GrpcConnectionOptions {
  std::vector<std::string> endpoints;  // HOST:PORT, tried in this order
  std::chrono::milliseconds connect_timeout{1000};
  std::chrono::milliseconds topology_age_max{
      30000};  // an older topology is asked for again when a call needs it
  Credentials credentials;
  std::string region = {};                  // as in Options
  std::shared_ptr<Observer> observer = {};  // for OnNode
};

// Connects to nothing yet. REQUIRES: Shutdown is called before the last reference goes, and every exchange
// is an ExchangeWithHistory.
std::shared_ptr<Connection> MakeGrpcConnection(const GrpcConnectionOptions& options);

}  // namespace sdk_v1
}  // namespace gyre
