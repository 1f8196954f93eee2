// What the copies of a Client share. Internal to the SDK.
#pragma once

#include <memory>
#include <utility>

#include "client/sdk/base/forks.h"
#include "client/sdk/calls/hedge.h"
#include "client/sdk/calls/session_contexts.h"
#include "client/sdk/calls/tracker.h"
#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {

inline constexpr std::chrono::milliseconds kCallTimeoutMax = std::chrono::hours(1);

inline absl::Status CheckTimeout(std::chrono::milliseconds timeout) {
  if (timeout.count() > 0 && timeout <= kCallTimeoutMax) return absl::OkStatus();
  return absl::InvalidArgumentError("timeout must be positive and at most an hour");
}

struct Client::Handle {
  Handle(std::shared_ptr<Connection> owned, const Options& options)
      : connection(std::move(owned)),
        hedging{options.hedge_after, std::make_shared<HedgeBudget>(options.hedge_budget)},
        contexts(options.read_your_writes
                     ? std::make_shared<SessionContexts>([of = connection] { return of->FirstClusterId(); })
                     : nullptr),
        tracker(std::make_shared<Tracker>(options.observer)) {}
  Handle(const Handle&) = delete;
  Handle& operator=(const Handle&) = delete;

  // What the last client does. In a forked child all of it stays where it is: threads that are not there
  // would be waited for, and what they were changing at that moment may be half changed.
  static void Release(Handle* handle) {
    if (!InItsProcess(handle->forks).ok()) return;
    handle->connection->Shutdown();
    delete handle;
  }

  const uint64_t forks = Forks();
  const std::shared_ptr<Connection> connection;
  const Hedging hedging;
  const std::shared_ptr<SessionContexts> contexts;  // null: none are remembered
  const std::shared_ptr<Tracker> tracker;
};

}  // namespace sdk_v1
}  // namespace gyre
