// Hands each callback of the SDK to the task that waits for it.
#include "client/gateways/dynamodb/table/calls.h"

#include <utility>

namespace gyre::dynamodb {

Task<Written> WriteKey(Cluster& cluster, std::string key, std::optional<std::string> value,
                       PutOptions options, InternalWrite internal) {
  Awaited<Written> written;
  const auto take = [done = written.Callback()](const auto& result) {
    done({result.status(), result.ok() ? result->version : 0});
  };
  if (value) {
    internal.Start(cluster.client, std::move(key), *std::move(value), options, take);
  } else {
    internal.StartDelete(cluster.client, std::move(key),
                         {.keyspace = std::move(options.keyspace),
                          .if_version = options.if_version,
                          .not_after_ms = options.not_after_ms},
                         take);
  }
  co_return co_await written;
}

Task<GetResult> GetKey(Cluster& cluster, std::string keyspace, std::string key) {
  Awaited<absl::StatusOr<GetResult>> got;
  cluster.client.AsyncGet(std::move(key), {.keyspace = std::move(keyspace)}, got.Callback());
  co_return OrThrow(co_await got);
}

Task<absl::StatusOr<ScanPage>> ScanKeys(Cluster& cluster, ScanOptions options, std::string cursor) {
  Awaited<absl::StatusOr<ScanPage>> page;
  cluster.client.AsyncScan(options, std::move(cursor), page.Callback());
  co_return co_await page;
}

Task<absl::StatusOr<ScanPage>> RangeOfKeys(Cluster& cluster, RangeOptions options, std::string cursor) {
  Awaited<absl::StatusOr<ScanPage>> page;
  cluster.client.AsyncRange(options, std::move(cursor), page.Callback());
  co_return co_await page;
}

Task<> Pause(Cluster& cluster, std::chrono::microseconds time) {
  Awaited<bool> over;
  cluster.after(time, std::bind_front(over.Callback(), true));
  co_await over;
}

Task<> PauseAtRandom(Cluster& cluster) {
  constexpr uint64_t kMicrosMax = 4000;
  return Pause(cluster, std::chrono::microseconds(cluster.random() % kMicrosMax));
}

uint64_t TimeOf(const GetResult& row) {
  if (row.now_ms != 0) return row.now_ms;
  throw Error(Error::Kind::kUnavailable,
              "the cluster does not report its time; nothing was changed. A node has just started, or the "
              "clocks of the nodes disagree");
}

}  // namespace gyre::dynamodb
