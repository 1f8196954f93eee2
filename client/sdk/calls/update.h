// One Client::Update under way. Internal to the SDK.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "client/sdk/calls/tracker.h"
#include "gyre/client.h"
#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {

// Threads: its steps follow one another.
struct Updating {
  Client client;
  std::shared_ptr<Connection> connection;
  std::shared_ptr<Tracker> tracker;
  std::string key;
  UpdateOptions options;
  TimePoint last_start;  // no further read begins after it
  int collisions = 0;
};

// `resolve` runs on the calling thread, and may throw.
absl::Status RunUpdate(Updating update, const Client::Resolver& resolve);
// `resolve` runs as a callback.
void BeginUpdate(Updating update, Client::Resolver resolve, std::function<void(absl::Status)> done);

}  // namespace sdk_v1
}  // namespace gyre
