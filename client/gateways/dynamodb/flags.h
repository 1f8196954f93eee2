// The command line of gyre-dynamodb.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "client/gateways/base/flags.h"

namespace gyre::dynamodb {

struct Flags : gateway::CommonFlags {
  Flags() { port = 8000; }

  std::string access_keys;
  std::string https_certificate;
  std::string https_key;
  bool allow_insecure = false;
  uint32_t replicas = 3;
  uint32_t stream_shards = 4;
  uint32_t stream_shard_seconds = 14400;  // 0: shards never close
  std::vector<std::string> cors_origins;
  bool store_settings_without_effect = false;
  bool mend_indexes = false;
  bool new_streams = false;
};

// INVALID_ARGUMENT names the flag, and says what it takes.
absl::StatusOr<Flags> ParseFlags(std::span<const std::string> arguments);

std::string Usage();

}  // namespace gyre::dynamodb
