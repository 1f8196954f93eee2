// Clients that are kept from one command to the next, so that each need not connect anew.
#pragma once

#include <absl/status/statusor.h>
#include <cstddef>
#include <list>
#include <string>

#include "gyre/client.h"

namespace gyre::cli {

// Bounded: of too many the one that was used longest ago is given up. For one thread.
class Clients {
 public:
  static constexpr size_t kClientsMax = 16;

  // The client that was made with the same endpoints, region, keyspace, timeout and certificates before, else
  // a new one. Fails as Client::Connect does.
  absl::StatusOr<Client> ClientWith(const Options& options);

 private:
  struct Kept {
    std::string made_with;
    Client client;
  };
  std::list<Kept> kept_;  // the last used first
};

}  // namespace gyre::cli
