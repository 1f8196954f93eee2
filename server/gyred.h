// A running node: every part of the server, made in order and taken down in order.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <atomic>
#include <memory>
#include <string>

#include "server/datadir/store_damage.h"
#include "server/observe/http.h"
#include "server/observe/recorder.h"
#include "server/observe/watchdog.h"
#include "server/settings/config.h"

namespace gyre {

// What outlives a node that begins anew with another store.
struct Lasting {
  Watchdog watchdog;
  StoreDamage damage;
  Recorder recorder;
  std::atomic<bool> last_reload_failed = false;
  std::atomic<bool> has_left = false;  // The node was given up, or was removed and has handed over its data.
  std::atomic<bool> is_excluded = false;  // It ends because it has left, or because others have taken over.
  // Made by the first start. Rebuilding a store may take long, and who probes this process must not take it
  // for dead meanwhile.
  std::unique_ptr<HttpServer> http;
};

class Gyred {
 public:
  // Opens the data directory, the store and the ports, and serves. A store that is damaged is rebuilt first,
  // for as long as `go_on` says (server/datadir/node_store.h); `lasting` must outlive the node. Errors are
  // sentences for the operator: FAILED_PRECONDITION, UNAVAILABLE, DATA_LOSS; CANCELLED after `go_on` said no.
  static absl::StatusOr<std::unique_ptr<Gyred>> Start(const Config& config, Lasting& lasting,
                                                      absl::FunctionRef<bool()> go_on);
  virtual ~Gyred() = default;

  // Its chores. To be called about twice a second, on the thread that started it.
  virtual void Tend() = 0;

  // Takes the permissions and limits that server/settings/reload.cc lists. On the same thread.
  virtual void Reload(const Config& config) = 0;

  // To be asked before each of those calls. True: its store is damaged and shall be
  // rebuilt, or lost, or behind. So this node is to be drained and ended, and started anew.
  virtual bool WantsNewStart() = 0;

  // Why it can serve no more; OK while it can. To be asked as often: then it is to be drained, too.
  virtual absl::Status end() const = 0;

  // Tells clients and peers, answers what is under way, makes the end clean. Takes at most about ten seconds.
  virtual void Drain() = 0;
};

}  // namespace gyre
