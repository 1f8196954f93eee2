// Update: a read, the caller's resolver, and a write that builds on what was read.
#include "client/sdk/calls/update.h"

#include <algorithm>
#include <atomic>
#include <exception>
#include <optional>
#include <utility>
#include <vector>

#include "client/sdk/base/callbacks.h"
#include "client/sdk/calls/internal_write.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

using Resolved = std::optional<std::string>;  // nullopt: the key is deleted

// The status of an update that ended before its write: it must not look like a write of unknown outcome.
absl::Status NothingWritten(const absl::Status& status, const std::string& why) {
  if (!OutcomeUnknown(status)) return status;
  return absl::UnavailableError("nothing was written, as " + why + ": " + std::string(status.message()));
}

GetOptions OptionsOfRead(const UpdateOptions& options) {
  return {.keyspace = options.keyspace, .r = options.r, .strict = options.strict, .timeout = options.timeout};
}

// Takes the bytes out of `read`.
absl::StatusOr<Resolved> Resolve(const Client::Resolver& resolve, absl::StatusOr<GetResult>& read) {
  if (!read.ok()) return NothingWritten(read.status(), "the key could not be read");
  std::vector<std::string> values;
  values.reserve(read->values.size());
  for (Value& value : read->values) values.push_back(std::move(value.bytes));
  absl::StatusOr<Resolved> made = resolve(values);
  if (!made.ok()) return NothingWritten(made.status(), "the resolver failed");
  return made;
}

// Of siblings the latest, so that nothing is lost before its time. 0: never.
uint64_t ExpiryOf(const GetResult& read) {
  uint64_t latest = 0;
  for (const Value& value : read.values) {
    if (value.expires_at_ms == 0) return 0;
    latest = std::max(latest, value.expires_at_ms);
  }
  return latest;
}

// If an earlier attempt may have been applied, the put ends as UNKNOWN instead.
bool MetSiblingLimit(const absl::Status& status) {
  return absl::IsResourceExhausted(status) && ReasonOf(status) == Reason::kTooManySiblings;
}

// The node advises a read and a write with its context, which is what the update has just done.
absl::Status WithAdvice(const absl::Status& status, bool retries) {
  if (!MetSiblingLimit(status)) return status;
  absl::Status advised = absl::ResourceExhaustedError(
      std::string(status.message()) + ". Concurrent updates added those siblings, and nothing was written. " +
      (retries ? "The update was retried until its timeout; raise that, or use fewer concurrent updates"
               : "To retry automatically, leave UpdateOptions::retry_at_sibling_limit true"));
  status.ForEachPayload(
      [&](absl::string_view url, const absl::Cord& value) { advised.SetPayload(url, value); });
  return advised;
}

void Write(Updating& update, GetResult read, Resolved resolved, std::function<void(absl::Status)> done) {
  const UpdateOptions& options = update.options;
  if (options.stop.stop_requested()) return done(StoppedByToken());
  const auto written = [done = std::move(done), retries = options.retry_at_sibling_limit](
                           const auto& result) { done(WithAdvice(result.status(), retries)); };
  if (!resolved) {
    const DeleteOptions del{.keyspace = options.keyspace,
                            .w = options.w,
                            .strict = options.strict,
                            .context = std::move(read.context),
                            .timeout = options.timeout};
    return update.client.AsyncDelete(update.key, del, written);
  }
  const uint64_t expiry = ExpiryOf(read);
  const bool keeps_expiry = options.keep_expiry && !read.values.empty();
  const PutOptions put{.keyspace = options.keyspace,
                       .w = options.w,
                       .strict = options.strict,
                       .context = std::move(read.context),
                       .ttl = keeps_expiry ? std::nullopt : options.ttl,
                       .expires_at_ms = keeps_expiry ? std::optional(expiry) : std::nullopt,
                       .timeout = options.timeout};
  InternalWrite{.else_expires_at_ms = expiry}.Start(update.client, update.key, *std::move(resolved), put,
                                                    written);
}

// A linearizable key refuses the write when another came between, and any other key when too many did. Those
// that collide wait for different times. nullopt: the update ends with `written`.
std::optional<TimePoint> NextTry(Updating& update, const absl::Status& written) {
  constexpr int kDoublingsMax = 7;
  if (!VersionFound(written) && !(update.options.retry_at_sibling_limit && MetSiblingLimit(written)))
    return std::nullopt;
  Connection& connection = *update.connection;
  const uint64_t most = uint64_t{500} << std::min(update.collisions++, kDoublingsMax);
  const TimePoint again = connection.Now() + std::chrono::microseconds(connection.Random() % most);
  return again < update.last_start ? std::optional(again) : std::nullopt;
}

class AsyncUpdating : public std::enable_shared_from_this<AsyncUpdating> {
 public:
  AsyncUpdating(Updating update, Client::Resolver resolve, std::function<void(absl::Status)> done)
      : update_(std::move(update)),
        ticket_(update_.tracker),
        resolve_(std::move(resolve)),
        done_(std::move(done)) {}

  void Start() {
    if (update_.options.stop.stop_requested()) return End(StoppedByToken());
    const auto self = shared_from_this();
    // The answer and a stop may come at the same time. The first one goes on.
    const auto taken = std::make_shared<std::atomic<bool>>(false);
    const auto on_stop =
        std::make_shared<std::stop_callback<std::function<void()>>>(update_.options.stop, [self, taken] {
          Connection& connection = *self->update_.connection;
          if (!taken->exchange(true))
            connection.RunAt(connection.Now(), [self](Wake) { self->End(StoppedByToken()); });
        });
    update_.client.AsyncGet(update_.key, OptionsOfRead(update_.options),
                            [self, taken, on_stop](absl::StatusOr<GetResult> read) {
                              if (!taken->exchange(true)) self->Read(std::move(read));
                            });
  }

 private:
  absl::StatusOr<Resolved> ResolveOrCatch(absl::StatusOr<GetResult>& read) const {
    try {
      return Resolve(resolve_, read);
    } catch (const std::exception& error) {
      return absl::InternalError(std::string("nothing was written, as the resolver threw: ") + error.what());
    } catch (...) {
      return absl::InternalError("nothing was written, as the resolver threw an exception");
    }
  }

  void Read(absl::StatusOr<GetResult> read) {
    absl::StatusOr<Resolved> made = ResolveOrCatch(read);
    if (!made.ok()) return End(made.status());
    Write(update_, *std::move(read), *std::move(made),
          [self = shared_from_this()](const absl::Status& status) { self->Written(status); });
  }

  void Written(const absl::Status& status) {
    const std::optional<TimePoint> again = NextTry(update_, status);
    if (!again) return End(status);
    update_.connection->RunAt(*again, [self = shared_from_this(), status](Wake wake) {
      wake == Wake::kTime ? self->Start() : self->End(status);
    });
  }

  void End(const absl::Status& status) {
    ticket_.End([&] { Answer(std::exchange(done_, nullptr), status); });
  }

  Updating update_;
  Tracker::Ticket ticket_;  // it is under way between its calls, too
  const Client::Resolver resolve_;
  std::function<void(absl::Status)> done_;
};

}  // namespace

absl::Status RunUpdate(Updating update, const Client::Resolver& resolve) {
  for (;;) {
    auto read = AwaitRead<absl::StatusOr<GetResult>>(update.options.stop, [&](auto done) {
      update.client.AsyncGet(update.key, OptionsOfRead(update.options), std::move(done));
    });
    absl::StatusOr<Resolved> made = Resolve(resolve, read);
    if (!made.ok()) return made.status();
    auto status =
        WaitFor<absl::Status>([&](auto done) { Write(update, *std::move(read), *std::move(made), done); });
    const std::optional<TimePoint> again = NextTry(update, status);
    if (!again || WaitFor<Wake>([&](auto done) { update.connection->RunAt(*again, done); }) != Wake::kTime)
      return status;
  }
}

void BeginUpdate(Updating update, Client::Resolver resolve, std::function<void(absl::Status)> done) {
  std::make_shared<AsyncUpdating>(std::move(update), std::move(resolve), std::move(done))->Start();
}

}  // namespace sdk_v1
}  // namespace gyre
