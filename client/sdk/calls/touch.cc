// Client::AsyncTouch: a get, and a put of the same value on the condition that the key still has that
// version.
//
// The condition keeps a touch from undoing a delete or a put that came after its get. If another touch with
// the same TTL came between, its result serves this one too, so the touches of a busy session do not compete.
#include <algorithm>
#include <memory>
#include <utility>

#include "client/sdk/base/callbacks.h"
#include "client/sdk/calls/handle.h"
#include "client/sdk/calls/internal_write.h"
#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;

// Threads: its steps follow one another.
struct Touching : std::enable_shared_from_this<Touching> {
  Touching(Client client_to_use, std::shared_ptr<Connection> its_connection)
      : client(std::move(client_to_use)), connection(std::move(its_connection)) {}

  milliseconds time_left() const { return std::chrono::ceil<milliseconds>(deadline - connection->Now()); }

  void Read() {
    client.AsyncGet(key, {.keyspace = keyspace, .timeout = std::max(time_left(), milliseconds(1))},
                    [self = shared_from_this()](absl::StatusOr<GetResult> found) {
                      found.ok() ? self->Write(*std::move(found)) : self->done(found.status());
                    });
  }

  bool WasRenewedMeanwhile(const GetResult& found) const {
    const uint64_t renewed_ms = found.values.front().expires_at_ms - static_cast<uint64_t>(ttl.count());
    return begun_ms != 0 && begun_ms <= renewed_ms && renewed_ms <= found.now_ms;
  }

  void Write(GetResult found) {
    if (found.found() ? found.version() == 0 : found.now_ms == 0 && !connection->IsLinearizable(keyspace)) {
      return done(absl::InvalidArgumentError(
          "a touch needs a linearizable keyspace, and '" + keyspace +
          "' is not one. To create one: gyre keyspace create NAME --conflict linearizable"));
    }
    if (!found.found() || WasRenewedMeanwhile(found)) return done(std::move(found));
    if (time_left().count() <= 0)
      return done(absl::UnavailableError(
          "the key kept changing until the timeout, so it was not touched; try again"));
    if (begun_ms == 0) begun_ms = found.now_ms;
    state = std::move(found);
    write.Start(client, key, state.values.front().bytes,
                {.keyspace = keyspace,
                 .ttl = ttl,
                 .timeout = std::max(time_left(), milliseconds(1)),
                 .if_version = state.version()},
                [self = shared_from_this()](const absl::StatusOr<PutResult>& put) { self->Written(put); });
  }

  void Written(const absl::StatusOr<PutResult>& put) {
    if (VersionFound(put.status())) return Read();
    if (!put.ok()) return done(put.status());
    state.context = put->context;
    Value& value = state.values.front();
    // The put has no expiry if it was retried, and its value has been replaced since.
    const uint64_t expires_at_ms =
        put->expires_at_ms.value_or(client.ClusterTimeMs() + static_cast<uint64_t>(ttl.count()));
    value = {.bytes = std::move(value.bytes), .expires_at_ms = expires_at_ms, .version = put->version};
    done(std::move(state));
  }

  Client client;
  std::shared_ptr<Connection> connection;
  InternalWrite write;
  std::string keyspace;
  std::string key;
  milliseconds ttl{};
  TimePoint deadline;
  Client::Callback<GetResult> done;
  uint64_t begun_ms = 0;  // The cluster's time at the first get.
  GetResult state;
};

}  // namespace

void Client::AsyncTouch(std::string key, milliseconds ttl, const TouchOptions& options,
                        Callback<GetResult> done) {
  InternalWrite().StartTouch(*this, std::move(key), ttl, options, std::move(done));
}

void InternalWrite::StartTouch(Client& client, std::string key, milliseconds ttl, const TouchOptions& options,
                               Client::Callback<GetResult> done) const {
  const milliseconds timeout = options.timeout.value_or(client.timeout_);
  absl::Status status = InItsProcess(client.handle_->forks);
  status.Update(CheckTimeout(timeout));
  if (ttl < std::chrono::seconds(1))
    status.Update(absl::InvalidArgumentError("the TTL of a touch must be at least a second"));
  if (!status.ok()) return Answer(done, std::move(status));
  const auto touch = std::make_shared<Touching>(client, client.handle_->connection);
  touch->write = *this;
  touch->keyspace = options.keyspace.empty() ? client.keyspace_ : options.keyspace;
  touch->key = std::move(key);
  touch->ttl = ttl;
  touch->deadline = client.handle_->connection->Now() + timeout;
  touch->done = std::move(done);
  touch->Read();
}

}  // namespace sdk_v1
}  // namespace gyre
