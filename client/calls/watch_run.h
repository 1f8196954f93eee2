// Drives a Watcher over a client, on the thread that takes its events. Internal to the SDK.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <stop_token>

#include "client/watch/watcher.h"
#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {

// It makes calls only within Next. Those that are under way at its end go on, and their answers are dropped.
// Threads: one at a time, which may block.
class WatchRun {
 public:
  // `connection` is that of `client`.
  WatchRun(Client client, std::shared_ptr<Connection> connection, Watcher::Settings settings);

  // Waits for an event; nullopt at `deadline`. CANCELLED after `stop`. Any other error has ended the watch.
  absl::StatusOr<std::optional<WatchEvent>> Next(TimePoint deadline, const std::stop_token& stop);

 private:
  class Mailbox;
  template <typename Result>
  Client::Callback<Result> AnswerTo(Watcher::CallId id) const;
  void Start(Watcher::Calls calls);
  void WakeAt(TimePoint time);

  Client client_;
  const std::shared_ptr<Connection> connection_;
  const std::shared_ptr<Mailbox> mailbox_;
  Watcher watcher_;
  std::set<TimePoint> alarms_;  // that have yet to ring; the connection cannot take one back
  bool shut_down_ = false;
};

}  // namespace sdk_v1
}  // namespace gyre
