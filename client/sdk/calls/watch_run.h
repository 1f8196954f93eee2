// Drives a Watcher over a client, on the thread that takes its events. Internal to the SDK.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>

#include "client/sdk/watch/watcher.h"
#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {

// It makes calls only within Next. Its end cancels the long polls; other calls go on, unheard.
// Threads: one at a time, which may block.
class WatchRun {
 public:
  // `connection` is that of `client`. `on_freshness` is as in WatchOptions, and runs within Next.
  WatchRun(Client client, std::shared_ptr<Connection> connection, Watcher::Settings settings,
           std::function<void(const absl::Status&)> on_freshness = {});
  WatchRun(const WatchRun&) = delete;
  WatchRun& operator=(const WatchRun&) = delete;
  ~WatchRun();

  // Waits for an event; nullopt at `deadline`. CANCELLED after `stop`. Any other error has ended the watch.
  absl::StatusOr<std::optional<WatchEvent>> Next(TimePoint deadline, const std::stop_token& stop);
  // Not OK: changes may be late.
  const absl::Status& freshness() const { return watcher_.freshness(); }

 private:
  class Mailbox;
  template <typename Result>
  Client::Callback<Result> AnswerTo(Watcher::CallId id) const;
  void Start(Watcher::Calls calls);
  std::optional<WatchEvent> TakeEvent();
  void WakeAt(TimePoint time);

  Client client_;
  const std::shared_ptr<Connection> connection_;
  const std::shared_ptr<Mailbox> mailbox_;
  Watcher watcher_;
  const std::function<void(const absl::Status&)> on_freshness_;
  bool warned_ = false;
  std::map<Watcher::CallId, std::stop_source> polls_;  // Those that are under way.
  std::set<TimePoint> alarms_;  // that have yet to ring; the connection cannot take one back
  bool shut_down_ = false;
};

}  // namespace sdk_v1
}  // namespace gyre
