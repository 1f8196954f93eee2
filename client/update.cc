// Update: a read, the caller's resolver, and a write that builds on what was read.
#include "client/update.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace gyre {
inline namespace sdk_v1 {
namespace {

// The status of an update that ended before its write: it must not look like a write of unknown outcome.
absl::Status NothingWritten(const absl::Status& status, const std::string& why) {
  if (!OutcomeUnknown(status)) return status;
  return absl::UnavailableError("nothing was written, as " + why + ": " + std::string(status.message()));
}

// A linearizable key refuses the write when another came between. Those that collide wait for different
// times.
void UpdateWritten(const std::shared_ptr<Updating>& update, const absl::Status& status) {
  constexpr int kDoublingsMax = 7;
  if (!VersionFound(status)) return update->done(status);
  Connection& connection = *update->connection;
  const uint64_t most = uint64_t{500} << std::min(update->collisions++, kDoublingsMax);
  const TimePoint again = connection.Now() + std::chrono::microseconds(connection.Random() % most);
  if (again >= update->last_start) return update->done(status);
  connection.RunAt(again, [update, status](Wake wake) {
    wake == Wake::kTime ? StartUpdate(update) : update->done(status);
  });
}

void UpdateRead(const std::shared_ptr<Updating>& update, absl::StatusOr<GetResult> read) {
  if (!read.ok()) return update->done(NothingWritten(read.status(), "the key could not be read"));
  std::vector<std::string> values;
  values.reserve(read->values.size());
  for (Value& value : read->values) values.push_back(std::move(value.bytes));
  absl::StatusOr<std::optional<std::string>> made = update->resolve(values);
  if (!made.ok()) return update->done(NothingWritten(made.status(), "the resolver failed"));
  const UpdateOptions& options = update->options;
  const auto written = [update](const auto& result) { UpdateWritten(update, result.status()); };
  std::optional<std::string>& resolved = *made;
  if (!resolved) {
    const DeleteOptions del{.keyspace = options.keyspace,
                            .w = options.w,
                            .strict = options.strict,
                            .context = std::move(read->context),
                            .timeout = options.timeout};
    return update->client.AsyncDelete(update->key, del, written);
  }
  const PutOptions put{.keyspace = options.keyspace,
                       .w = options.w,
                       .strict = options.strict,
                       .context = std::move(read->context),
                       .ttl = options.ttl,
                       .timeout = options.timeout};
  update->client.AsyncPut(update->key, *std::move(resolved), put, written);
}

}  // namespace

void StartUpdate(const std::shared_ptr<Updating>& update) {
  const UpdateOptions& options = update->options;
  const GetOptions get{.keyspace = options.keyspace,
                       .r = options.r,
                       .strict = options.strict,
                       .context = {},
                       .timeout = options.timeout};
  update->client.AsyncGet(update->key, get,
                          [update](absl::StatusOr<GetResult> read) { UpdateRead(update, std::move(read)); });
}

}  // namespace sdk_v1
}  // namespace gyre
