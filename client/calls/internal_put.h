// A put with the options that only Gyre's own programs use. No part of the SDK's interface.
#pragma once

#include <cstdint>
#include <string>

#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {

// kv.proto explains the fields, under PutRequest.
struct InternalPut {
  bool beyond_partition_limit = false;
  uint64_t version_above = 0;
  uint64_t else_expires_at_ms = 0;
  bool counts_as_delete = false;

  // Client::AsyncPut, with these fields in addition to `options`.
  void Start(Client& client, std::string key, std::string value, const PutOptions& options,
             Client::Callback<PutResult> done) const;
  // The same for Client::Put.
  absl::StatusOr<PutResult> Run(Client& client, std::string key, std::string value,
                                const PutOptions& options) const;
};

}  // namespace sdk_v1
}  // namespace gyre
