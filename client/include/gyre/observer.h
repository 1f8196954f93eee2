// Events about a client's calls, for a program's metrics, logs and traces.
#pragma once

#include <absl/status/status.h>
#include <chrono>
#include <cstdint>
#include <string_view>

#include "gyre/export.h"

namespace gyre {
inline namespace sdk_v1 {

/// The end of one call, or of one attempt at it. The views are valid until the observer returns.
struct CallEvent {
  std::string_view kind = {};  ///< "put", "get", "delete", "add", "scan" or "range", as in the nodes' metrics
  std::string_view keyspace = {};
  /// HOST:PORT of the node; for a call, the last one tried. Empty if there was none.
  std::string_view node = {};
  std::chrono::nanoseconds time = {};  ///< how long the call or attempt took
  absl::Status status = {};
  uint32_t attempts = 0;  ///< the call's attempts so far, including this one
  /// Set if the node found the call slow (log.slow_request_ms): the value of `request` in that node's log.
  std::string_view slow_request = {};
};

/// The client has begun or ceased to avoid a node, or avoids it for another reason. Calls go to an avoided
/// node only if the others are no better. The views are valid until the observer returns.
struct NodeEvent {
  std::string_view node = {};  ///< HOST:PORT
  /// Empty if the node is no longer avoided. Otherwise one of these:
  ///
  /// - "unreachable": its connection has failed.
  /// - "hung": it has stopped answering.
  /// - "failing": it fails reads or writes, for example because its disk is full.
  /// - "slow": it answers far more slowly than the others.
  /// - "down": the other nodes do not hear from it.
  /// - "refilling": it has lost its store, and copies its rows.
  std::string_view avoided_for = {};
};

/// Receives an event for each call of a client, and for each attempt. Give it to Options::observer.
///
/// Each page of a scan is a call. So is each key of GetMany, and each read and write of Update and of a Lock.
/// A call that the client itself refuses, such as one with a timeout of 0, is not reported.
///
/// Threads: the methods run as callbacks do, on several threads at once, and must not block.
class GYRE_EXPORT Observer {
 public:
  virtual ~Observer() = default;
  /// Called when an attempt ends, with or without an answer.
  virtual void OnAttempt(const CallEvent& /*attempt*/) {}
  /// Called when a call ends, just before the program gets the result.
  virtual void OnCall(const CallEvent& /*call*/) {}
  /// Called within half a second after a node's state has changed. A briefer change may go unreported.
  virtual void OnNode(const NodeEvent& /*node*/) {}
};

}  // namespace sdk_v1
}  // namespace gyre
