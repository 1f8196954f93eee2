// One Client::Update under way. Internal to the SDK.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "gyre/client.h"
#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {

// Threads: its steps follow one another.
struct Updating {
  Client client;
  std::shared_ptr<Connection> connection;
  std::string key;
  Client::Resolver resolve;
  UpdateOptions options;
  std::function<void(absl::Status)> done;
  TimePoint last_start;  // no further read begins after it
  int collisions = 0;
};

void StartUpdate(const std::shared_ptr<Updating>& update);

}  // namespace sdk_v1
}  // namespace gyre
