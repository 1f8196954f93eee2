// Clients by what they were made with.
#include "client/cli/base/clients.h"

#include <algorithm>

namespace gyre::cli {
namespace {

// No part can have a NUL, as each was an argument or a variable of the environment.
std::string NameOf(const Options& options) {
  std::vector<std::string> parts = {options.keyspace, options.region,
                                    std::to_string(options.timeout.count())};
  parts.insert(parts.end(), options.endpoints.begin(), options.endpoints.end());
  if (options.tls)
    parts.insert(parts.end(), {"", options.tls->ca, options.tls->certificate, options.tls->key});
  std::string name;
  for (const std::string& part : parts) name += part + '\0';
  return name;
}

}  // namespace

absl::StatusOr<Client> Clients::ClientWith(const Options& options) {
  const std::string made_with = NameOf(options);
  const auto known = std::ranges::find(kept_, made_with, &Kept::made_with);
  if (known != kept_.end()) {
    kept_.splice(kept_.begin(), kept_, known);
    return known->client;
  }
  absl::StatusOr<Client> client = Client::Connect(options);
  if (!client.ok()) return client;
  kept_.push_front({made_with, *client});
  if (kept_.size() > kClientsMax) kept_.pop_back();
  return client;
}

}  // namespace gyre::cli
