// Writes with the options that only Gyre's own programs use. No part of the SDK's interface.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {

// A hung node may still hold attempts of a write whose outcome is unknown. None of them gets a timestamp
// above `limit_ms`, and the cluster's time reaches that `time_left` after the call has ended.
struct LateAttempts {
  uint64_t limit_ms = 0;  // 0: the outcome is known, or the SDK did not know the cluster's time
  std::chrono::milliseconds time_left{0};
};
LateAttempts LateAttemptsOf(const absl::Status& write_status);

// kv.proto explains the fields, under PutRequest. Deletes, adds and touches use only the last one.
struct InternalWrite {
  bool beyond_partition_limit = false;
  uint64_t version_above = 0;
  uint64_t else_expires_at_ms = 0;
  bool counts_as_delete = false;
  // The LateAttempts::limit_ms of an earlier write, once its time has passed. This write is ordered above it.
  uint64_t timestamp_floor_ms = 0;

  // Client::AsyncPut, with these fields in addition to `options`.
  void Start(Client& client, std::string key, std::string value, const PutOptions& options,
             Client::Callback<PutResult> done) const;
  // The same for Client::Put, AsyncDelete, AsyncAdd and AsyncTouch.
  absl::StatusOr<PutResult> Run(Client& client, std::string key, std::string value,
                                const PutOptions& options) const;
  void StartDelete(Client& client, std::string key, const DeleteOptions& options,
                   Client::Callback<DeleteResult> done) const;
  void StartAdd(Client& client, std::string key, int64_t delta, const AddOptions& options,
                Client::Callback<PutResult> done) const;
  void StartTouch(Client& client, std::string key, std::chrono::milliseconds ttl, const TouchOptions& options,
                  Client::Callback<GetResult> done) const;
};

}  // namespace sdk_v1
}  // namespace gyre
