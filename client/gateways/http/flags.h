// The command line of gyre-http.
#pragma once

#include <absl/status/statusor.h>
#include <chrono>
#include <span>
#include <string>

#include "client/gateways/base/flags.h"

namespace gyre::http {

struct Flags : gateway::CommonFlags {
  std::string unix_socket;  // If set, `host` and `port` are unused.
  std::chrono::milliseconds timeout{5000};
  gateway::ListenAddress metrics_address;  // With port 0, there is no such listener.
};

// INVALID_ARGUMENT names the flag, and says what it takes.
absl::StatusOr<Flags> ParseFlags(std::span<const std::string> arguments);

std::string Usage();

}  // namespace gyre::http
