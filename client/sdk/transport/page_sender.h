// Sends pages of puts (Kv.PutPage) to a replica of their keys. For a restore; no part of the SDK's interface.
//
// It never retries: after a failure the caller puts the keys one by one.
//
// Threads: one thread at a time.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {

class PageSender {
 public:
  static constexpr size_t kPutsMax = 1000;
  struct Put {
    std::string_view key;
    std::string_view value;
    uint64_t expires_at_ms = 0;
    std::string_view write_id;
  };

  virtual ~PageSender() = default;
  // Asks the cluster for its ring, and waits for the answer.
  virtual void Refresh() = 0;
  // Keys of one keyspace with the same number may share a page. nullopt: by the last Refresh, the cluster
  // takes no pages for this keyspace.
  virtual std::optional<size_t> RangeOf(const std::string& keyspace, std::string_view key) const = 0;
  // Ends within the timeout. With FAILED_PRECONDITION nothing was changed; any other failure leaves that
  // open. REQUIRES: 1 to kPutsMax puts of one range, in the order of a scan. Their bytes outlive the future.
  virtual std::future<absl::Status> Send(const std::string& keyspace, std::vector<Put> puts) = 0;
};

// Uses the endpoints, the region, the timeouts and the TLS files. Does not connect yet.
std::unique_ptr<PageSender> MakePageSender(Options options);

}  // namespace sdk_v1
}  // namespace gyre
